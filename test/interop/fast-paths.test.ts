/**
 * A fast path changes speed and nothing else. Each path of docs/internals/turn.md is a row: the same traffic runs with the path
 * on and off, below and above its threshold, and programs, modules, filters and captures must get the same.
 */
import { release } from 'node:os'
import { afterEach, describe, expect, it, type MockInstance, vi } from 'vitest'
import { rpcmod } from '../../src/distributed/rpc/channel/rpcmod.ts'
import { Bundles } from '../../src/stack/driver/bundles.ts'
import type { Bypass } from '../../src/stack/driver/bypass.ts'
import { ReadPause } from '../../src/stack/driver/read-pause.ts'
import { TunBatch } from '../../src/stack/driver/tun-batch.ts'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { VerdictCache } from '../../src/stack/inet/filter/verdict-cache.ts'
import { IpFastPath } from '../../src/stack/inet/ip/fast-path.ts'
import { Destinations } from '../../src/stack/inet/ip/routing/destinations.ts'
import { SendQueue } from '../../src/stack/inet/tcp/send/send-queue.ts'
import { TcpTransport } from '../../src/stack/inet/tcp/stream/transport.ts'
import { destination, UdpEndpoint } from '../../src/stack/socket/endpoint.ts'
import { TcpConnection } from '../../src/stack/socket/tcp/connection.ts'
import { TcpListener } from '../../src/stack/socket/tcp/listener.ts'
import { freemsg } from '../../src/stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../src/stack/streams/mblk/mblk.ts'
import { messageBytes } from '../../src/stack/streams/mblk/message.ts'
import { messageFrom } from '../../src/stack/streams/mblk/pullup.ts'
import { segment } from '../../src/stack/streams/mblk/segmentation.ts'
import { type AnyQueue, builtIn } from '../../src/stack/streams/module.ts'
import { putnext } from '../../src/stack/streams/putnext.ts'
import type { Queue } from '../../src/stack/streams/queue.ts'
import { AWAKE_STREAMS } from '../../src/stack/streams/queue-pool.ts'
import { Stream } from '../../src/stack/streams/stream.ts'
import { digest, type Observed, pushCapture, pushModule, watch } from '../support/fast-paths/observers.ts'
import { BALLAST_HOST, Pair, type PairedStack, type PairOptions } from '../support/fast-paths/pair.ts'
import {
  connectPrograms,
  FAMILIES,
  FILTERED_BYTES,
  makeBurst,
  PORT,
  type Program,
  type ProgramOptions,
  WRITTEN_BYTES,
} from '../support/fast-paths/programs.ts'
import { FreshShim, missingRing } from '../support/fast-paths/ring.ts'

interface Run {
  readonly isOn: boolean
  /** Above the threshold a whole burst is queued at once. Below, each message waits until the last has arrived. */
  readonly isAbove: boolean
  readonly pair: Pair
  readonly programs: readonly Program[]
  readonly fresh: FreshShim
}

interface FastPath {
  readonly name: string
  /** Why this machine lacks the path. */
  readonly missing?: string
  /** The path has no threshold: light traffic takes it too. */
  readonly isAlwaysOn?: boolean
  /** The path has no switch, so only its threshold is compared. */
  readonly hasNoSwitch?: boolean
  /** Settings of all four runs, and those that switch the path on or off. */
  readonly settings?: Settings
  readonly on?: Settings
  readonly off?: Settings
  /** Switches off a path that has no setting. */
  disable?(): void
  /** Runs before the traffic. @returns a counter that grows when the path is taken */
  start(run: Run): () => number
  /** Runs before each burst above the threshold. */
  beforeBurst?(receiver: PairedStack): void
}

interface Settings extends PairOptions, ProgramOptions {
  /** Size of the datagrams of the longest run. */
  readonly runBytes?: number
  /** The server's module has a queue of 64 KiB. */
  readonly moduleQueues?: boolean
}

const sum = <T>(all: readonly T[], count: (one: T) => number): number =>
  all.reduce((n, one) => n + count(one), 0)
const total = (count: (end: PairedStack) => number) => (run: Run) => () => sum(run.pair.both, count)
const trueResults = (spy: MockInstance) => () => spy.mock.results.filter(({ value }) => value === true).length
const counterOf = (q: AnyQueue, name: string): number => q.info.counters!(q.state)[name]!
const connectionsOf = ({ programs }: Run): TcpConnection[] =>
  programs.flatMap(one => Object.values(one.connections))
/** The private members of a class that a row replaces or counts. */
const inner = (prototype: object) => prototype as { mayCoalesce(): boolean; coalesce(): boolean }

