/**
 * The transmission control block: the state of an idle TCP connection (RFC 9293 §3.3.1), in about 480 bytes. All
 * numbers but some times are int32, which V8 keeps in the object; sequence numbers wrap as int32 does. State that
 * only an active connection needs is in two pooled records: {@link Flight} while data is unacknowledged or waits to be
 * sent, {@link ReceiveState} while received data waits for the program or for a gap to close.
 */

import type { Mblk } from '../../streams/mblk/mblk.ts'
import type { ConnectionSettings } from '../../transport/settings.ts'
import { CLOSED } from '../../transport/states.ts'
import type { TcpReassembly } from './receive/reassembly.ts'
import type { Flight } from './send/flight.ts'

/** `flags` of a {@link Tcb}; all 31 bits are taken. The first four are also those of {@link Tcb.options}. */
export const F_TIMESTAMPS = 1 << 0
export const F_SACK = 1 << 1
export const F_WINDOW_SCALE = 1 << 2
export const F_ECN = 1 << 3
/** The program shut down its sending side. A FIN follows the queued data. */
export const F_FIN_QUEUED = 1 << 4
/** The FIN has been sent; its sequence number is `sndNxt - 1`. */
export const F_FIN_SENT = 1 << 5
/** The peer's FIN is in order: `rcvNxt` is past it. */
export const F_FIN_RECEIVED = 1 << 6
/** The user was notified that the peer's data ended. */
export const F_EOF_REPORTED = 1 << 7
/** An ACK must be sent at the next flush, as a pure ACK if necessary. */
export const F_ACK_NOW = 1 << 8
/** An ACK is pending and may be delayed until `delackAt`. */
export const F_ACK_DELAYED = 1 << 9
/** The connection is scheduled for the next flush. */
export const F_DIRTY = 1 << 10
/** RFC 3168 §6.1.3: set ECE on every segment until the peer sends CWR. */
export const F_ECE_OUT = 1 << 11
/** RFC 3168 §6.1.2: set CWR on the next new data. */
export const F_CWR_OUT = 1 << 12
/** The program has closed the connection, and TCP finishes it on its own. */
export const F_ORPHAN = 1 << 13
/** The connection came from a listener and has not been accepted yet. */
export const F_UNACCEPTED = 1 << 14
/** Our SYN was retransmitted, so its ACK gives no RTT sample (Karn). */
export const F_SYN_RETRANSMITTED = 1 << 15
/** Output waits for room on the link. */
export const F_LINK_BLOCKED = 1 << 16
/** Sending is blocked until the peer advertises a large enough window (silly window avoidance, RFC 9293 §3.8.6.2.1). */
export const F_WINDOW_LIMITED = 1 << 17
/** The last output was limited by the program, not by a window, so the congestion window must not grow (RFC 7661). */
export const F_APP_LIMITED = 1 << 18
/** The program closed with unread data. Send a reset once all written data is acknowledged (`close.ts`). */
export const F_RESET_LAST = 1 << 19
/** Urgent data is pending: the receive state's `rcvUp` (in) or the flight's `sndUp` (out) is valid (RFC 6093). */
export const F_URGENT_IN = 1 << 20
export const F_URGENT_OUT = 1 << 21
/** The user asked to be notified when there is room for more to send. */
export const F_WANTS_ROOM = 1 << 22
/** A write was pushed: PSH on the last segment of what is queued. */
export const F_PUSH = 1 << 23
/** The path was seen to reorder (RFC 8985 §6.2 step 4). */
export const F_REORDERING = 1 << 24
/** The connection is counted among the zero-window connections of its peer's address (`zero-window.ts`). */
export const F_ZERO_WINDOW = 1 << 25
/**
 * The path silently dropped packets that fit IP's path MTU, so larger sizes are probed one at a time (RFC 8899 §4.3).
 */
export const F_BLACK_HOLE = 1 << 26
/** Repeated retransmissions (`trouble.ts`) or an ICMP error were reported to the program since the peer's last ACK. */
export const F_TROUBLE_REPORTED = 1 << 27
export const F_ERROR_REPORTED = 1 << 28
/** Less than one window has been acknowledged so far, so `firstAck` is the lower bound for old ACKs. */
export const F_YOUNG = 1 << 29
/** The send buffer takes no more than the peer's window. */
export const F_WINDOW_BOUND = 1 << 30

/** Bits of `timers` in a {@link Tcb}, one for each deadline that is set. */
export const T_RETRANSMIT = 1 << 0
/** Tail loss probe or RACK's reordering timer, in place of the retransmission timer (RFC 8985 §7, §6.3). */
export const T_LOSS = 1 << 1
/** Zero-window probes, in place of the retransmission timer (RFC 9293 §3.8.6.1). */
export const T_PERSIST = 1 << 2
export const T_DELAYED_ACK = 1 << 3
/** The keep-alive timer. For an orphan in FIN-WAIT-2, the timeout of that state. */
export const T_KEEP = 1 << 4
export const T_PACE = 1 << 5
/** Nothing was in flight for a while: the flight record goes back to the pool. Shares `retransmitAt`. */
export const T_IDLE = 1 << 6
/** Deadline for sending corked data (`cork.ts`), stored in the flight's `corkAtMs`. */
export const T_CORK = 1 << 7

