/** The interface of a congestion control (docs/reference/congestion.md). Amounts are in bytes, times in µs. */

/**
 * A control's view of one connection. TCP fills it in before each call, and checks and applies it afterwards.
 * @sealed
 */
export interface CongestionFlow<State = unknown> {
  /** The result of `init`. */
  state: State
  /** The control's options, with the values that this connection's setting gives. TCP always sets them. */
  readonly options?: object
  /** Congestion window. */
  cwnd: number
  /** Slow start threshold; 0x7fffffff until it is first set. */
  ssthresh: number
  /** Payload bytes per second, at least 100. 0 leaves pacing to the stack's setting. */
  pacingRate: number
  /** A window to remember. It outlives a lazy control's state; TCP clears it at a timeout and restores it at an undo. */
  wMax: number
  /** Monotonic time, which does not wrap. */
  readonly nowUs: number
  /** Payload of a full segment. */
  readonly mss: number
  /** Smoothed round trip, and the least of the last five minutes; 0 if unknown. */
  readonly srttUs: number
  readonly minRttUs: number
  /** Sent, and neither delivered nor lost. */
  readonly inFlight: number
  /** Totals since `init`. Counted only for a control that has `ack` or `lost`. */
  readonly delivered: number
  readonly lost: number
  /** TCP is repairing a loss, in fast recovery or after a timeout. */
  readonly inRecovery: boolean
  /** The window has limited the sender within the last round trip. */
  readonly isCwndLimited: boolean
  readonly hasSack: boolean
  /** Marks samples as limited by the program, until what is in flight now is delivered. */
  markAppLimited(): void
  /** A number from 0 to below 1. In a simulation it follows the seed. */
  random(): number
}

/** A piece of data that was lost. @sealed */
export interface LossSample {
  readonly newlyLost: number
  /** In flight when the piece was sent, itself included. */
  readonly txInFlight: number
  /** Lost since the piece was sent. */
  readonly lost: number
  /** The flow's `delivered` when the piece was sent. */
  readonly priorDelivered: number
  /** The piece was sent while the program did not fill the path. */
  readonly isAppLimited: boolean
}

/** The measurements of one ACK. "The piece" is the last sent of those that it delivers. @sealed */
export interface AckSample extends LossSample {
  /** Acknowledged or SACKed by this ACK. */
  readonly newlyAcked: number
  /** `newlyAcked` if the ACK echoes an ECN mark, else 0. */
  readonly newlyMarked: number
  /** `delivered` over `intervalUs`, in bytes per second; 0 if the ACK gives no reliable rate. */
  readonly deliveryRate: number
  /** Delivered since the piece was sent. */
  readonly delivered: number
  readonly intervalUs: number
  /** Round trip of the newest delivered data that was sent only once; -1 if there is none. */
  readonly rttUs: number
  /** Delay towards the peer, less that of the first sample, in steps of 1 ms. Always 0 without timestamps. */
  readonly oneWayUs: number
  /** The first ACK of a new round trip. */
  readonly isRoundStart: boolean
}

/** A change in a connection's state that TCP reports to its congestion control. */
export type CongestionEvent =
  /** Fast recovery begins. */
  | 'recovery'
  /** The retransmission timer ran out. */
  | 'timeout'
  /** Fast recovery, or the repair after a timeout, has ended. */
  | 'recovered'
  /** The last recovery or timeout was needless. */
  | 'undo'
  /** The peer echoed an ECN mark. At most once in a round trip. */
  | 'ecn'
  /** A tail loss probe repaired a loss, without recovery. */
  | 'tail-loss'
  /** The program writes again after all its data was acknowledged. */
  | 'restart'
  /** Sending resumes after a pause longer than the retransmission timeout. */
  | 'idle'

/** The reason for a reduction: an echoed ECN mark, a loss that ACKs revealed, or the retransmission timer. */
export type CongestionCause = 'ecn' | 'loss' | 'timeout'

/**
 * The flow of a control with these options. For a control without any, a flow that a test has made needs none.
 * @sealed
 */
export type FlowWithOptions<State, Options> = CongestionFlow<State> &
  (object extends Options ? unknown : { readonly options: Readonly<Options> })

/** A control has `grow` and `ssthresh` and keeps TCP's slow start and recovery, or has `ownsWindow` and `ack`. */
export interface CongestionControl<State = unknown, Options = object> {
  readonly name: string
  /** The options with their defaults: numbers, booleans and strings. A setting changes them as `name:key=value`. */
  readonly options?: Options
  /** TCP never changes the window: no slow start, no reduction in recovery, at a timeout or after a pause. */
  readonly ownsWindow?: boolean
  /** `init` waits for the first `grow` or `ssthresh`, and an idle connection drops the state. */
  readonly lazy?: boolean
  /** As a receiver, echoes ECN marks for exactly the marked segments (RFC 8257 §3.2). */
  readonly exactEcn?: boolean
  /**
   * Connections request ECN, and one that sends without it is reported in the verdict. Default: true with `exactEcn` or
   * `ect1`.
   */
  readonly needsEcn?: boolean
  /** Sends data as ECT(1), which identifies L4S (RFC 9331), in place of ECT(0). */
  readonly ect1?: boolean
  /** Called when a setting names the control, before any connection uses it. Throw an error to refuse the options. */
  checkOptions?(options: Readonly<Options>): void
  /** Makes the state of one connection, before it first sends with this control. */
  init?(flow: FlowWithOptions<unknown, Options>): State
  /** Grows the window after slow start, outside fast recovery, while it limits the sender. */
  grow?(flow: FlowWithOptions<State, Options>, ackedBytes: number): void
  /** Returns the window to shrink to, after a loss or an ECN mark. */
  ssthresh?(flow: FlowWithOptions<State, Options>, flightBytes: number, cause: CongestionCause): number
  /** Called last for each ACK that delivers data, also in recovery. */
  ack?(flow: FlowWithOptions<State, Options>, sample: AckSample): void
  /** Called for each piece that TCP marks as lost. */
  lost?(flow: FlowWithOptions<State, Options>, sample: LossSample): void
  event?(flow: FlowWithOptions<State, Options>, event: CongestionEvent): void
}
