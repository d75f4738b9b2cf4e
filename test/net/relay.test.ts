/** A proxy on `relay` in virtual time, between clients and servers that do random things over a lossy link. */
import { once } from 'node:events'
import { PassThrough } from 'node:stream'
import { describe, expect, it, onTestFinished } from 'vitest'
import type { Node } from '../../src/entry/node.ts'
import { checkNodeConfig } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { serveHttpProxy } from '../../src/node/services/socks/http-proxy.ts'
import { Prng } from '../../src/stack/base/prng.ts'
import { ImpairSide } from '../../src/stack/module/impair/impair-side.ts'
import { connect, createServer, relay, type Socket } from '../../src/stack/socket/net/net.ts'
import { messageBytes } from '../../src/stack/streams/mblk/message.ts'
import { seedsOf } from '../support/run-size.ts'
import { seededBytes } from '../support/seed.ts'

const [OUTSIDE, PROXY] = ['10.0.0.1', '10.0.0.2']
const DATA = Buffer.from(seededBytes(1_500_000))
/** Offset in an IPv4 header. */
const LAST_OF_DESTINATION = 19
const HALF_OPEN = { allowHalfOpen: true }

async function startWorld(seed: number, impair: object) {
  const world = new World({ seed })
  const start = (name: string, address: string, modules: object[]): Promise<Node> => {
    const links = [{ name: 'w', driver: 'wire', wire: 'w', addresses: [`${address}/24`], modules }]
    const tcp = { sendBytes: 65_536, receiveBytes: 65_536, autoTuning: false }
    return world.start(checkNodeConfig({ version: 1, name, links, tcp }))
  }
  const outside = await start('outside', OUTSIDE, [])
  return { world, outside, proxy: await start('proxy', PROXY, [{ impair }]) }
}

/** As `world.until`, which does not wait for the immediates in which sockets emit `close`. */
async function drive(world: World, story: Promise<unknown>): Promise<void> {
  let isOver = false
  const over = (): boolean => (isOver = true)
  story.then(over, over)
  while (!isOver) {
    if (world.nowMs > 600_000) throw new Error('a connection hangs')
    await world.run(1 + world.nowMs / 100)
    await new Promise(setImmediate)
  }
  await story
}

const closed = (socket: Socket): Promise<unknown> => new Promise(resolve => socket.once('close', resolve))
const copiedBy = ({ runtime }: Node): number =>
  Object.values(runtime.arena.copies).reduce((sum, { bytes }) => sum + bytes, 0)

/** Counts what the wire has copied into the proxy's memory. That copy stands for the medium, and is not the proxy's. */
function countWireCopies(): { bytes: number } {
  const counted = { bytes: 0 }
  const { arrive } = ImpairSide.prototype
  // The segments of a split packet arrive again, within the call.
  let depth = 0
  ImpairSide.prototype.arrive = function (mp, now): void {
    const isForProxy = mp.bytes[mp.rptr + LAST_OF_DESTINATION] === 2
    if (depth++ === 0 && isForProxy) counted.bytes += messageBytes(mp)
    arrive.call(this, mp, now)
    depth--
  }
  onTestFinished(() => {
    ImpairSide.prototype.arrive = arrive
  })
  return counted
}

interface Party {
  /** Sends this many bytes from the start of `DATA`. */
  readonly sends: number
  readonly resetsAtMs: number | null
  /** After each chunk. */
  readonly pausesMs: number
  /** Ends its side only after the peer has. */
  readonly endsLast: boolean
}

async function play(world: World, socket: Socket, party: Party) {
  const seen = { bytes: 0, isRight: true, hasEnded: false }
  socket.on('error', () => {})
  socket.on('data', (chunk: Buffer) => {
    seen.isRight &&= chunk.equals(DATA.subarray(seen.bytes, seen.bytes + chunk.length))
    seen.bytes += chunk.length
    if (party.pausesMs === 0) return
    socket.pause()
    world.at(world.nowMs + party.pausesMs, () => socket.resume())
  })
  socket.on('end', () => {
    seen.hasEnded = true
    socket.end()
  })
  socket.write(DATA.subarray(0, party.sends))
  if (!party.endsLast) socket.end()
  if (party.resetsAtMs !== null)
    world.at(world.nowMs + party.resetsAtMs, () => socket.destroyed || socket.resetAndDestroy())
  await closed(socket)
  return seen
}

