import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import type { Node } from '../../src/entry/node.ts'
import { defineTransport, type TransportDefinition } from '../../src/entry/transport.ts'
import { TcpConnection } from '../../src/stack/socket/tcp/connection.ts'
import { TcpListener } from '../../src/stack/socket/tcp/listener.ts'
import { allocb, freemsg } from '../../src/stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../src/stack/streams/mblk/mblk.ts'
import { protocolHosts } from '../../src/stack/transport/custom.ts'
import { seededBytes } from '../support/seed.ts'
import { B4, B6, EXAMPLE, startNetwork } from './network.ts'

/** Reads all of a connection, and notes its outcome. */
function watch(tcp: TcpConnection) {
  const seen = { tcp, chunks: [] as Buffer[], outcome: 'waiting' }
  const room = Buffer.alloc(4_096)
  tcp.onReadable = () => {
    for (let n = tcp.fill(room, 0, room.length); n > 0; n = tcp.fill(room, 0, room.length))
      seen.chunks.push(Buffer.from(room.subarray(0, n)))
  }
  tcp.onConnect = () => (seen.outcome = 'open')
  tcp.onEnd = () => tcp.shutdown()
  tcp.onClosed = (reason, error) => (seen.outcome = error?.code ?? reason)
  return seen
}

function sendAll(tcp: TcpConnection, bytes: Buffer): void {
  tcp.onWritable = () => {
    if (tcp.closeReason !== null || tcp.bytesWritten === bytes.length) return
    tcp.write(bytes.subarray(tcp.bytesWritten))
    if (tcp.bytesWritten === bytes.length) tcp.shutdown()
  }
  tcp.onWritable()
}

it('has an example of at most 200 lines', () => {
  expect(readFileSync(EXAMPLE, 'utf8').split('\n').length).toBeLessThanOrEqual(200)
})

