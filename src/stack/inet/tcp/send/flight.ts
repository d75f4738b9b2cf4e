/**
 * State that a connection needs only while it has data to send or in flight: queue, scoreboard, recovery and congestion
 * state. Pooled; state that outlives an idle period (windows, round trip, W_max) is in the {@link Tcb}.
 */
import type {
  CongestionCause,
  CongestionControl,
  CongestionEvent,
} from '../../../transport/congestion/control.ts'
import type { RateSampler } from '../congestion/rate.ts'
import type { AckResult } from '../recover/ack-result.ts'
import { ResentRanges } from '../recover/resent.ts'
import { Scoreboard } from '../recover/scoreboard.ts'
import { SendQueue } from './send-queue.ts'

/** The sender's congestion states; the names are Linux's. */
export const CA_OPEN = 0
/** SACKs or duplicate ACKs have arrived, but nothing is marked lost. */
export const CA_DISORDER = 1
/** The window shrinks after an ECN echo or a loss that a probe repaired. */
export const CA_CWR = 2
export const CA_RECOVERY = 3
/** After a retransmission timeout. */
export const CA_LOSS = 4

/** Nothing was retransmitted since the window was reduced. */
export const RESENT_NONE = 0
/** Some retransmissions have no D-SACK yet. */
export const RESENT_PENDING = 1
/** D-SACKs have reported all retransmissions. */
export const RESENT_NEEDLESS = 2
/** D-SACKs can prove nothing: a range was resent twice (RFC 3708 §3, A.3), or has left the table. */
export const RESENT_UNKNOWN = 3

export type CongestionHook = 'init' | 'grow' | 'ssthresh' | 'ack' | 'lost' | 'event'

/** A connection's congestion control, as TCP calls it (`congestion/controller.ts`). Any call may replace it. */
export interface FlightController {
  readonly control: CongestionControl
  readonly rate: RateSampler | null
  /** The control's pacing rate, and when the next piece may leave at that rate, on `Tcp.clockUs`. */
  readonly pacingRate: number
  dueUs: number
  /** The sender last stopped for the pacing rate, and not for the window or the program. */
  isPacingLimited: boolean
  /** Calls the control, and applies what it set. @returns false if it failed */
  call(hook: CongestionHook, argument: number, cause?: CongestionCause): boolean
  notify(event: CongestionEvent): void
  onAck(result: AckResult): void
  lost(slot: number): void
  /** Called before the program's data is queued. */
  onWrite(flight: Flight): void
}

export class Flight {
  /** Next in the pool. */
  next: Flight | null = null
  readonly queue = new SendQueue()
  readonly board = new Scoreboard()

  caState = CA_OPEN
  /** `sndNxt` when the loss was detected. Recovery ends when it is acknowledged ("recover" in RFC 6582). */
  recoveryPoint = 0
  /** Duplicate ACKs without SACK. Each stands for a segment that left the network (RFC 5681 §3.2, RFC 6582). */
  duplicateAcks = 0
  /** Expiries of the retransmission timer since the last progress. */
  timeouts = 0
  /** Segments sent again since this flight began. */
  retransmits = 0

  // ---- proportional rate reduction (RFC 9937)
  prrDelivered = 0
  prrOut = 0
  recoverBytes = 0

  // ---- undo (RFC 3708, 4015, 5682)
  /** `sndUna` when the window was reduced. */
  undoMarker = 0
  mayUndo = false
  readonly resent = new ResentRanges()
  /** The state of the retransmissions since `undoMarker`: a `RESENT_*` value. */
  undoResent = RESENT_NONE
  /** Reductions left for which the path counts as one that duplicates packets. */
  duplicatePersist = 0
  undoCwnd = 0
  undoSsthresh = 0
  undoWMax = 0
  /** Our timestamp of the first retransmission since the window was reduced; valid with `hasRetransmitStamp`. */
  retransmitStamp = 0
  hasRetransmitStamp = false
  /** RFC 5682: the timeout may have been spurious. */
  frto = false
  /** RFC 5682 §3.1 step 2b: the next output sends new data before any retransmission. */
  newDataFirst = false

