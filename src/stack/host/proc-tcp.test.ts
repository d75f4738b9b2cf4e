import { once } from 'node:events'
import { type AddressInfo, connect, createServer } from 'node:net'
import { describe, expect, it, onTestFinished } from 'vitest'
import { hasTcpTable, socketOwner } from './proc-tcp.ts'
import { titleWithSkipReason } from './testing/requirements.ts'

const reason = hasTcpTable() ? '' : 'no /proc/net/tcp'

describe.skipIf(reason !== '')(titleWithSkipReason('the owner of a TCP socket', reason), () => {
  it('is known only while a program has the socket open', async () => {
    const address = '127.0.0.1'
    const server = createServer({ allowHalfOpen: true }).listen(0, address)
    await once(server, 'listening')
    const { port } = server.address() as AddressInfo
    const client = connect(port, address)
    const [[accepted]] = await Promise.all([once(server, 'connection'), once(client, 'connect')])
    onTestFinished(() => {
      accepted.destroy()
      server.close()
    })
    const local = { address, port: client.localPort! }
    expect(socketOwner(local, { address, port })).toBe(process.geteuid!())
    await once(client.destroy(), 'close')
    expect(socketOwner(local, { address, port })).toBeNull()
  })
})
