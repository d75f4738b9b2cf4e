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
  /**
   * The congestion window, in bytes. It must be above 0, and may be fractional so that small increases add up. TCP uses
   * at least one segment and at most 1 GiB.
   */
  cwnd: number
  /**
   * The window at which slow start ends. It starts at 0x7fffffff, and is at least two segments. To leave slow start,
   * set it to `cwnd`.
   */
  ssthresh: number
  /**
   * The sending rate in payload bytes per second, at least 100. With the initial value 0, the TCP setting `pacing`
   * decides. Each burst holds 1 ms of data at this rate, but at least two segments and at most 64 KiB. If the pacing
   * timer is up to 3 ms late, the connection catches up.
   */
  pacingRate: number
  /** A window to remember. It outlives a lazy control's state; TCP clears it at a timeout and restores it at an undo. */
  wMax: number
  /** Monotonic time, which does not wrap. In a simulation, this is virtual time. */
  readonly nowUs: number
  /** Payload of a full segment. */
  readonly mss: number
  /** The smoothed round-trip time (RTT), or 0 if it is unknown. */
  readonly srttUs: number
  /** The lowest RTT of about the last five minutes, or 0 if it is unknown. */
  readonly minRttUs: number
  /** Bytes that were sent, and are neither delivered nor lost. */
  readonly inFlight: number
  /** Bytes delivered since `init`. This stays 0 unless the control has `ack` or `lost`. */
  readonly delivered: number
  /** Bytes lost since `init`. This stays 0 unless the control has `ack` or `lost`. */
  readonly lost: number
  /** TCP is repairing a loss, in fast recovery or after a timeout. */
  readonly inRecovery: boolean
  /** The window has limited the sender within the last round trip. */
  readonly isCwndLimited: boolean
  /** The peer sends SACKs. */
  readonly hasSack: boolean
  /** Marks the data sent from now on as `isAppLimited`, until the data now in flight is delivered. */
  markAppLimited(): void
  /** A number from 0 to below 1. In a simulation it follows the seed. */
  random(): number
}

/** A lost packet. Here a packet is one segment, or several segments that were sent together. @sealed */
export interface LossSample {
  /** The size of the packet. In an `AckSample`, all bytes that this ACK revealed as lost. */
  readonly newlyLost: number
  /** In flight when the packet was sent, itself included. */
  readonly txInFlight: number
  /** Lost since the packet was sent. */
  readonly lost: number
  /** The flow's `delivered` when the packet was sent. */
  readonly priorDelivered: number
  /** The packet was sent while the program did not fill the path. The measured rate may then be too low. */
  readonly isAppLimited: boolean
}

/** The measurements of one ACK. "The packet" is the most recently sent of those that it acknowledges. @sealed */
export interface AckSample extends LossSample {
  /** Bytes that this ACK acknowledged or SACKed. During recovery without SACK, this is an estimate. */
  readonly newlyAcked: number
  /** `newlyAcked` if the ACK echoes an ECN mark, else 0. */
  readonly newlyMarked: number
  /** `delivered` over `intervalUs`, in bytes per second; 0 if the ACK gives no reliable rate. */
  readonly deliveryRate: number
  /** Delivered since the packet was sent. */
  readonly delivered: number
  /** The time that the delivery of `delivered` took. */
  readonly intervalUs: number
  /** Round trip of the newest delivered data that was sent only once; -1 if there is none. */
  readonly rttUs: number
  /**
   * The one-way delay to the peer, relative to the first sample, as LEDBAT needs it. TCP assumes that the peer's
   * timestamps count milliseconds. Without timestamps, the value is 0.
   */
  readonly oneWayUs: number
  /** The first ACK of a new round trip. */
  readonly isRoundStart: boolean
}

/**
 * A change in a connection's state that TCP reports to its congestion control.
 * - `recovery`: fast recovery begins.
 * - `timeout`: the retransmission timer expires.
 * - `recovered`: the losses of a fast recovery or a timeout are repaired.
 * - `undo`: the last recovery or timeout was spurious. It can come before or after `recovered`.
 * - `ecn`: the peer echoes an ECN mark. It occurs at most once per round trip, and not during recovery.
 * - `tail-loss`: a tail loss probe has repaired a loss without a recovery.
 * - `restart`: the program writes again after all its data was acknowledged. A `lazy` control does not get it.
 * - `idle`: sending resumes after a pause longer than the retransmission timeout.
 */
export type CongestionEvent =
  'recovery' | 'timeout' | 'recovered' | 'undo' | 'ecn' | 'tail-loss' | 'restart' | 'idle'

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
  /** Up to 32 lower-case letters, digits and dashes, starting with a letter. */
  readonly name: string
  /**
   * The options with their defaults: numbers, booleans and strings. A setting changes them as `name:key=value`, and a
   * value must have the type of its default. For ranges, choices and lists, use `defineOptions`. After a reload, new
   * connections get the new defaults.
   */
  readonly options?: Options
  /** TCP never changes the window: no slow start, no reduction in recovery, at a timeout or after a pause. */
  readonly ownsWindow?: boolean
  /**
   * Saves memory. TCP delays `init` until the first `grow` or `ssthresh`, and discards the state after 500 ms of idle
   * time. A control without state receives no events. A lazy control cannot have `ack` or `lost`.
   */
  readonly lazy?: boolean
  /** As a receiver, echoes ECN marks for exactly the marked segments (RFC 8257 §3.2). */
  readonly exactEcn?: boolean
  /**
   * Connections request ECN, and one that sends without it is reported in the verdict. Default: true with `exactEcn` or
   * `ect1`. If a SYN is lost, TCP repeats the request three times before it tries without ECN.
   */
  readonly needsEcn?: boolean
  /** Sends data as ECT(1), which identifies L4S (RFC 9331), in place of ECT(0). */
  readonly ect1?: boolean
  /**
   * Throw an error here to refuse the options. Called when a setting names the control, and again before `init`. An
   * attached program cannot run this function, so its connection or listener ends with the node's error. If a reloaded
   * control refuses options that are in use, those connections fall back to CUBIC.
   */
  checkOptions?(options: Readonly<Options>): void
  /** Returns `flow.state`. Called before the connection first sends with this control. */
  init?(flow: FlowWithOptions<unknown, Options>): State
  /** Increases `flow.cwnd`. Called after slow start, while the window is the bottleneck and is not being reduced. */
  grow?(flow: FlowWithOptions<State, Options>, ackedBytes: number): void
  /**
   * Returns the size to which the window should shrink. Called once per recovery, per timeout, or per round trip with
   * ECN marks. `flightBytes` is the part of the window that was in use.
   */
  ssthresh?(flow: FlowWithOptions<State, Options>, flightBytes: number, cause: CongestionCause): number
  /** Called last for each ACK that delivers data, also in recovery. */
  ack?(flow: FlowWithOptions<State, Options>, sample: AckSample): void
  /** Called for each packet that TCP marks as lost. */
  lost?(flow: FlowWithOptions<State, Options>, sample: LossSample): void
  /**
   * Called for each {@link CongestionEvent}. `ssthresh` is called before `ecn`, `recovery`, `timeout` and `tail-loss`,
   * but not again for a loss while TCP is already reducing the window for an ECN mark.
   */
  event?(flow: FlowWithOptions<State, Options>, event: CongestionEvent): void
}