/** Sends datagrams that no observer notes, in batches, to bring the sender's device above a threshold. */
function sendBallast(pair: Pair, sender: PairedStack, batches: number, datagrams: number): void {
  const [from, to] = [sender, sender.peer].map(end => {
    const bind = { address: end.address(4, BALLAST_HOST), port: 9 }
    return UdpEndpoint.open(end.loop.runtime, { family: 4, bind })
  }) as [UdpEndpoint, UdpEndpoint]
  to.onMessage = freemsg
  const target = destination(sender.peer.address(4, BALLAST_HOST), 9)
  for (let batch = 0; batch < batches; batch++) {
    for (let i = 0; i < datagrams; i++)
      from.sendTo(messageFrom(sender.loop.runtime.arena, new Uint8Array(8), 0, 8, 'edge'), target)
    pair.settle()
  }
  from.close()
  to.close()
}

/** Opens so many idle connections on each stack that idle streams give their queues to the pool. */
function crowd({ pair }: Run): void {
  for (const end of pair.both) {
    const { runtime } = end.loop
    const listener = TcpListener.open(runtime, { port: 9 })
    listener.onConnection = () => {
      while (listener.accept() !== null);
    }
    for (let i = 0; i <= AWAKE_STREAMS / 2; i++) {
      TcpConnection.connect(runtime, { address: '127.0.0.1', port: 9 })
      if (i % 64 === 0) pair.settle()
    }
  }
  pair.settle()
}

const batches = (name: string, settings: Settings): FastPath => ({
  name,
  settings,
  off: { readsOne: true },
  disable() {
    vi.spyOn(TunBatch.prototype, 'fits').mockImplementation(function (this: TunBatch) {
      return this.txCount === 0
    })
  },
  start: total(end => end.batches),
})

const ring = (name: string, settings: Settings): FastPath => ({
  name,
  settings,
  missing: missingRing(),
  start(run) {
    if (run.isAbove) sendBallast(run.pair, run.pair.client, 64, 4)
    if (!run.isOn) run.fresh.revokeRing()
    return () => run.fresh.requests
  },
})

const missingUso = (): string =>
  release().localeCompare('6.2', 'en', { numeric: true }) < 0 ? 'no USO before Linux 6.2' : ''
/** The second byte of a virtio header before a super-datagram. */
const VIRTIO_GSO_UDP = 5
const NO_OFFLOAD = { device: { offload: false } }

/** Cuts each outgoing TCP GSO packet into its segments. */
const splitter = builtIn({
  name: 'splitter',
  hiwat: 1,
  lowat: 1,
  open: () => null,
  close() {},
  read: { put: putnext },
  write: {
    put(q: AnyQueue, mp: Mblk): void {
      if (mp.gsoSize === 0) putnext(q, mp)
      else segment(mp, 0, messageBytes(mp), one => putnext(q, one))
    },
  },
})

