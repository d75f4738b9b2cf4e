/**
 * State shared by all connections of one stack. The TCP core consists of functions on a {@link Tcp} and a {@link Tcb}
 * (`input.ts`, `output.ts`, `timers.ts` and others). It does no I/O and reads no clock: call {@link Tcp.setNow} before
 * passing in segments or user calls. Segments and events go out through the {@link TcpHost}, and `timers.ts` reports
 * the next deadline.
 *
 * TCP departs from its RFCs on purpose in these ways:
 *
 * - RFC 7323 §3.2: once timestamps are agreed on, a segment without one is dropped. In Putnext, the segment is
 *   accepted, as in Linux. If it completes a handshake by SYN cookie, the connection has no timestamps, window scaling,
 *   SACK or ECN, as in Linux. Some peers and middleboxes omit timestamps. Their connections work, but may be slower.
 * - RFC 9293 §3.10.7.4: a reset ends TIME-WAIT. In Putnext, the reset is ignored (RFC 1337). The reset may be an old
 *   duplicate. The pair of ports stays in use for the whole TIME-WAIT.
 * - RFC 9293 §3.4.1: segments live for two minutes. In Putnext, TIME-WAIT lasts 60 s, as in Linux, and is configurable.
 *   Today's networks do not deliver such old packets. A client can open about 28,000 connections a minute to one port
 *   of a server, if it closes first.
 * - RFC 9293 §3.10.7.2: data on a SYN is queued. In Putnext, the peer must resend it. Half-open connections hold no
 *   data. A client with TCP Fast Open saves no round trip.
 * - RFC 9293 §3.10.7.2: SYN is processed before FIN. In Putnext, a listener drops a segment that has both flags
 *   (`flags-invalid`). A connection answers with a challenge ACK, and a closed port answers with a reset, as in Linux.
 *   The only use of such a segment is to evade filters. A scanner that sends one gets no answer from an open port.
 * - RFC 9293 §3.10.7.1: unknown connections get a reset. In Putnext, TCP sends at most `resetsPerSecond` resets per
 *   second (a million by default; Linux has no limit). A lower value keeps port scans from causing floods. Above that
 *   rate, a client is refused only when it repeats its SYN.
 * - RFC 9293 §3.8.3, §3.8.4: when to give up. In Putnext, SYNs are retransmitted for at least three minutes, even if
 *   `synRetries` is low. A user timeout replaces this limit. Orphaned connections end after 100 s. The hosts of
 *   `simulate` give up a SYN after 127 s. MUST-23 requires the three minutes. An orphaned connection has no program
 *   that could decide when to give up. A `connect` to a silent address thus fails later than Linux's, which takes about
 *   130 s.
 * - RFC 6298 §2.4: an RTO of at least 1 s. In Putnext, the RTO is at least 200 ms above SRTT, as in Linux, and the
 *   minimum is configurable. TCP undoes the effects of spurious retransmissions. A sudden rise of the delay may cause a
 *   needless retransmission.
 * - RFC 5681 §4.1, 7661: an idle window restarts, or stays for minutes. In Putnext, the window halves for each RTO of
 *   idle time, down to the initial window. It grows only while it limits the sender (RFC 2861), as in Linux. Old
 *   measurements say little about the current path. A large response after a pause takes a few more round trips.
 * - RFC 3465: slow start adds at most two segments per ACK. In Putnext, one ACK can add up to 64 KiB. One ACK may cover
 *   a whole GSO packet. Slow start is faster, and its bursts are larger.
 * - RFC 9293 §3.9.2.2 (MUST-56): soft ICMP errors end no connection. In Putnext, a soft error ends a connection attempt
 *   if the error quotes its SYN (RFC 5461), as in Linux. The program can try another address immediately. A route that
 *   is missing for a moment can fail a `connect`.
 * - RFC 9293 §3.9.2.2 (SHLD-26): hard ICMP errors end a connection. In Putnext, an established connection reports the
 *   error to `onTrouble` and continues (RFC 5927), as in Linux. ICMP errors are easy to forge, and networks recover. A
 *   program learns of a lost peer only by a timeout.
 * - RFC 9293 §3.6.1 (SHLD-3): closing with unread data resets. In Putnext, written data and a requested FIN are sent
 *   first. The reset follows when they are acknowledged, or after 100 s without progress. The hosts of `simulate` reset
 *   at once, as Linux does. An immediate reset would discard the response that explains why the connection was closed.
 *   A server that truncates its responses on Linux may not do so on a node.
 * - RFC 9293 §3.10.5: an abort discards queued data. In Putnext, written data is sent once before the reset, as far as
 *   the windows and Nagle's rule allow, as in Linux. Except in `simulate`, the writes of one turn of the event loop
 *   leave together, so Nagle's rule holds back none of them for the sake of another. Linux sends within `write`, and
 *   servers rely on that for their last message. A longer message is cut short.
 */

