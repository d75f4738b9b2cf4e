/**
 * One end of a TCP connection at one moment, of a stack or of Linux. Sizes are in bytes. Totals only grow, and only
 * their differences are exact: a stack keeps none for a connection that is not sampled.
 * In its first sample, `received` is 0, `sent` and `acked` are the true totals modulo 4 GiB, and `retransmits` counts
 * from the last time that the connection was idle.
 */
export interface TcpSample {
  /** Address and port, as in `10.0.0.1:80` or `[fd00::1]:80`. */
  readonly local: string
  readonly remote: string
  readonly owner: 'stack' | 'kernel'
  /** The name in RFC 9293, such as `ESTABLISHED`. The last sample has `CLOSED`. */
  readonly state: string
  /** Name of the congestion control. */
  readonly congestion: string
  readonly isSlowStart: boolean
  /** Bytes per second, if a stack paces the connection. */
  readonly pacingRate?: number
  readonly mss: number
  readonly cwnd: number
  /** 0 until it is first set. */
  readonly ssthresh: number
  /** The window that the peer offers, and the one that this end offers. */
  readonly peerWindow: number
  readonly ownWindow: number
  /** Smoothed and least round trip; 0 if unknown. */
  readonly rttUs: number
  readonly minRttUs: number
  /** Totals without retransmissions. `sent` and `acked` are relative sequence numbers. */
  readonly sent: number
  readonly acked: number
  readonly received: number
  /** Time since this end last sent data, in steps of at least 1 ms. */
  readonly sinceSentUs?: number
  /** Total of the segments that were sent again. */
  readonly retransmits: number
  /** Timeouts in a row, of retransmissions or of window probes. */
  readonly backoff: number
  /** Bytes above `acked` that the peer has SACKed. */
  readonly sacked: number
  /** The first SACKed ranges, on the scale of `acked`. Linux does not report them. */
  readonly sacks?: readonly (readonly [from: number, to: number])[]
  /** Bytes that the program has written and TCP has not sent, and received bytes that it has not read. */
  readonly unsent: number
  readonly unread: number
  /** True if the send buffer is too full to wake a writer. */
  readonly isBufferFull: boolean
}

/** Most ranges in `sacks`. */
export const SACKS_MAX = 4

export interface TcpSamples {
  readonly samples: readonly TcpSample[]
  /** True if there are more connections than these. */
  readonly isPartial: boolean
}