describe.each(['sr', 'sr-udp'])('the transport %s', transport => {
  const connect = ({ runtime }: Node, options: object = {}) =>
    watch(TcpConnection.connect(runtime, { address: B4, port: 80, transport, ...options }))

  function listen({ runtime }: Node, port = 80) {
    const accepted: ReturnType<typeof watch>[] = []
    const listener = TcpListener.open(runtime, { port, transport })
    listener.onConnection = () => {
      for (let tcp = listener.accept(); tcp !== null; tcp = listener.accept()) accepted.push(watch(tcp))
    }
    return accepted
  }

  const definitionOn = ({ runtime }: Node) =>
    protocolHosts.get(runtime)!.installed.get(transport)!.definition as TransportDefinition

  it('counts the packets of each connection apart', async () => {
    const { world, a, b } = await startNetwork()
    listen(b)
    const [idle, busy] = [connect(a).tcp, connect(a).tcp]
    const countsOf = ({ stream: { bottom } }: TcpConnection) => ({ ...bottom.info.counters!(bottom.state) })
    await world.run(1_000)
    const before = countsOf(idle)
    busy.write(seededBytes(20_000))
    await world.run(1_000)
    expect(countsOf(idle)).toEqual(before)
    for (const name of ['packets-in', 'packets-out']) expect(countsOf(busy)[name]).toBeGreaterThan(15)
  })

  it.each(['abort', 'close'] as const)(
    'sends written data before the reset of %s with unread input',
    async end => {
      const { world, a, b } = await startNetwork()
      const accepted = listen(b)
      const { tcp } = connect(a)
      tcp.onReadable = null
      await world.run(1_000)
      accepted[0]!.tcp.write(Buffer.from('unread'))
      await world.run(1_000)
      tcp.write(Buffer.from('last words'))
      tcp[end]()
      await world.run(1_000)
      expect([accepted[0]!.chunks.join(''), accepted[0]!.outcome]).toEqual(['last words', 'ERR_CONN_RESET'])
    },
  )

  it('refuses reusePort', async () => {
    const { b } = await startNetwork()
    const open = () => TcpListener.open(b.runtime, { port: 80, transport, reusePort: true })
    expect(open).toThrow('does not support reusePort')
  })

  it.each([B4, B6])(
    'carries data to %s over a narrow path that loses, repeats and damages',
    async address => {
      const { world, a, b } = await startNetwork({
        loss: '5%',
        duplicate: '5%',
        corrupt: '3%',
        jitter: '3ms',
      })
      const accepted = listen(b)
      const client = connect(a, { address })
      const bytes = seededBytes(500_000)
      sendAll(client.tcp, bytes)
      await world.run(100_000)
      expect([client, ...accepted].map(({ outcome }) => outcome)).toEqual(['done', 'done'])
      expect(Buffer.concat(accepted[0]!.chunks).equals(bytes)).toBe(true)
    },
  )

  it('stops a writer whose peer does not read, for as long as that lasts', async () => {
    const { world, a, b } = await startNetwork({ loss: '5%' })
    const listener = TcpListener.open(b.runtime, { port: 80, transport })
    const client = connect(a)
    sendAll(client.tcp, seededBytes(1_000_000))
    await world.run(2_000)
    const server = listener.accept()!
    await world.run(200_000)
    expect(client.tcp.bytesWritten).toBeLessThan(512 * 1024)
    watch(server)
    await world.run(60_000)
    expect([server.bytesRead, client.outcome]).toEqual([1_000_000, 'done'])
  })

  it('delivers the data of a closed connection before its node ends', async () => {
    const { world, a, b } = await startNetwork()
    const accepted = listen(a)
    const { tcp } = connect(b, { address: '10.0.1.2' })
    tcp.write(seededBytes(60_000))
    // These two delay the exit of a process.
    expect(b['network'].unacknowledged).toBe(60_000)
    tcp.close()
    expect(b['network'].isDelivering?.()).toBe(true)
    await world.stop('b')
    await world.run(100)
    expect(accepted[0]!.tcp).toMatchObject({ bytesRead: 60_000, ended: true })
  })

  it.each([0, 60_000])(
    'delivers %i bytes and their end after a shutdown, before its node ends',
    async size => {
      const { world, a, b } = await startNetwork()
      const accepted = listen(a)
      const { tcp } = connect(b, { address: '10.0.1.2' })
      tcp.write(seededBytes(size))
      tcp.shutdown()
      await world.stop('b')
      await world.run(100)
      expect(accepted[0]?.tcp).toMatchObject({ bytesRead: size, ended: true })
    },
  )

  it('loses nothing while the arena is exhausted', async () => {
    const { world, a, b } = await startNetwork()
    const accepted = listen(b)
    const client = connect(a)
    const bytes = seededBytes(600_000)
    sendAll(client.tcp, bytes)
    for (let round = 0; round < 24; round++) {
      const { arena } = (round % 2 === 0 ? a : b).runtime
      const hoard: Mblk[] = []
      for (let mp = allocb(arena, 1, 0); mp !== null; mp = allocb(arena, 1, 0)) hoard.push(mp)
      for (const mp of hoard.splice(hoard.length - (round >> 2))) freemsg(mp)
      await world.run(30)
      for (const mp of hoard) freemsg(mp)
      await world.run(15)
    }
    await world.run(60_000)
    expect([client, ...accepted].map(({ outcome }) => outcome)).toEqual(['done', 'done'])
    expect(Buffer.concat(accepted[0]!.chunks).equals(bytes)).toBe(true)
  })

  it('does not let a protocol call an unsent stream done', async () => {
    const { world, a } = await startNetwork()
    const good = definitionOn(a)
    const connection: TransportDefinition['connection'] = c => ({
      ...good.connection(c),
      ready: () => c.end('done'),
    })
    defineTransport({ ...good, connection }).install(a.runtime)
    const client = connect(a)
    sendAll(client.tcp, seededBytes(10))
    await world.run(10)
    expect(client.outcome).toBe('ERR_MODULE_FAULT')
  })

  it('reports a closed port, a host without the transport, and by keep-alive a dead peer', async () => {
    const { world, a, b } = await startNetwork()
    listen(b)
    const settings = { keepAlive: true, keepIdleMs: 1_000, keepIntervalMs: 1_000, keepProbes: 3 }
    const clients = [{ port: 81 }, { address: '10.0.1.1' }, { settings }].map(options => connect(a, options))
    await world.run(20_000)
    expect(clients.map(({ tcp }) => tcp.closeReason)).toEqual(['refused', 'unreachable', null])
    await world.losePower('r')
    await world.run(6_000)
    expect(clients[2]!.tcp.closeReason).toBe('timed-out')
  })

  it('refuses options that it cannot honour', async () => {
    const { a } = await startNetwork()
    listen(a)
    expect(() => listen(a)).toThrow(`port 80 of ${transport} is in use`)
    expect(() => connect(a, { transport: 'other' })).toThrow('no transport named "other"')
    expect(() => connect(a, { settings: { cork: true } })).toThrow(`cork cannot be set on the transport`)
    expect(() => connect(a).tcp.set({ congestion: 'newreno' })).toThrow('congestion cannot be set')
    expect(() => connect(a, { localAddress: B4 })).toThrow('not an address of this stack')
  })

  it.each(['input', 'ready', 'timer'])('ends only the connection whose %s throws', async place => {
    const { world, a, b } = await startNetwork()
    const accepted = listen(b)
    const healthy = connect(a)
    await world.run(100)
    const good = definitionOn(a)
    const connection: TransportDefinition['connection'] = c => {
      const handlers = good.connection(c)
      const fail = (): never => {
        c.take(100)
        throw new Error('planted')
      }
      c.timer(place === 'timer' ? fail : () => Object.assign(handlers, { [place]: fail })).set(12)
      return handlers
    }
    defineTransport({ ...good, connection }).install(a.runtime)
    const faulty = connect(a)
    for (const { tcp } of [faulty, healthy]) sendAll(tcp, seededBytes(400_000))
    await world.run(10_000)
    expect([healthy, faulty, accepted[1]!].map(({ outcome }) => outcome)).toEqual([
      'done',
      'ERR_MODULE_FAULT',
      'ERR_CONN_RESET',
    ])
    expect(a.runtime.arena.state()).toMatchObject({ blocksInUse: 0, viewsInUse: 0 })
  })

  it('stays behind the filter, also for a peer that the node has called', async () => {
    const rules = 'ct state established accept; meta l4proto 253 th dport 81 accept'
    const filter = `table inet t {\n chain input { type filter hook input priority 0; policy drop; ${rules}; }\n}`
    const { world, a, b } = await startNetwork({}, { filter })
    for (const node of [a, b]) for (const port of [80, 81]) listen(node, port)
    const outgoing = connect(b, { address: '10.0.1.2' })
    await world.run(100)
    const clients = [outgoing, connect(a), connect(a, { port: 81 })]
    await world.run(5_000)
    expect(clients.map(({ outcome }) => outcome)).toEqual([
      'open',
      'waiting',
      transport === 'sr' ? 'open' : 'waiting',
    ])
  })

  it('bounds its table, in which unfinished handshakes give way', async () => {
    const { world, a, b } = await startNetwork()
    let resets = 0
    const idle = { input() {}, ready() {}, probe() {}, reset() {} }
    const common = { ...definitionOn(a), opens: () => true }
    defineTransport({ ...common, connection: c => ({ ...idle, ready: () => c.send() }) }).install(a.runtime)
    defineTransport({ ...common, connection: () => ({ ...idle, reset: () => resets++ }) }).install(b.runtime)
    listen(b)
    for (let count = 1; count <= 4_096; count++) {
      TcpConnection.connect(a.runtime, { address: B4, port: 80, transport })
      if (count % 256 === 0) await world.run(20)
    }
    expect(() => connect(a)).toThrow('has 4096 connections')
    connect(b, { address: '10.0.1.2' })
    expect(resets).toBe(1)
  })
})

it('is filtered by port on a router that lacks its file', async () => {
  const rules = 'ct state invalid drop; meta l4proto 253 th dport 80 drop'
  const filter = `table inet t {\n chain forward { type filter hook forward priority 0; ${rules}; }\n}`
  const { world, a, b } = await startNetwork({}, {}, { filter })
  const outcomes: string[] = []
  for (const port of [81, 80]) {
    TcpListener.open(b.runtime, { port, transport: 'sr' })
    const client = watch(TcpConnection.connect(a.runtime, { address: B4, port, transport: 'sr' }))
    await world.run(1_000)
    outcomes.push(client.outcome)
  }
  expect(outcomes).toEqual(['open', 'waiting'])
})

it("gives no client a listener's port, which the filter would then open to its peer", async () => {
  const { a } = await startNetwork()
  const place = { port: 80, transport: 'sr' }
  TcpListener.open(a.runtime, place)
  expect(() => TcpConnection.connect(a.runtime, { ...place, address: B4, localPort: 80 })).toThrow('in use')
})