const PATHS: readonly FastPath[] = [
  batches('batches on a TUN device', {}),
  batches('batches of long datagrams on a packet socket', {
    driver: 'ethernet',
    mtu: 9_000,
    runBytes: 4_400,
  }),
  batches("batches into a module's queue and a small socket", { moduleQueues: true, receiveBytes: 8_192 }),
  {
    name: 'joined datagrams',
    missing: missingUso(),
    on: { device: { joinDatagrams: true } },
    start(run) {
      if (run.isAbove) for (const end of run.pair.both) sendBallast(run.pair, end, 64, 64)
      const { take } = TunBatch.prototype
      let joined = 0
      vi.spyOn(TunBatch.prototype, 'take').mockImplementation(function (this: TunBatch, index, size) {
        const mp = take.call(this, index, size)
        if (mp.bytes[mp.rptr + 1] === VIRTIO_GSO_UDP) joined++
        return mp
      })
      return () => joined
    },
  },
  ring('io_uring', {}),
  ring('io_uring without offload', NO_OFFLOAD),
  {
    name: 'read pauses',
    settings: { spinUs: 20 },
    disable: () => vi.spyOn(ReadPause.prototype, 'begin').mockReturnValue(false),
    start: total(end => end.movedInPauses),
    // As if a long stream had come before.
    beforeBurst(receiver) {
      receiver.tun.pause.recordRead(64 * 1024 * 1024, false)
      receiver.tun.active = true
      receiver.turn()
    },
  },
  {
    name: "TCP's offload",
    off: NO_OFFLOAD,
    start: total(end => end.tun.counters['tx-super']),
  },
  {
    name: 'joined segments',
    start({ isOn, pair: { client } }) {
      client.link.push(splitter)
      client.tun.joinsSegments = isOn
      return () => client.tun.counters['tx-super']
    },
  },
  {
    name: 'segments that the shim splits',
    settings: NO_OFFLOAD,
    start({ isOn, pair }) {
      if (!isOn) pushModule(pair.client.link)
      const added = vi.spyOn(TunBatch.prototype as unknown as { isSplit(): boolean }, 'isSplit')
      return trueResults(added)
    },
  },
  {
    name: 'shared memory between nodes',
    settings: { driver: 'ethernet' },
    on: { sharesMemory: true },
    start: total(({ link }) =>
      link.modules.includes('bypass') ? counterOf(link.find('bypass'), 'frames-in') : 0,
    ),
  },
  {
    name: 'bundles of small frames between nodes',
    settings: { driver: 'ethernet', sharesMemory: true, runBytes: 90 },
    start({ isOn, isAbove, pair }) {
      const queues = pair.both.map(({ link }) => link.find('bypass') as Queue<Bypass>)
      if (isOn) for (const q of queues) q.state.bundler = new Bundles(q)
      if (isAbove) for (const end of pair.both) sendBallast(pair, end, 64, 8)
      return () => sum(queues, q => counterOf(q, 'bundled-in'))
    },
  },
  {
    name: 'the straight path',
    isAlwaysOn: true,
    disable() {
      vi.spyOn(IpFastPath.prototype, 'takes').mockReturnValue(false)
      vi.spyOn(TcpTransport.prototype, 'takeSegment').mockReturnValue(false)
      vi.spyOn(Destinations.prototype, 'isLastInput4').mockReturnValue(false)
    },
    start() {
      const sent = vi.spyOn(IpFastPath.prototype, 'send')
      const taken = trueResults(vi.spyOn(TcpTransport.prototype, 'takeSegment'))
      return () => Math.min(sent.mock.calls.length, taken())
    },
  },
  {
    name: "the filter's cached verdicts",
    isAlwaysOn: true,
    disable() {
      vi.spyOn(VerdictCache.prototype, 'accepts').mockReturnValue(false)
      vi.spyOn(VerdictCache.prototype, 'acceptsPlain').mockReturnValue(false)
    },
    start: () => trueResults(vi.spyOn(VerdictCache.prototype, 'acceptsPlain')),
  },
  {
    name: 'pooled queues',
    disable: () => vi.spyOn(Stream.prototype, 'rest').mockReturnValue(null),
    start(run) {
      if (run.isAbove) crowd(run)
      const resting = connectionsOf(run).filter(({ stream }) => stream.isResting)
      return () => resting.filter(({ stream }) => !stream.isResting).length
    },
  },
  {
    name: "gathered writes in TCP's send queue",
    // Writes that wait for a delayed acknowledgment would reach the threshold too.
    settings: { tcp: { delayedAckMs: 0 } },
    disable: () => vi.spyOn(inner(SendQueue.prototype), 'mayCoalesce').mockReturnValue(false),
    start: () => trueResults(vi.spyOn(inner(SendQueue.prototype), 'coalesce')),
  },
  {
    name: 'gathered records of RPC',
    hasNoSwitch: true,
    start(run) {
      const streams = connectionsOf(run).map(({ stream }) => stream)
      for (const stream of streams) stream.push(rpcmod)
      return () => sum(streams, stream => counterOf(stream.find('rpcmod'), 'out-gathered'))
    },
  },
  {
    name: 'condensed datagrams',
    hasNoSwitch: true,
    settings: { isLate: true, runBytes: 90 },
    start: total(end => end.stack.cores.udp.counters.condensed),
  },
  {
    name: 'condensed segments',
    settings: { ...NO_OFFLOAD, isLate: true, receiveBytes: 1024 * 1024 },
    on: { tcp: { memoryBytes: 1024 * 1024 } },
    start(run) {
      // As if other connections held half of the smaller budget.
      if (run.isAbove)
        for (const { stack } of run.pair.both) stack.cores.transport.tcp.memoryUsed += 512 * 1024
      return total(end => end.stack.cores.transport.tcp.counters.condensed)(run)
    },
  },
]

const RULES = `table inet t {
  chain in {
    type filter hook input priority 0; policy accept
    tcp dport ${PORT} counter accept
    udp dport ${PORT} meta length { ${28 + FILTERED_BYTES}, ${48 + FILTERED_BYTES} } counter drop
    udp dport ${PORT} meta length > 512 counter
    udp dport ${PORT} counter
  }
  chain out {
    type filter hook output priority 0; policy accept
    udp dport ${PORT} counter
  }
}`

/** The part of an observer's log that must be equal in all runs. */
const contentOf = ({ up, down }: Observed) =>
  [up, down].map(log => ({
    datagrams: log.datagrams,
    streams: FAMILIES.map(family => digest(log.stream(family))),
  }))

