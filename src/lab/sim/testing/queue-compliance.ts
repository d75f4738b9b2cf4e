/** The rules of queues: under each kind of traffic nothing is leaked, sent twice or stuck, and the counts are true. */

import { fold, sumBytes } from '../../../stack/base/checksum.ts'
import { withOptions } from '../../../stack/base/named-options.ts'
import { runStepsSync, type Steps } from '../../../stack/base/steps.ts'
import { milliseconds } from '../../../stack/base/time.ts'
import { ECN_CE, IPPROTO_UDP } from '../../../stack/base/wire.ts'
import { chainOf, flat } from '../../../stack/checks/testing/messages.ts'
import { makeTestRuntime } from '../../../stack/checks/testing/runtime.ts'
import { impairModule, makeWire, packTrace } from '../../../stack/driver/index.ts'
import type { AnyDiscipline } from '../../../stack/module/impair/discipline.ts'
import { registerQueue } from '../../../stack/module/impair/disciplines.ts'
import type { Impair } from '../../../stack/module/impair/impair.ts'
import { buildPacket } from '../../../stack/packet/build.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { Queue } from '../../../stack/streams/queue.ts'
import { Stream } from '../../../stack/streams/stream.ts'

const LINK = { direction: 'out', rate: '8mbit', limit: 100 }
const ARENA_BYTES = 4 * 2 ** 20
const ROUNDS = 1_000
const NUMBER_OFFSET = 48

interface QueueTraffic {
  readonly flows: number
  /** Packets that arrive in this millisecond. The link sends about two. */
  arrivals(ms: number): number
  /** Makes its packets in place of {@link numberedPacket}. */
  readonly packet?: typeof numberedPacket
  readonly link?: object
  /** Changes of the link, which take turns every 100 ms. */
  readonly changes?: readonly object[]
}

const TRAFFIC: Readonly<Record<string, QueueTraffic>> = {
  'on an idle link': { flows: 3, arrivals: ms => Number(ms % 10 === 0) },
  'with one flow above the rate': { flows: 1, arrivals: () => 3 },
  'with 2,000 flows above the rate': { flows: 2_000, arrivals: () => 4 },
  'with bursts and pauses': { flows: 5, arrivals: ms => (ms % 250 === 0 ? 300 : 0) },
  'with a limit of one packet': { flows: 5, arrivals: () => 3, link: { limit: 1 } },
  'with a limit in bytes, on a trace with outages': {
    flows: 5,
    arrivals: () => 2,
    link: { rate: undefined, limit: '20kb', trace: 'outages', traceData: packTrace([1, 2, 2, 3, 5, 8, 40]) },
  },
  'while the link changes and is cut': {
    flows: 5,
    arrivals: () => 3,
    changes: [{ rate: '2mbit' }, { partition: true }, { partition: false, rate: '8mbit' }, { limit: 10 }],
  },
  'with damaged and link-local packets': { flows: 5, arrivals: () => 3, packet: unusualPacket },
}

/** A UDP packet that carries its number. Sizes vary, and a third of the packets is not ECN-capable. */
function numberedPacket(number: number, flows: number, ecn = number % 3): Buffer {
  const packet = Buffer.alloc([64, 1_500, 200, 576][number % 4]!)
  packet.set([0x45, ecn, packet.length >> 8, packet.length])
  packet.set([64, IPPROTO_UDP, 0, 0, 10, 0, 0, 1, 10], 8)
  packet.writeUInt16BE(0xffff - fold(sumBytes(packet, 0, 20)), 10)
  packet.writeUInt16BE(1_024 + (number % flows), 20)
  packet.writeUInt16BE(packet.length - 20, 24)
  packet.writeUInt32BE(number, NUMBER_OFFSET)
  return packet
}

/** As {@link numberedPacket}. Half of the packets have a damaged IPv4 header, and the others are link-local IPv6. */
function unusualPacket(number: number, flows: number, ecn = number % 3): Buffer {
  const packet = numberedPacket(number, flows, ecn)
  if (number % 8 < 4) return packet.fill(0x40, 5, 6)
  const payload = packet.subarray(NUMBER_OFFSET)
  const udp = { sourcePort: 1_024 + (number % flows) }
  return Buffer.from(
    buildPacket({ source: 'fe80::1', destination: 'ff02::1', trafficClass: ecn, udp, payload }),
  )
}