  // ---- RACK (RFC 8985)
  rackXmitUs = 0
  rackEnd = 0
  rackRttUs = 0
  /** `rackXmitUs` is valid. */
  rackKnown = false
  /** Highest sequence number delivered so far (§6.2 step 4). */
  fack = 0
  reorderMultiplier = 1
  /** Recoveries left until the reordering multiplier is reset. */
  reorderPersist = 0
  /** Recoveries since the path last reordered. */
  orderlyRecoveries = 0
  /** End of the round trip in which a D-SACK widened the reordering window. */
  dsackRoundEnd = 0
  dsackRound = false

  // ---- tail loss probe (RFC 8985 §7)
  /** True if T_LOSS is RACK's reordering timer, false if it is the probe timer. */
  reorderTimer = false
  isProbeInFlight = false
  probeEnd = 0
  probeRetransmits = false

  // ---- what limits the sender (RFC 7661)
  cwndLimited = false
  /** Peak bytes in flight during the window that ends at `usageEnd`. */
  maxFlight = 0
  usageEnd = 0
  /** End of the last segment shorter than the MSS (Minshall's rule). */
  smallEnd = 0
  hasSmall = false

  /** One past our urgent data, while the connection has `F_URGENT_OUT`. */
  sndUp = 0
  /** Least RTT in µs since a loss that put `Tcb.minRtt` in doubt; 0 without such a loss. */
  rttSinceLossUs = 0
  /** The byte in flight is a zero-window probe (RFC 9293 §3.8.6.1). */
  probing = false
  /** When the wait on a zero or tiny window began. Valid only with `F_ZERO_WINDOW`. */
  heldSinceMs = 0
  /** The window has opened, so output must resend the probe byte first. */
  sendFirst = false

  // ---- congestion control
  /** Null until a lazy control is needed. */
  controller: FlightController | null = null
  /** Only the control changes the window. */
  ownsWindow = false
  /** The control needs ECN, and a lack of it is still to be reported. */
  needsEcn = false
  ect1 = false
  /** Sequence number that ends the current HyStart++ round (RFC 9406). */
  roundEnd = 0
  roundMinUs = 0
  lastRoundMinUs = 0
  roundSamples = 0
  /** Rounds of conservative slow start so far; 0: ordinary slow start. */
  cssRounds = 0
  cssBaselineUs = 0

  // ---- pacing, path MTU
  /** Earliest send time of the next segment, on `Tcp.clockUs`. */
  paceAtUs = 0
  paceAtMs = 0
  /** A short segment is corked until `corkAtMs`. */
  isCorkHeld = false
  corkAtMs = 0
  /** Sequence range and packet size of the path MTU probe in flight. */
  mtuProbeSeq = 0
  mtuProbeEnd = 0
  mtuProbeSize = 0
  /** Packet size known to be too large for the path. 0 if there is none. */
  mtuCeiling = 0
  mtuProbeAtMs = 0

  /**
   * Resets the record for a connection with nothing in flight. @param seq - sequence number of the next byte to be
   * queued
   */
  begin(seq: number): void {
    this.queue.begin(seq)
    this.caState = CA_OPEN
    this.recoveryPoint = seq
    this.duplicateAcks = 0
    this.timeouts = 0
    this.retransmits = 0
    this.mayUndo = false
    this.resent.clear()
    this.undoResent = RESENT_NONE
    this.duplicatePersist = 0
    this.hasRetransmitStamp = false
    this.frto = false
    this.newDataFirst = false
    this.rackKnown = false
    this.rackRttUs = 0
    this.fack = seq
    this.reorderMultiplier = 1
    this.reorderPersist = 0
    this.orderlyRecoveries = 0
    this.dsackRound = false
    this.reorderTimer = false
    this.isProbeInFlight = false
    this.cwndLimited = false
    this.maxFlight = 0
    this.usageEnd = seq
    this.hasSmall = false
    this.rttSinceLossUs = 0
    this.probing = false
    this.sendFirst = false
    this.ownsWindow = false
    this.needsEcn = false
    this.ect1 = false
    this.roundEnd = seq
    this.roundMinUs = 0
    this.lastRoundMinUs = 0
    this.roundSamples = 0
    this.cssRounds = 0
    this.paceAtUs = 0
    this.isCorkHeld = false
    this.mtuProbeSize = 0
    this.mtuCeiling = 0
    this.mtuProbeAtMs = 0
  }
}
