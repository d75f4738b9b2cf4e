// @module-tag short
/** A node that ends in order: what programs have written and ended before is delivered first, their own ones and attached ones. */
import { once } from 'node:events'
import { afterEach, describe, expect, it } from 'vitest'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import type { SocketHost } from '../../src/stack/socket/host.ts'
import { netOn } from '../../src/stack/socket/net/net.ts'
import { FAR, Pair } from './programs.ts'

const SIZE = 300_000
let pair: Pair
afterEach(async () => {
  await pair.far.close()
  // The memory of both is one, and was looked at when the first had ended: so only the files are left.
  await pair.finish().catch(() => {})
})

/** @returns what a server at the far end got, and how it ended */
async function receive(host: () => Promise<SocketHost>): Promise<string> {
  const server = netOn(pair.far).createServer()
  server.listen(7000, FAR)
  await once(server, 'listening')
  const socket = netOn(await host()).connect(7000, FAR)
  const [peer] = await once(server, 'connection')
  let bytes = 0
  let how = 'no end'
  peer.on('data', (data: Buffer) => (bytes += data.length))
  peer.on('end', () => (how = 'end'))
  peer.on('error', (error: NodeJS.ErrnoException) => (how = String(error.code)))
  socket.on('error', () => {})
  const closed = new Promise(resolve => peer.on('close', resolve))
  await new Promise<void>(resolve => socket.end(Buffer.alloc(SIZE), resolve))
  await pair.near.close()
  await closed
  server.close()
  return `${bytes} bytes, ${how}`
}

describe('a node ends', () => {
  it('after its own programs have ended their data', async () => {
    pair = await Pair.start()
    expect(await receive(async () => pair.near)).toBe(`${SIZE} bytes, end`)
  })

  it.skipIf(missing('shim') !== '').each([false, true])(
    titleWithSkipReason('after attached programs have ended theirs (mapped: %s)', missing('shim')),
    async mapped => {
      pair = await Pair.start(mapped ? { mapped } : {})
      expect(await receive(() => pair.attach({ mapped }))).toBe(`${SIZE} bytes, end`)
    },
  )
})