/** Pauses after each millisecond. @returns the packets that arrived */
function* runTraffic(discipline: AnyDiscipline, queue: string, traffic: QueueTraffic): Steps<Buffer[]> {
  const test = makeTestRuntime({ seed: 1, arenaOptions: { sizeBytes: ARENA_BYTES } })
  registerQueue(test.runtime, discipline)
  const [near, far] = makeWire().map(end => Stream.open(test.runtime, end)) as [Stream, Stream]
  near.push(impairModule, { ...LINK, queue, ...traffic.link })
  const q: Queue<Impair> = near.find('impair')
  const arrived: Buffer[] = []
  far.onReadable = () => {
    for (let mp = far.getmsg(); mp !== null; mp = far.getmsg()) {
      arrived.push(Buffer.from(flat(mp)))
      freemsg(mp)
    }
  }
  const advance = (ms: number): void => {
    test.advance(milliseconds(ms))
    if (q.state.out.queueFault !== null) throw new Error(q.state.out.queueFault)
  }
  const changes = [...(traffic.changes ?? [])]
  let sent = 0
  for (let ms = 0; ms < ROUNDS; ms++) {
    if (ms % 100 === 99 && changes.length > 0) impairModule.configure!(q, changes.shift())
    for (let left = traffic.arrivals(ms); left > 0; left--) {
      near.putmsg(chainOf(test.arena, (traffic.packet ?? numberedPacket)(sent++, traffic.flows)))
      test.settle()
    }
    advance(1)
    yield
  }
  advance(10_000)
  const { waiting, counters } = q.state.out
  if (waiting.packets > 0) throw new Error(`${waiting.packets} packets are stuck`)
  checkArrivals(arrived, sent, traffic, counters)
  test.finish()
  return arrived
}

/** Two links with the same seed and traffic run side by side, so that state outside `queue.state` shows. */
function checkDeterminism(discipline: AnyDiscipline, queue: string): void {
  const runs = [0, 1].map(() => runTraffic(discipline, queue, { flows: 5, arrivals: () => 3 }))
  for (let ms = 0; ms < ROUNDS; ms++) for (const run of runs) run.next()
  const [first, second] = runs.map(run => Buffer.concat(runStepsSync(run)))
  if (first!.equals(second!)) return
  throw new Error(
    'two equal links differ: keep all state in queue.state, and use queue.random() and queue.nowUs',
  )
}

function checkArrivals(
  arrived: Buffer[],
  sent: number,
  { flows, packet: make = numberedPacket }: QueueTraffic,
  counters: Impair['out']['counters'],
): void {
  const numbers = new Set<number>()
  let marked = 0
  for (const packet of arrived) {
    const number = packet.readUInt32BE(NUMBER_OFFSET)
    if (numbers.has(number)) throw new Error(`packet ${number} arrived twice`)
    numbers.add(number)
    if (packet.equals(make(number, flows))) continue
    if (number % 3 === 0 || !packet.equals(make(number, flows, ECN_CE)))
      throw new Error(`packet ${number} was changed: only queue.mark() may do that`)
    marked++
  }
  if (numbers.size === 0) throw new Error(`none of ${sent} packets arrived`)
  const dropped = counters['dropped-limit'] + counters['dropped-early'] + counters.partitioned
  // A cut also loses the packet that is being sent, whose mark has been counted.
  const lostMarks = counters.marked - marked
  if (numbers.size + dropped !== sent || lostMarks < 0 || lostMarks > Math.min(1, counters.partitioned))
    throw new Error(
      `of ${sent} packets, ${numbers.size} arrived, ${marked} with a mark; ` +
        `but the link counts ${dropped} drops and ${counters.marked} marks`,
    )
}

/**
 * Returns test cases which check that a queue discipline never leaks, duplicates or withholds packets. They work with
 * any test runner: `for (const { name, run } of queueCompliance(mine)) it(name, run)`.
 * @param options - replace the queue's defaults
 */
export function queueCompliance(
  discipline: AnyDiscipline,
  options: object = {},
): { readonly name: string; run(): void }[] {
  const queue = withOptions(discipline.name, options)
  const accounting = Object.entries(TRAFFIC).map(([name, traffic]) => ({
    name: `accounts for every packet ${name}`,
    run: () => void runStepsSync(runTraffic(discipline, queue, traffic)),
  }))
  return [
    ...accounting,
    { name: 'gives the same run for the same seed', run: () => checkDeterminism(discipline, queue) },
  ]
}
