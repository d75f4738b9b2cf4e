import type { CongestionName } from './congestion/controls.ts'
import type { StateName } from './states.ts'

/** States of congestion control, with Linux's names and numbers. */
export const CA_NAMES = ['open', 'disorder', 'cwr', 'recovery', 'loss'] as const
export type CaState = (typeof CA_NAMES)[number]

/**
 * A snapshot of a connection, in the manner of Linux's TCP_INFO. Field names distinguish bytes from segments, and give
 * the unit of times.
 */
export interface TcpInfo {
  readonly state: StateName
  readonly caState: CaState
  readonly congestion: CongestionName
  readonly timestamps: boolean
  readonly sack: boolean
  readonly ecn: boolean
  readonly sndScale: number
  readonly rcvScale: number
  /** The program sends less than the path would take. */
  readonly appLimited: boolean
  /** Retransmission timeout including the current backoff, in ms. */
  readonly rtoMs: number
  readonly srttUs: number
  readonly rttvarUs: number
  readonly minRttUs: number
  readonly backoff: number
  /** Keep-alive or window probes that were not answered. */
  readonly probes: number
  /** Segments retransmitted since the connection was last idle. */
  readonly retransmits: number
  readonly sndMss: number
  readonly rcvMss: number
  readonly pathMtu: number
  readonly cwndBytes: number
  /** Congestion window in segments of `sndMss`, as in Linux. */
  readonly cwnd: number
  /** Slow start threshold; 0x7fffffff until it is first set. */
  readonly ssthreshBytes: number
  readonly ssthresh: number
  /**
   * Segments in flight; and of those, the number SACKed, considered lost, and retransmitted but not yet acknowledged.
   */
  readonly unacked: number
  readonly sacked: number
  readonly lost: number
  readonly retrans: number
  readonly unackedBytes: number
  readonly notSentBytes: number
  /** Reordering estimate, in segments; 3 if no reordering was seen yet. */
  readonly reordering: number
  /** Pacing rate in bytes per second; 0 if not paced. */
  readonly pacingRate: number
  readonly sndWnd: number
  readonly rcvWnd: number
  readonly sndBuf: number
  readonly rcvBuf: number
  readonly lastDataSentMs: number
  readonly lastReceivedMs: number
}
