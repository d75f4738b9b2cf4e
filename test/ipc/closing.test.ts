/** Connections of attached programs that end at an awkward moment, and listeners that several programs share. */

import { once } from 'node:events'
import { afterEach, describe, expect, it } from 'vitest'
import { tryShim } from '../../src/stack/host/shim.ts'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import type { PortListenOptions } from '../../src/stack/ipc/protocol.ts'
import { netOn, type Socket, TcpListener } from '../../src/stack/socket/net/net.ts'
import type { TcpInfo } from '../../src/stack/transport/tcp-info.ts'
import { until } from '../support/until.ts'
import { FAR, NEAR, Pair } from './programs.ts'

let pair: Pair
afterEach(() => pair.finish())

const errorOf = async (socket: Socket): Promise<unknown> => (await once(socket, 'error'))[0].code

describe.skipIf(tryShim() === null).each([false, true])(
  titleWithSkipReason('an attached program (mapped: %s)', tryShim() === null ? 'no native addon' : ''),
  mapped => {
    const start = async (): Promise<void> => {
      pair = await Pair.start(mapped ? { mapped } : {})
    }
    async function listen(options: Partial<PortListenOptions> = {}): Promise<TcpListener> {
      const { runtime } = await pair.attach({ mapped })
      const listener = TcpListener.open(runtime, { address: NEAR, port: 7000, ...options })
      await new Promise((resolve, reject) => {
        listener.onOpen = error => (error === null ? resolve(null) : reject(error))
      })
      return listener
    }

    it('resets a connection that the node announces while the listener closes', async () => {
      await start()
      const listener = await listen()
      const client = netOn(pair.far).connect(7000, NEAR).resume()
      const failed = errorOf(client)
      await new Promise(resolve => process.nextTick(resolve))
      // The handshake needs no turn of the event loop, and the announcement is read only in one.
      for (let i = 0; i < 20; i++) for (const node of [pair.far, pair.near]) node.runtime.turn()
      listener.close()
      expect(await failed).toBe('ECONNRESET')
    })

    it('sends what it wrote just before its reset', async () => {
      await start()
      const server = netOn(pair.far).createServer().listen(7000, FAR)
      const socket = netOn(await pair.attach({ mapped })).connect(7000, FAR)
      const [[peer]] = (await Promise.all([once(server, 'connection'), once(socket, 'connect')])) as [
        [Socket],
        [],
      ]
      let text = ''
      socket.write('last words')
      socket.resetAndDestroy()
      expect([await errorOf(peer.on('data', data => (text += data))), text]).toEqual([
        'ECONNRESET',
        'last words',
      ])
      server.close()
    })

    it('gets a reset while it waits to write and does not read', async () => {
      await start()
      const server = netOn(pair.far).createServer({ pauseOnConnect: true }).listen(7000, FAR)
      const socket = netOn(await pair.attach({ mapped }))
        .connect(7000, FAR)
        .pause()
      const [peer] = (await once(server, 'connection')) as [Socket]
      const tooMuch = Buffer.alloc(30_000_000)
      const written = new Promise(resolve => socket.write(tooMuch, resolve))
      peer.write(tooMuch)
      const unread = (): number => Math.max(...[...pair.near.runtime.streams].map(({ top }) => top.count))
      await until(() => unread() > 60_000, 'data that waits in the node')
      const failed = errorOf(socket)
      peer.resetAndDestroy()
      expect(await failed).toBe('ECONNRESET')
      expect(await written).toMatchObject({ code: 'ECONNRESET' })
      const inNode = (): boolean =>
        [...pair.near.runtime.streams].some(({ name }) => name.includes(`${FAR}:7000`))
      await until(() => !inNode(), 'the end of the connection in the node')
      server.close()
    })

    it('that is killed while both directions are full leaves its peer a reset at once', async () => {
      await start()
      const server = netOn(pair.far).createServer({ pauseOnConnect: true }).listen(7000, FAR)
      const client = await pair.attach({ mapped })
      const socket = netOn(client).connect(7000, FAR).pause()
      const [peer] = (await once(server, 'connection')) as [Socket]
      for (const each of [socket.on('error', () => {}), peer]) each.write(Buffer.alloc(30_000_000))
      const inNode = [...pair.near.runtime.streams].find(({ name }) => name.includes(`${FAR}:7000`))!
      const [agent] = (pair.near.ipc as unknown as { clients: Map<{ held: number }, unknown> }).clients.keys()
      const isFull = async (): Promise<boolean> =>
        ((await inNode.ioctl('tcp.info')) as TcpInfo).sndWnd === 0 &&
        agent!.held > 0 &&
        inNode.top.count > 60_000
      await until(isFull, 'both directions are full')
      const failed = errorOf(peer)
      // As if the process had died: the port closes without a word about the connection.
      for (const { bottom } of client.runtime.streams)
        if (bottom.info.name === 'tcp')
          Object.assign(bottom.state as object, { reason: 'aborted', isClosed: true })
      await client.close()
      expect(await failed).toBe('ECONNRESET')
      server.close()
    })

    it('shares a listener only when it asks to, and then gets connections in turn', async () => {
      await start()
      const first = await listen()
      await expect(listen()).rejects.toMatchObject({ code: 'ERR_ADDR_IN_USE' })
      const holder = await listen({ joins: true, onlyHolds: true })
      const members = [first, await listen({ joins: true }), holder]
      const counts = [0, 0, 0]
      for (const [i, listener] of members.entries())
        listener.onConnection = () => {
          for (let each = listener.accept(); each !== null; each = listener.accept()) {
            counts[i]!++
            each.close()
          }
        }
      const visit = (): Promise<unknown> => once(netOn(pair.far).connect(7000, NEAR).resume(), 'close')
      for (let i = 0; i < 4; i++) await visit()
      expect(counts).toEqual([2, 2, 0])
    })
  },
)
