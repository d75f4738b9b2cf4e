/** Replies to echo requests that come after their timeout. */

/** A reply that takes longer than this counts as lost, in ms. */
export const LATE_MS_MAX = 60_000

/** A reply to an echo request whose timeout had passed. */
export interface LateReply {
  readonly sequence: number
  /** The round-trip time. */
  readonly milliseconds: number
}