import type { CountersOf } from '../../base/counters.ts'
import type { Random } from '../../base/prng.ts'
import type { UnintendedDrops } from '../../streams/health/drops.ts'
import type { Arena } from '../../streams/mblk/arena.ts'
import { controlTable } from '../../transport/congestion/controls.ts'
import type { KernelPorts } from '../../transport/kernel-ports.ts'
import { ALL_PORTS } from '../../transport/port-share.ts'
import {
  CONNECTION_SETTINGS,
  type ConnectionSettings,
  TCP_SETTINGS,
  type TcpSettings,
} from '../../transport/settings.ts'
import { TimeWaitTable } from './close/time-wait.ts'
import { EcnPeers } from './congestion/ecn-peers.ts'
import { TCP_COUNTERS, TCP_SHORTAGES, type TcpCounters } from './counters.ts'
import type { TcpHost } from './host.ts'
import { HalfOpenTable } from './open/half-open.ts'
import { SequenceKeys } from './open/isn.ts'
import type { Listener } from './open/listener.ts'
import { SourceCounts } from './open/source-counts.ts'
import { OutgoingSyn } from './options.ts'
import { ReceivePool } from './receive/receive-pool.ts'
import { Segment } from './segment.ts'
import type { Flight, FlightController } from './send/flight.ts'
import { ConnectionTable, ListenerTable } from './tables/demux.ts'
import { TimerWheel } from './tables/timer-wheel.ts'
import { F_DIRTY, type Tcb } from './tcb.ts'

/** Number of counters for port selection. A power of two. */
const PORT_COUNTERS = 1_024

/** Number of int32 key words that a stack needs from the host's CSPRNG. */
export const SECRET_WORDS = 8

/** For simulated hosts: the ports that were chosen for sockets that connected without binding. */
export interface ClientPorts {
  add(tcb: Tcb): void
  /** Whether such a connection has the address and port of `bound`. */
  holds(bound: Listener): boolean
}