it.each(seedsOf(3))(
  'seed %i: no byte is wrong, no block leaks, and hardly any byte is copied',
  async seed => {
    const { world, outside, proxy } = await startWorld(seed, { delay: '2ms', loss: '1%' })
    const random = new Prng(seed)
    const draw = (mayEndLast: boolean): Party => ({
      sends: random.below(4) === 0 ? random.below(3) : random.below(DATA.length),
      resetsAtMs: random.below(4) === 0 ? 8 + random.below(150) : null,
      pausesMs: random.below(3) === 0 ? random.below(40) : 0,
      endsLast: mayEndLast && random.below(2) === 0,
    })
    const wire = countWireCopies()
    let relayed = 0
    async function converse(port: number): Promise<void> {
      const client = draw(true)
      const server = draw(!client.endsLast)
      const ends: Promise<unknown>[] = []
      let served: ReturnType<typeof play> | undefined
      // A lost reset leaves the other side open, as on any network. Only its keepalive finds that out.
      const options = { ...HALF_OPEN, keepAlive: true, keepAliveInitialDelay: 5_000 }
      const servers = [
        createServer(outside, options, socket => (served = play(world, socket, server))).listen(port),
        createServer(proxy, options, near => {
          const far = connect(proxy, { ...options, port, host: OUTSIDE })
          const count = (): number => (relayed += near.bytesRead + far.bytesRead)
          ends.push(relay(near, far).then(count))
        }).listen(port),
      ]
      const atClient = await play(world, connect(outside, { ...options, port, host: PROXY }), client)
      await Promise.all(ends)
      const atServer = await served
      for (const each of servers) each.close()
      const hasReset = client.resetsAtMs !== null || server.resetsAtMs !== null
      for (const [seen, { sends }] of [
        [atClient, server],
        [atServer, client],
      ] as const) {
        expect(seen?.isRight).not.toBe(false)
        // A reset must never look like an orderly end.
        if (!hasReset || seen?.hasEnded) expect(seen).toEqual({ bytes: sends, isRight: true, hasEnded: true })
      }
    }
    await drive(world, Promise.all(Array.from({ length: 12 }, (_, i) => converse(8_000 + i))))
    expect(relayed).toBeGreaterThan(DATA.length)
    expect((copiedBy(proxy) - wire.bytes) / relayed).toBeLessThan(0.15)
    await world.end()
  },
)

