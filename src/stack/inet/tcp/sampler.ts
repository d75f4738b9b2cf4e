/**
 * Samples a stack's connections. It only reads them, and keeps their totals itself, so TCP pays nothing without it.
 * Its work does not grow with their number.
 */

import { MAPPED_WORD } from '../../base/address/address.ts'
import { i32 } from '../../base/bytes.ts'
import { SACKS_MAX, type TcpSample, type TcpSamples } from '../../base/tcp-sample.ts'
import { IPPROTO_TCP, IPV6_HEADER_SIZE } from '../../base/wire.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import type { Runtime } from '../../streams/runtime.ts'
import { formatSocketName } from '../../transport/names.ts'
import type { TcpSettings } from '../../transport/settings.ts'
import { CLOSED, stateName } from '../../transport/states.ts'
import { ipv4Destination, ipv4HeaderBytes, ipv4Source } from '../wire/ipv4.ts'
import { memoryInUse, PRESSURE_PERCENT } from './memory.ts'
import { localName, remoteName } from './names.ts'
import { SACKED } from './recover/scoreboard.ts'
import { pacingRate } from './send/pacing.ts'
import { ConnectionStream } from './stream/connection.ts'
import { TcpControl } from './stream/module.ts'
import type { ConnectionTable } from './tables/demux.ts'
import { F_WANTS_ROOM, type Tcb } from './tcb.ts'
import type { Tcp } from './tcp.ts'

/** Most connections that are followed. */
export const FOLLOWED_MAX = 256
/** Work for one reading: received packets whose connections are looked up, and buckets that are searched. */
const PACKETS = 64
const BUCKETS = 4_096
/** TCP's control stream is among this many that a stack opens first. */
const FIRST_STREAMS = 32

/** A connection's last sample, with the values from which its totals go on. */
interface LastSample {
  readonly sample: TcpSample
  readonly sndUna: number
  readonly rcvNxt: number
  readonly retransmits: number
}

export class TcpSampler {
  private readonly tcp: Tcp
  private readonly clock: Runtime['clock']
  /** In the order in which they last made progress. */
  private readonly tracked = new Set<Tcb>()
  private readonly lastSamples = new WeakMap<Tcb, LastSample>()
  private bucket = 0
  private packetsLeft = PACKETS

  private constructor(tcp: Tcp, clock: Runtime['clock']) {
    this.tcp = tcp
    this.clock = clock
  }

  /** @returns null if the runtime has no TCP */
  static forRuntime(runtime: Runtime): TcpSampler | null {
    const state = runtime.streams.ends(FIRST_STREAMS).find(({ name }) => name === 'tcp')?.driverState
    return state instanceof TcpControl ? new TcpSampler(state.transport.tcp, runtime.clock) : null
  }

  /** Finds the busy connections among many, and brief ones. @param mp - borrowed: a received packet of any kind */
  onPacket(mp: Mblk): void {
    if (this.packetsLeft === 0) return
    this.packetsLeft--
    const tcb = findConnection(this.tcp.connections, mp)
    if (tcb === null) return
    if (!this.lastSamples.has(tcb)) this.sample(tcb)
    this.tracked.add(tcb)
    if (this.tracked.size > FOLLOWED_MAX) this.tracked.delete(this.tracked.values().next().value!)
  }

  read(): TcpSamples {
    const { tracked: followed } = this
    const table = this.tcp.connections
    const closed = [...followed].filter(({ state }) => state === CLOSED)
    for (const tcb of closed) followed.delete(tcb)
    const wanted = Math.min(table.size, FOLLOWED_MAX)
    for (let left = BUCKETS; left > 0 && followed.size < wanted; left--)
      for (let tcb = table.chainAt(this.bucket++); tcb !== null && followed.size < wanted; tcb = tcb.hashNext)
        followed.add(tcb)
    this.packetsLeft = PACKETS
    return {
      samples: [...closed, ...followed].map(tcb => this.sample(tcb)),
      isPartial: followed.size < table.size,
    }
  }

  /** Samples the connection of a stream. @param end - the state of its driver @returns null for another transport */
  sampleEnd(end: unknown): (TcpSample & { readonly isMemoryShort: boolean }) | null {
    if (!(end instanceof ConnectionStream) || end.tcb === null) return null
    return { ...this.sample(end.tcb), isMemoryShort: memoryInUse(this.tcp) >= PRESSURE_PERCENT }
  }

  get settings(): Readonly<TcpSettings> {
    return this.tcp.settings
  }