/** Checks that an observer that came in mid-flow got the rest of what the server's observer got, without a gap. */
function expectRest(late: Observed, whole: Observed, burstsSent: number): void {
  for (const family of FAMILIES)
    expect(late.down.stream(family).length).toBeGreaterThanOrEqual(burstsSent * WRITTEN_BYTES)
  for (const [part, all] of [
    [late.up, whole.down],
    [late.down, whole.up],
  ] as const) {
    // The first identification has no earlier one to step from.
    const unstepped = (lines: string[]): string[] => lines.map(line => line.slice(line.indexOf(' ')))
    expect(unstepped(part.datagrams)).toEqual(
      unstepped(all.datagrams.slice(all.datagrams.length - part.datagrams.length)),
    )
    for (const [rest, stream] of FAMILIES.map(family => [part.stream(family), all.stream(family)] as const))
      expect(digest(rest)).toBe(digest(stream.subarray(stream.length - rest.length)))
  }
}

async function observe(path: FastPath, isOn: boolean, isAbove: boolean) {
  const settings: Settings = { ...path.settings, ...(isOn ? path.on : path.off) }
  vi.restoreAllMocks()
  if (!isOn) path.disable?.()
  const fresh = new FreshShim()
  using pair = new Pair(fresh.shim, settings)
  const filters = await Promise.all(pair.both.map(({ stack }) => stack.filter(64)))
  for (const filter of filters) filter.change(RULES, 'rules')
  const stopCapture = pushCapture(pair.server.link)
  const module = pushModule(pair.server.link, settings.moduleQueues)
  const [client, server] = connectPrograms(pair, settings)
  const counter = path.start({ isOn, isAbove, pair, programs: [client, server], fresh })
  const before = counter()
  let bursts = 0
  const sendBurst = (from: Program, to: Program, isLong = false): void => {
    for (const message of makeBurst(bursts++, settings.runBytes ?? 1_400, isLong)) {
      from.send(message, to)
      if (!isAbove) to.receiveAll(pair)
    }
    if (isAbove) path.beforeBurst?.(to.end)
    to.receiveAll(pair)
    pair.settle()
  }

  // The client's link begins bare. Its observers come one by one, the last two in the middle of a burst.
  sendBurst(client, server, true)
  const watched = watch(pair.client.loop.runtime)
  sendBurst(client, server)
  let late!: { module: Observed; stopCapture: () => Observed }
  client.onDatagram = () => {
    if (client.datagrams.length === 20)
      late = { stopCapture: pushCapture(pair.client.link), module: pushModule(pair.client.link) }
  }
  sendBurst(server, client)
  sendBurst(client, server)
  const taken = counter() - before

  for (const [from, to] of [
    [client, server],
    [server, client],
  ] as const) {
    expect(to.datagrams).toEqual(to.expected)
    for (const family of FAMILIES)
      expect(digest(Buffer.concat(to.received[family]))).toBe(digest(Buffer.concat(from.sent[family])))
    expect(to.end.events).toEqual([])
  }
  const [capture, lateCapture] = [stopCapture(), late.stopCapture()]
  expectRest(watched, module, 2)
  expectRest(late.module, module, 1)
  expectRest(lateCapture, capture, 1)
  // TCP's packets differ between runs, but in one run the module, the capture and the filter count the same.
  const counts = filters.map(filter => filter.tally().counts)
  expect([capture.up.segments, counts[1]![0]]).toEqual([module.up.segments, module.up.segments])
  const seen = {
    module: contentOf(module),
    capture: contentOf(capture),
    late: [watched.up, watched.down, late.module.down, lateCapture.down].map(log => log.datagrams),
    filters: counts.map(rules => rules.slice(1)),
  }
  return { taken, seen }
}

const reason = missing('shim', 'packet', 'namespaces', 'tun')

describe.skipIf(reason !== '')(titleWithSkipReason('a fast path changes no result', reason), () => {
  afterEach(() => vi.restoreAllMocks())

  for (const path of PATHS)
    it.skipIf(path.missing)(titleWithSkipReason(path.name, path.missing ?? ''), async () => {
      let first: Awaited<ReturnType<typeof observe>>['seen'] | undefined
      for (const isOn of path.hasNoSwitch ? [true] : [false, true])
        for (const isAbove of [false, true]) {
          const run = `${isOn ? 'on' : 'off'}, ${isAbove ? 'above' : 'below'}`
          const { taken, seen } = await observe(path, isOn, isAbove)
          if (isOn && (isAbove || path.isAlwaysOn)) expect(taken, run).toBeGreaterThan(0)
          else expect(taken, run).toBe(0)
          first ??= seen
          expect(seen, run).toEqual(first)
        }
      for (const { datagrams } of first!.module) expect(datagrams.length).toBeGreaterThan(60)
      for (const { packets } of first!.filters.flat()) expect(packets).toBeGreaterThan(0)
    })
})
