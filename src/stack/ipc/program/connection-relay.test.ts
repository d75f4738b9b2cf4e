/** A program's connection to a socket of the kernel: what one end does, the other must learn. */
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, Socket } from 'node:net'
import { describe, expect, it, onTestFinished } from 'vitest'
import { until } from '../../../../test/support/until.ts'
import { missing, titleWithSkipReason } from '../../host/testing/requirements.ts'
import { ConnectionRelay } from './connection-relay.ts'
import type { RelayNotice } from './messages.ts'

async function joined() {
  const server = createServer({ allowHalfOpen: true })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const peer = connect({
    host: '127.0.0.1',
    port: (server.address() as AddressInfo).port,
    allowHalfOpen: true,
  })
  const [[far]] = await Promise.all([once(server, 'connection'), once(peer, 'connect')])
  server.close()
  const news: RelayNotice[] = []
  const relay = new ConnectionRelay(one => void news.push(one))
  relay.accept(1, far)
  const { id, fd } = news.splice(0).at(-1) as Extract<RelayNotice, { kind: 'accepted' }>
  const program = new Socket({ fd, readable: true, writable: true, allowHalfOpen: true })
  onTestFinished(() => {
    relay.close(id)
    for (const socket of [peer, program]) socket.destroy()
  })
  return { relay, news, id, peer, program }
}

async function rest(socket: Socket): Promise<string> {
  let data = ''
  await once(
    socket.on('data', bytes => (data += bytes)),
    'end',
  )
  return data
}

const reason = missing('shim')

describe.skipIf(reason !== '')(titleWithSkipReason("ipc/program: a program's connection", reason), () => {
  it.each(['peer', 'program'])('passes data, and the end of the %s by itself', async first => {
    const { peer, program } = await joined()
    const [one, other] = first === 'peer' ? [peer, program] : [program, peer]
    one.end('question')
    expect(await rest(other)).toBe('question')
    other.end('answer')
    expect(await rest(one)).toBe('answer')
  })

  it('reports a reset that arrives together with the last data', async () => {
    const { news, id, peer } = await joined()
    peer.write('half')
    peer.resetAndDestroy()
    await until(() => news.length > 0)
    expect(news).toEqual([{ kind: 'broken', id, code: 'ECONNRESET', isConnection: true }])
  })

  it("passes the program's reset on", async () => {
    const { relay, id, peer } = await joined()
    void relay.reset(id)
    await expect(rest(peer)).rejects.toMatchObject({ code: 'ECONNRESET' })
  })
})