export class Tcp {
  readonly arena: Arena
  readonly random: Random
  readonly host: TcpHost
  readonly settings: TcpSettings
  /** Settings of connections that specify none. */
  connectionDefaults: ConnectionSettings = CONNECTION_SETTINGS
  controls = controlTable()
  /** Controllers that outlive a flight record. A field of the control block would cost every connection 8 bytes. */
  readonly controllers = new WeakMap<Tcb, FlightController>()
  /** Connections that were reported for lacking the ECN that their control needs. */
  readonly withoutEcn = new WeakSet<Tcb>()
  /** Connections that stopped requesting ECN, because their SYN timed out. */
  readonly ecnFallbacks = new WeakSet<Tcb>()
  readonly ecnPeers = new EcnPeers()
  /** When a control's fault may be logged again, on `clockUs`. */
  faultEventUs = 0
  readonly counters: TcpCounters
  /** Effects of short memory that {@link counters} do not tell apart from those of a setting. */
  readonly shortages: CountersOf<typeof TCP_SHORTAGES>
  readonly connections: ConnectionTable
  readonly listeners: ListenerTable
  readonly halfOpen: HalfOpenTable
  readonly timeWait: TimeWaitTable
  readonly wheel: TimerWheel<Tcb>
  readonly keys: SequenceKeys
  /** Counters per destination for `ports.ts`, shared where hashes collide. */
  readonly portCounters = new Int32Array(PORT_COUNTERS)
  portShare = ALL_PORTS
  readonly rcvPool = new ReceivePool()
  /** Connections with windows of zero, by the peer's address: for `zero-window.ts`. */
  readonly zeroWindows = new SourceCounts()
  /** When the last SYN cookie was sent, on `clockMs`. A much later ACK cannot answer a cookie. */
  cookieAt = 0
  cookiesSent = false
  /** The segment being processed. */
  readonly segment = new Segment()
  readonly outgoingSyn = new OutgoingSyn()
  /** Time of the current event, as wrapping int32 microseconds and milliseconds. */
  nowUs = 0
  nowMs = 0
  /** The same time as {@link setNow} got it. */
  private exactUs = Number.NaN
  /** The same time in whole microseconds that do not wrap. */
  clockUs = 0
  /** Milliseconds since `originMs`, for any time that may grow old. For 24 days, V8 needs no extra memory for them. */
  clockMs = 0
  originMs = 0
  /** 1 if `nowMs` was rounded down, otherwise 0. Added to deadlines so that none fires early (RFC 6298 §2.4). */
  roundUpMs = 0
  /** Steps of 4 microseconds, for `SequenceKeys.isn`: int32 that wraps after 4.77 hours (`nowUs` wraps too soon). */
  isnClock = 0
  /** Pool of flight records. */
  freeFlight: Flight | null = null
  freeFlights = 0
  /** Number of flight records that connections hold. */
  flights = 0
  /** Connections whose output waits for the link, linked by `dirtyNext`. */
  blockedFirst: Tcb | null = null
  blockedLast: Tcb | null = null
  /** The current flush has more connections to visit. */
  flushing = false
  /** Resets still allowed for stray segments in the second that began at `resetsAt` (`settings.resetsPerSecond`). */
  resetsLeft = 0
  resetsAt = 0
  /** Bytes of blocks queued on connections, counted against `settings.memoryBytes`. */
  memoryUsed = 0
  /**
   * For simulated hosts. As on Linux, unread data resets a closed connection without waiting for its output, and
   * `synRetries` alone ends an attempt to connect.
   */
  mimicsLinux = false
  /** For simulated hosts, whose links have no ARP: true if the request for this neighbour would get no answer. */
  isNeighbourLost: ((address: string) => boolean) | null = null
  clientPorts: ClientPorts | null = null
  /** Null unless a kernel above the stack shares its ports. */
  kernelPorts: KernelPorts | null = null
  /** Number of connections that no program holds any more. */
  orphans = 0
  /** Connections scheduled for the next flush, in order. */
  dirtyFirst: Tcb | null = null
  dirtyLast: Tcb | null = null
  /** Id for the next listener. Half-open connections refer to their listener by id. */
  nextListenerId = 1
  /** Whether to send super-segments. Cleared once the device refuses one. */
  offload = true

  /** @param secret - {@link SECRET_WORDS} int32 from a CSPRNG */
  constructor(
    { arena, drops }: { readonly arena: Arena; readonly drops: UnintendedDrops },
    random: Random,
    host: TcpHost,
    secret: Int32Array,
    settings: Partial<TcpSettings> = {},
  ) {
    this.counters = drops.counters(TCP_COUNTERS, 'tcp')
    this.shortages = drops.counters(TCP_SHORTAGES, 'tcp')
    this.arena = arena
    this.random = random
    this.host = host
    this.settings = { ...TCP_SETTINGS, ...settings }
    this.resetsLeft = this.settings.resetsPerSecond
    this.keys = new SequenceKeys(secret)
    const seed = random.int32()
    this.connections = new ConnectionTable(seed)
    this.listeners = new ListenerTable(seed)
    this.halfOpen = new HalfOpenTable(this.settings.synBacklog, seed)
    this.timeWait = new TimeWaitTable(this.settings.timeWaitMax, seed)
    this.wheel = new TimerWheel<Tcb>()
  }

  /** @param us - microseconds on the driver's monotonic clock */
  setNow(us: number): void {
    // All segments of a batch have the same time.
    if (us === this.exactUs) return
    this.exactUs = us
    this.nowUs = us | 0
    this.clockUs = Math.trunc(us)
    const ms = Math.trunc(us / 1_000)
    this.clockMs = ms - this.originMs
    this.nowMs = ms | 0
    // The remainder of a fraction would be a slow call.
    this.roundUpMs = ms * 1_000 === us ? 0 : 1
    this.isnClock = (us / 4) | 0
  }

  /** Schedules a connection for the next flush, because it has data or an ACK to send. */
  schedule(tcb: Tcb): void {
    if ((tcb.flags & F_DIRTY) !== 0) return
    tcb.flags |= F_DIRTY
    tcb.dirtyNext = null
    if (this.dirtyLast === null) {
      this.dirtyFirst = tcb
      this.host.wantsFlush()
    } else this.dirtyLast.dirtyNext = tcb
    this.dirtyLast = tcb
  }
}