/** The low bits of {@link Tcb.options} lie in `flags`, and the others in the low bits of `shape`. */
const OPTION_FLAG_BITS = 4
const OPTIONS_IN_FLAGS = 0xf
const OPTIONS_IN_SHAPE = 0x7ff_ffff
/** Bit in `shape` that marks an IPv6 connection. */
const IPV6 = 1 << 27
const AWAITS_SAMPLE = 1 << 28

export class Tcb {
  // ---- addresses: four int32 words each, v4-mapped for IPv4
  local0 = 0
  local1 = 0
  local2 = 0
  local3 = 0
  remote0 = 0
  remote1 = 0
  remote2 = 0
  remote3 = 0
  /** `localPort << 16 | remotePort`, an int32. */
  ports = 0
  /** Next in the demultiplexer's bucket. */
  hashNext: Tcb | null = null

  state = CLOSED
  flags = 0
  /** `T_*` bits of the deadlines below that are set. */
  timers = 0
  settings: ConnectionSettings
  /** The module's endpoint; null for orphans. Until the connection is accepted, it is the listener. */
  user: ConnectionUser | null = null
  flight: Flight | null = null
  rcv: ReceiveState | null = null
  /** Next connection on the flush list. */
  dirtyNext: Tcb | null = null

  // ---- send sequence space
  sndUna = 0
  sndNxt = 0
  /** The peer's window in bytes, scaled. */
  sndWnd = 0
  sndWl1 = 0
  sndWl2 = 0
  /** Largest window the peer ever announced (RFC 9293 §3.8.6.2.1, RFC 5961 §5). */
  sndWndMax = 0
  /** The acknowledgment number that established the connection. Valid only with {@link F_YOUNG}. */
  firstAck = 0
  /** Payload bytes of a full segment, less per-segment options (timestamps): Eff.snd.MSS in RFC 9293 §3.7.1. */
  sndMss = 536
  /** {@link peerMss} in the high 16 bits, {@link pathMtu} in the low 16. */
  private sizes = 536 << 16
  /** Most of {@link options}, beginning with {@link scales}, and the bits {@link IPV6} and {@link awaitsSample}. */
  private shape = 0

  // ---- receive sequence space
  rcvNxt = 0
  /** One past the right edge of the advertised window. Never moves left (the receiver's side of MUST-34). */
  rcvAdv = 0
  /** `rcvNxt` in the last ACK sent (RFC 7323 §4.3). */
  lastAckSent = 0
  /** Receive buffer size in bytes. Grows with window auto-tuning. */
  rcvBuf = 0
  /** Estimate of the peer's segment size, for the delayed-ACK rule. */
  rcvMss = 536

  // ---- timestamps (RFC 7323)
  tsRecent = 0
  /** When `tsRecent` was set, in `Tcp.clockMs`. */
  tsRecentAt = 0
  /** Offset added to the millisecond clock in our timestamps. Random for each pair of addresses. */
  tsOffset = 0

  // ---- round trip (RFC 6298): microseconds; `srtt` 0 means that there is no sample
  srtt = 0
  rttvar = 0
  rtoMs = 1_000
  minRtt = 0
  /** Time at which `minRtt` was last measured, in `Tcp.clockMs`. */
  minRttAtMs = 0

  // ---- congestion control; the rest is in the flight record
  cwnd = 0
  ssthresh = 0x7fffffff
  /** CUBIC's W_max in bytes (RFC 9438), kept over idle times. */
  wMax = 0

  // ---- deadlines, in `Tcp.nowMs`; valid where `timers` has the bit
  retransmitAt = 0
  delackAt = 0
  keepAt = 0
  /** The connection's timer wheel entry, or 0. Managed by the wheel. */
  wheelEntry = 0
  /** Packs {@link backoff}, {@link probes} and {@link softError}, one byte each, lowest first. */
  private retryState = 0

  // ---- past events, in `Tcp.clockMs`
  /** When unacknowledged or window-blocked data last made progress. Used for R2 and the user timeout. */
  troubleAt = 0
  lastInAt = 0
  lastOutAt = 0

  /** Challenge ACKs of the current second (RFC 5961 §7): second in the upper bits, count in the lower eight. */
  challenge = 0
  /** Send buffer size in bytes. */
  sndBuf = 0

  constructor(settings: ConnectionSettings) {
    this.settings = settings
  }

  get localPort(): number {
    return this.ports >>> 16
  }

  get remotePort(): number {
    return this.ports & 0xffff
  }

  // Small or rarely used fields are packed together: a separate field costs eight bytes in each of 100,000 idle
  // connections.

