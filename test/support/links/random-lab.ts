/** Random labs around one link in virtual time, and what an observer at the far ends sees of them. */

import { startLab } from '../../../src/entry/sim.ts'
import { Prng, type Random } from '../../../src/stack/base/prng.ts'
import {
  dropTail,
  type QueueDiscipline,
  type QueuedPacket,
} from '../../../src/stack/module/impair/discipline.ts'
import { registerQueue } from '../../../src/stack/module/impair/disciplines.ts'
import type { Impair } from '../../../src/stack/module/impair/impair.ts'
import { packTrace } from '../../../src/stack/module/impair/rate-trace.ts'
import type { Arena } from '../../../src/stack/streams/mblk/arena.ts'
import { type Mblk, OFFLOAD_CSUM_NEEDED, OFFLOAD_GSO_UDP } from '../../../src/stack/streams/mblk/mblk.ts'
import { messageFrom } from '../../../src/stack/streams/mblk/pullup.ts'
import { putnext } from '../../../src/stack/streams/putnext.ts'
import type { Stream } from '../../../src/stack/streams/stream.ts'

const HEADER_BYTES = 28
/** Time in which the packets are sent, and then the time that the queue gets to drain, in ms. */
const SENDING_MS = 400
const DRAINING_MS = 200

/** The link's rate from `atMs` on: bits per second, or the times of a trace in ms. */
export interface RatePhase {
  readonly atMs: number
  readonly rate: number
  readonly trace: readonly number[] | null
}

/** Packets that are sent at once. With `isSuper`, they are one GSO packet. */
interface Burst {
  readonly atMs: number
  readonly from: number
  /** Index of the sender's wire. */
  readonly wire: number
  readonly packets: number
  readonly bytes: number
  readonly isSuper: boolean
}

export interface RandomLab {
  readonly seed: number
  /** Two for a link, more for a segment. */
  readonly members: number
  readonly phases: readonly RatePhase[]
  readonly burstBytes: number
  readonly delayMs: number
  readonly limit: number
  readonly isLimitInBytes: boolean
  readonly queue: string
  readonly chance: { readonly loss?: string; readonly jitter?: string }
  readonly bursts: readonly Burst[]
}

export interface SeenPacket {
  readonly from: number
  readonly bytes: number
  readonly sentUs: number
  /** Null if it did not arrive. */
  arrivedUs: number | null
}

export interface LabRun {
  /** In the order in which they were sent. */
  readonly packets: readonly SeenPacket[]
  /** The counters of all senders, and the number of packets that still wait. */
  readonly counts: Readonly<Record<string, number>>
  readonly deviations: readonly unknown[]
}

const pick = <T>(random: Random, ...values: T[]): T => values[random.below(values.length)]!
const several = <T>(count: number, make: (index: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i))

export function drawLab(seed: number): RandomLab {
  const random = new Prng(seed)
  const members = pick(random, 2, 2, 3, 4)
  // These labs queue more than an arena holds.
  const isDeep = seed % 10 === 0
  const scale = isDeep ? 100 : pick(random, 1, 1, 10)
  const changes = pick(random, 0, 3, 40)
  const phases = several(1 + changes, (i): RatePhase => {
    const atMs = Math.floor((i * SENDING_MS) / (1 + changes))
    if (random.below(4) > 0) return { atMs, rate: scale * (200_000 + random.below(8_000_000)), trace: null }
    const trace = several(1 + random.below(20), () => random.below(30)).sort((a, b) => a - b)
    return { atMs, rate: 0, trace: [...trace, 30 + i] }
  })
  const bursts = several(isDeep ? 20 : 60, (): Burst => {
    const isSuper = !isDeep && random.below(4) === 0
    return {
      atMs: random.below(isDeep ? 20 : SENDING_MS),
      from: members === 2 || isDeep ? 0 : random.below(members),
      wire: random.below(members - 1),
      packets: isDeep ? 40 : 1 + random.below(pick(random, 3, 30)),
      bytes: isDeep ? 34_000 : 40 + random.below(1_461),
      isSuper,
    }
  }).sort((a, b) => a.atMs - b.atMs)
  const isLimitInBytes = !isDeep && random.below(3) === 0
  return {
    seed,
    members,
    phases,
    burstBytes: pick(random, 0, 0, 3_000, 20_000),
    delayMs: pick(random, 0, 1, 20),
    limit: isDeep ? 750 : pick(random, 1, 5, 30, 200) * (isLimitInBytes ? 1_500 : 1),
    isLimitInBytes,
    queue: isDeep ? 'droptail' : pick(random, 'droptail', 'droptail', 'droptail', 'fq_codel', 'lifo'),
    chance: isDeep ? {} : pick(random, {}, {}, {}, { loss: '10%' }, { loss: '2%', jitter: '1ms' }),
    bursts,
  }
}

const lifo: QueueDiscipline<QueuedPacket[]> = {
  name: 'lifo',
  init: () => [],
  enqueue: ({ state }, packet) => void state.push(packet),
  dequeue: ({ state }) => state.pop() ?? null,
}