describe('one connection', () => {
  /** Runs `story` with a client, and the two sockets of a proxy that has not joined them yet. */
  async function tell(story: (scene: Scene) => Promise<void>): Promise<void> {
    const { world, outside, proxy } = await startWorld(1, { delay: '2ms' })
    const front = createServer(proxy).listen(80)
    const origin = createServer(outside, HALF_OPEN).listen(80)
    const run = async (): Promise<void> => {
      const client = connect(outside, { ...HALF_OPEN, port: 80, host: PROXY })
      const [near] = await once(front, 'connection')
      const served = once(origin, 'connection').then(([socket]) => socket as Socket)
      await story({ world, proxy, client, near, served, dial: (port = 80) => connect(proxy, port, OUTSIDE) })
    }
    await drive(world, run())
    for (const server of [front, origin]) server.close()
    await world.end()
  }
  interface Scene {
    world: World
    proxy: Node
    client: Socket
    near: Socket
    served: Promise<Socket>
    dial(port?: number): Socket
  }

  async function outcome(socket: Socket): Promise<[data: Buffer, end: string]> {
    const chunks: Buffer[] = []
    const end = await once(
      socket.on('data', chunk => chunks.push(chunk as Buffer)),
      'end',
    ).then(
      () => 'end',
      error => error.code,
    )
    return [Buffer.concat(chunks), end]
  }

  it('what was buffered or put back after a handshake comes first, and the rest is not copied', () =>
    tell(async ({ world, proxy, client, near, served, dial }) => {
      client.end(DATA)
      await world.delay(50)
      near.unshift(near.read(100).subarray(10))
      const done = relay(near, dial())
      const [data, end] = await outcome((await served).end())
      expect([data.equals(DATA.subarray(10)), end]).toEqual([true, 'end'])
      await done
      expect(proxy.runtime.arena.copies.edge.bytes / DATA.length).toBeLessThan(0.15)
    }))

  it('our HTTP proxy relays a CONNECT tunnel without a copy', () =>
    tell(async ({ world, proxy, client, near, served, dial }) => {
      const far = dial()
      near.allowHalfOpen = true
      serveHttpProxy(near, () => world.delay(20).then(() => far))
      const done = Promise.all([closed(near), closed(far)])
      client.write('CONNECT origin:80 HTTP/1.1\r\n\r\n')
      client.end(DATA)
      const server = await served
      const [data, end] = await outcome(server)
      expect([data.equals(DATA), end]).toEqual([true, 'end'])
      server.end('answer')
      expect((await outcome(client)).join()).toMatch(/^HTTP.* 200 .*\r\n\r\nanswer,end$/)
      await done
      // Only what arrived before the relay began was copied.
      expect(proxy.runtime.arena.copies.edge.bytes).toBeLessThan(300_000)
    }))

  it('a receiver that does not read stops the sender', () =>
    tell(async ({ world, client, near, served, dial }) => {
      const done = relay(near, dial())
      client.end(DATA)
      await world.delay(5_000)
      expect(near.bytesRead).toBeLessThan(DATA.length / 2)
      expect((await outcome((await served).end()))[0].equals(DATA)).toBe(true)
      await done
    }))

  it('a `data` listener still gets its chunks', () =>
    tell(async ({ client, near, served, dial }) => {
      const seen = outcome(near)
      const done = relay(near, dial())
      client.end('counted')
      expect((await outcome((await served).end())).join()).toBe('counted,end')
      expect((await seen).join()).toBe('counted,end')
      await done
    }))

  it('last words and a reset wait for the other side to connect', () =>
    tell(async ({ client, near, served, dial }) => {
      const done = relay(near, dial())
      client.write('last words')
      client.resetAndDestroy()
      expect((await outcome(await served)).join()).toBe('last words,ECONNRESET')
      await done
    }))

  it('a refused connection resets the client', () =>
    tell(async ({ client, near, dial }) => {
      const done = relay(near, dial(81))
      client.write('early')
      expect((await outcome(client)).join()).toBe(',ECONNRESET')
      await done
    }))

  it('a reset after a half-close ends an idle relay', () =>
    tell(async ({ client, near, served, dial }) => {
      const far = dial()
      const done = relay(near, far)
      client.end('question')
      expect((await outcome(await served)).join()).toBe('question,end')
      client.resetAndDestroy()
      await done
      expect(near.errored).toMatchObject({ code: 'EPIPE' })
    }))

  it('an answer that comes with a reset reaches a client that still uploads', () =>
    tell(async ({ world, client, near, served, dial }) => {
      const done = relay(near, dial())
      client.write(DATA)
      const server = await served
      await world.delay(500)
      server.write('too large')
      server.resetAndDestroy()
      expect((await outcome(client)).join()).toBe('too large,ECONNRESET')
      await done
    }))

  it('a `readable` listener that is left from a handshake stops nothing', () =>
    tell(async ({ world, client, near, served, dial }) => {
      near.on('readable', () => {})
      client.end(DATA)
      await world.delay(50)
      const done = relay(near, dial())
      expect((await outcome((await served).end()))[0].equals(DATA)).toBe(true)
      await done
    }))

  it('a socket that took messages is piped to another kind of stream', () =>
    tell(async ({ world, client, near }) => {
      near.allowHalfOpen = true
      near.takeMessages(() => {})
      client.end('echo')
      await world.delay(50)
      const done = relay(near, new PassThrough())
      expect((await outcome(client)).join()).toBe('echo,end')
      await done
    }))

  it('refuses a stream that decodes its bytes, or is already in a relay', () => {
    const [one, other] = [new PassThrough(), new PassThrough()]
    expect(() => relay(one, new PassThrough().setEncoding('utf8'))).toThrow("'other' has an encoding")
    void relay(one, other)
    expect(() => relay(other, one)).toThrow("'one' is already in a relay")
    one.destroy()
  })

  it('refuses anything but two streams', () =>
    tell(async ({ near, client }) => {
      for (const other of [near, undefined, Promise.resolve(near)])
        expect(() => relay(near, other as Socket)).toThrow('"other" argument must be a second socket')
      for (const socket of [near, client]) socket.destroy()
    }))
})