  get family(): 4 | 6 {
    return (this.shape & IPV6) === 0 ? 4 : 6
  }

  set family(value: 4 | 6) {
    this.shape = value === 4 ? this.shape & ~IPV6 : this.shape | IPV6
  }

  /** A tail loss probe resent data, and neither an RTT sample nor a timeout has followed (RFC 8985 §7.3). */
  get awaitsSample(): boolean {
    return (this.shape & AWAITS_SAMPLE) !== 0
  }

  set awaitsSample(value: boolean) {
    this.shape = value ? this.shape | AWAITS_SAMPLE : this.shape & ~AWAITS_SAMPLE
  }

  /** The option set (`syn-options.ts`) that both ends agreed on. In SYN-SENT, the one that we offer. */
  get options(): number {
    return (this.flags & OPTIONS_IN_FLAGS) | ((this.shape & OPTIONS_IN_SHAPE) << OPTION_FLAG_BITS)
  }

  set options(value: number) {
    this.flags = (this.flags & ~OPTIONS_IN_FLAGS) | (value & OPTIONS_IN_FLAGS)
    this.shape = (this.shape & ~OPTIONS_IN_SHAPE) | (value >> OPTION_FLAG_BITS)
  }

  /** Window scale shifts: the peer's in the low byte, ours in the next. */
  get scales(): number {
    return this.shape & 0xffff
  }

  get sndScale(): number {
    return this.shape & 0xff
  }

  get rcvScale(): number {
    return (this.shape >> 8) & 0xff
  }

  /** The MSS that the peer announced, clamped. */
  get peerMss(): number {
    return this.sizes >>> 16
  }

  set peerMss(value: number) {
    this.sizes = (this.sizes & 0xffff) | (value << 16)
  }

  /** Path MTU in bytes, at most 65,535. */
  get pathMtu(): number {
    return this.sizes & 0xffff
  }

  set pathMtu(value: number) {
    this.sizes = (this.sizes & ~0xffff) | Math.min(value, 0xffff)
  }

  /** Consecutive expiries of the retransmission or persist timer. Saturates at 255. */
  get backoff(): number {
    return this.retryState & 0xff
  }

  set backoff(value: number) {
    this.retryState = (this.retryState & ~0xff) | Math.min(value, 0xff)
  }

  /** Unanswered keep-alive probes. Saturates at 255. */
  get probes(): number {
    return (this.retryState >> 8) & 0xff
  }

  set probes(value: number) {
    this.retryState = (this.retryState & ~0xff00) | (Math.min(value, 0xff) << 8)
  }

  /** A soft error (`transport/path-errors.ts`, below 256) to be reported if the connection fails. */
  get softError(): number {
    return (this.retryState >> 16) & 0xff
  }

  set softError(value: number) {
    this.retryState = (this.retryState & ~0xff0000) | (value << 16)
  }
}

/** The owner of a connection or listener. The core uses only its identity and this interface. */
export interface ConnectionUser {
  readonly tcb: Tcb | null
}

export class ReceiveState {
  tcb: Tcb | null = null
  /** Messages in order, linked by `next`. */
  first: Mblk | null = null
  last: Mblk | null = null
  /** Payload bytes of the in-order messages. */
  bytes = 0
  /** Memory of data passed up to the program's stream and not yet known to be read. */
  unreadMemory = 0
  reassembly: TcpReassembly | null = null
  /** Whether a FIN arrived out of order, and its sequence number. */
  hasFin = false
  finSeq = 0
  /** Number of ACKs still to be sent without delay. */
  quickAcks = 0
  /** The program replies to incoming data, so ACKs may wait for its replies. Cleared when a delayed ACK times out. */
  isPingPong = false
  /** When the last data came, in `Tcp.clockMs`. */
  lastDataAt = 0
  /** Size in bytes of the last segment received, or of each segment of a super-segment. */
  lastBytes = 0
  /** A duplicate to report (RFC 2883). */
  hasDuplicate = false
  duplicateLeft = 0
  duplicateRight = 0
  /** RFC 6093: one past the last byte of urgent data. */
  rcvUp = 0
  /** The last data segment was marked Congestion Experienced. */
  sawCe = false
  /** Start of the current auto-tuning interval, and how far the program had read then; see `auto-tune.ts`. */
  tuneAtUs = 0
  tuneSeq = 0
  tuning = false
  /** `rcvNxt` when the connection took this record. */
  firstSeq = 0
  /** Round trip in whole ms, and the least sample of the period since `periodAtMs`; -1 for none (`receive-rtt.ts`). */
  rttMs = -1
  periodRttMs = -1
  periodAtMs = 0
  /** The last timestamp of ours that data echoed. */
  lastEcho = 0
  /** For a peer that echoes no timestamps: a former right edge of the window, and when an ACK moved it. */
  hasEdge = false
  edge = 0
  edgeAtMs = 0
  /** Links in the list of records in use. `next` also links the free pool. */
  next: ReceiveState | null = null
  previous: ReceiveState | null = null
}