  private sample(tcb: Tcb): TcpSample {
    const { sndUna, rcvNxt, flight } = tcb
    const before = this.lastSamples.get(tcb)
    const sample = makeSample(this.tcp, tcb, before, this.clock.now())
    if (wasEstablished(tcb))
      this.lastSamples.set(tcb, { sample, sndUna, rcvNxt, retransmits: flight?.retransmits ?? 0 })
    if ((sndUna !== before?.sndUna || rcvNxt !== before.rcvNxt) && this.tracked.delete(tcb))
      this.tracked.add(tcb)
    return sample
  }
}

const wasEstablished = ({ cwnd }: Tcb): boolean => cwnd > 0

function findConnection(table: ConnectionTable, { bytes, rptr: at, wptr }: Mblk): Tcb | null {
  const isV4 = bytes[at]! >> 4 === 4
  const tcpAt = at + (isV4 ? ipv4HeaderBytes(bytes, at) : IPV6_HEADER_SIZE)
  if (tcpAt + 20 > wptr || bytes[at + (isV4 ? 9 : 6)] !== IPPROTO_TCP) return null
  const ports = (i32(bytes, tcpAt) << 16) | (i32(bytes, tcpAt) >>> 16)
  if (isV4)
    return table.findTuple(
      0,
      0,
      MAPPED_WORD,
      ipv4Source(bytes, at),
      0,
      0,
      MAPPED_WORD,
      ipv4Destination(bytes, at),
      ports,
    )
  return table.findTuple(
    i32(bytes, at + 8),
    i32(bytes, at + 12),
    i32(bytes, at + 16),
    i32(bytes, at + 20),
    i32(bytes, at + 24),
    i32(bytes, at + 28),
    i32(bytes, at + 32),
    i32(bytes, at + 36),
    ports,
  )
}

function makeSample(tcp: Tcp, tcb: Tcb, before: LastSample | undefined, nowUs: number): TcpSample {
  const { flight, sndUna, rcvNxt, user } = tcb
  const last = before?.sample
  const acked = wasEstablished(tcb)
    ? (last?.acked ?? 0) + ((sndUna - (before?.sndUna ?? tcb.firstAck)) >>> 0)
    : 0
  const inFlight = wasEstablished(tcb) ? (tcb.sndNxt - sndUna) | 0 : 0
  // The count begins again with each flight record.
  const [resent, known] = [flight?.retransmits ?? 0, before?.retransmits ?? 0]
  const paced = pacingRate(tcp, tcb)
  const sacked = flight?.board.sackedBytes ?? 0
  // Not `unread()`, which asks for a back-enable and so would change a simulation.
  const isRead = user instanceof ConnectionStream && !user.silent && !user.stream.isResting
  return {
    local: last?.local ?? formatSocketName(localName(tcb)),
    remote: last?.remote ?? formatSocketName(remoteName(tcb)),
    owner: 'stack',
    state: stateName(tcb.state),
    congestion: tcb.settings.congestion,
    isSlowStart: tcb.cwnd < tcb.ssthresh && !tcp.controllers.get(tcb)?.control.ownsWindow,
    ...(paced > 0 && { pacingRate: paced }),
    mss: tcb.sndMss,
    cwnd: tcb.cwnd,
    ssthresh: tcb.ssthresh === 0x7fffffff ? 0 : tcb.ssthresh,
    peerWindow: tcb.sndWnd,
    ownWindow: Math.max(0, (tcb.rcvAdv - rcvNxt) | 0),
    rttUs: tcb.srtt,
    minRttUs: tcb.minRtt,
    sent: acked + inFlight,
    acked,
    received: (last?.received ?? 0) + ((rcvNxt - (before?.rcvNxt ?? rcvNxt)) >>> 0),
    // TCP's own clock stands still between its events.
    sinceSentUs: Math.max(0, Math.trunc(nowUs / 1_000) - tcp.originMs - tcb.lastOutAt) * 1_000,
    retransmits: (last?.retransmits ?? 0) + (resent < known ? resent : resent - known),
    backoff: tcb.backoff,
    sacked,
    ...(sacked > 0 && { sacks: sackedRanges(tcb, acked) }),
    unsent: Math.max(0, (flight?.queue.bytes ?? 0) - inFlight),
    unread: (tcb.rcv?.bytes ?? 0) + (isRead ? (user.q.next?.forward.count ?? 0) : 0),
    isBufferFull: (tcb.flags & F_WANTS_ROOM) !== 0,
  }
}

function sackedRanges({ flight, sndUna }: Tcb, acked: number): [number, number][] {
  const { board } = flight!
  const sacks: [number, number][] = []
  for (let index = 0; index < board.count && sacks.length < SACKS_MAX; index++) {
    const slot = board.slot(index)
    const from = acked + ((board.seq(slot) - sndUna) | 0)
    if ((board.flags(slot) & SACKED) !== 0) sacks.push([from, from + board.bytes(slot)])
  }
  return sacks
}