function settingsOf(lab: RandomLab, { rate, trace }: RatePhase): Record<string, string | number> {
  return {
    ...(trace === null ? { rate, burst: lab.burstBytes } : { trace: 't', traceData: packTrace(trace) }),
    ...lab.chance,
    delay: `${lab.delayMs}ms`,
    limit: lab.isLimitInBytes ? `${lab.limit}b` : lab.limit,
    queue: lab.queue,
  }
}

/** UDP with a number at the start of each payload. Its IP checksum is wrong, so that its receiver does not answer. */
function datagrams(arena: Arena, first: number, count: number, bytes: number, port: number): Mblk {
  const gsoSize = bytes - HEADER_BYTES
  const whole = Buffer.alloc(HEADER_BYTES + count * gsoSize)
  whole.set([0x45, 0, whole.length >> 8, whole.length, 0, 0, 0, 0, 64, 17, 0, 0, 192, 0, 2, 1])
  whole.writeUInt16BE(port, 20)
  for (let i = 0; i < count; i++) whole.writeUInt32BE(first + i, HEADER_BYTES + i * gsoSize)
  const mp = messageFrom(arena, whole, 0, whole.length, 'stack')
  if (mp === null) throw new Error('the queue has used up the memory of its node')
  const offload = OFFLOAD_GSO_UDP | OFFLOAD_CSUM_NEEDED
  return count === 1 ? mp : Object.assign(mp, { offload, gsoSize, csumStart: 20, csumOffset: 6 })
}

function countsOf(wires: readonly Stream[]): Record<string, number> {
  const counts: Record<string, number> = { waiting: 0 }
  for (const { info, state } of wires.map(wire => wire.find('impair'))) {
    for (const [name, value] of Object.entries(info.counters!(state)))
      if (value > 0) counts[name] = (counts[name] ?? 0) + value
    counts['waiting']! += (state as Impair).out.waiting.packets
  }
  return counts
}

/** @param hasBystanders - adds a busy link between two other nodes, and reads the counters all the time */
export async function runLab(plan: RandomLab, hasBystanders = false): Promise<LabRun> {
  const names = several(plan.members, i => `n${i}`)
  const link = plan.members === 2 ? { endpoints: names } : { segment: 's', members: names }
  const other = { endpoints: ['x', 'y'], impair: { delay: '50ms', loss: '5%' } }
  const { world, lab } = await startLab({
    seed: plan.seed,
    nodes: Object.fromEntries([...(hasBystanders ? ['x', 'y'] : []), ...names].map(name => [name, {}])),
    links: [...(hasBystanders ? [other] : []), { ...link, mtu: 35_000 }],
  })
  const wiresOf = (name: string): Stream[] =>
    [...world.node(name).links].flatMap(([link, { stream }]) => (link === 'self' ? [] : stream))
  for (const { runtime } of world.nodes)
    for (const queue of [lifo, { ...dropTail, name: 'fifo' }]) registerQueue(runtime, queue)
  const { clock } = world.node('n0').runtime
  const beganUs = clock.now()
  const packets: SeenPacket[] = []
  world.trace.listener = (us, _, packet) => {
    if (packet[12] !== 192) return
    const seen = packets[Buffer.from(packet.buffer).readUInt32BE(HEADER_BYTES)]!
    if (seen.arrivedUs !== null || seen.bytes !== packet.length)
      throw new Error('a packet came twice, or changed')
    seen.arrivedUs = us - beganUs
  }
  const send = ({ from, wire, packets: count, bytes, isSuper }: Burst): void => {
    const { top, runtime } = wiresOf(names[from]!)[wire]!
    for (let left = count, each = isSuper ? count : 1; left > 0; left -= each) {
      const mp = datagrams(runtime.arena, packets.length, each, bytes, bytes % 7)
      packets.push(...several(each, () => ({ from, bytes, sentUs: clock.now() - beganUs, arrivedUs: null })))
      putnext(top.other, mp)
    }
  }
  let nowMs = 0
  for (const step of [...plan.phases, ...plan.bursts].sort((a, b) => a.atMs - b.atMs)) {
    await world.run(step.atMs - nowMs)
    nowMs = step.atMs
    if ('rate' in step) lab.impair(plan.members === 2 ? 'n0--n1' : 's', settingsOf(plan, step))
    else send(step)
    if (!hasBystanders) continue
    lab.impair('x--y', { delay: `${1 + nowMs}ms`, loss: '5%' })
    void world.node('x').network.ping({ address: '10.77.2.2', sequence: nowMs, bytes: 56, timeoutMs: 50 })
    countsOf(names.flatMap(wiresOf))
  }
  await world.run(SENDING_MS + DRAINING_MS - nowMs)
  world.trace.listener = null
  const run = { packets, counts: countsOf(names.flatMap(wiresOf)) }
  const { deviations } = world.verdict()
  await world.end()
  return { ...run, deviations }
}
