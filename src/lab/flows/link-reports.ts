/** The results of a lab's links. */

import type { RoundTripFigures } from '../player/round-trips.ts'

/**
 * One direction of a link that has a rate or a trace, and that got packets in the measured period.
 *
 * Each member of a segment has its own report, with its share of a common rate. Only the link's own `impair` is
 * measured, and not one under `modules`. A packet that is still queued at the end does not count.
 */
export interface LinkReport {
  /** The link's name, as in `lab status`. Both directions have the same. */
  readonly name: string
  /** The node that sends in this direction. */
  readonly from: string
  /** The node at the other end; null on a segment. */
  readonly to: string | null
  /** Length of the measured period. */
  readonly seconds: number
  /** Packets that the link has sent. A GSO packet counts as its segments, here and below. */
  readonly packets: number
  /** The rate at which it sent, with all headers that count against its rate. */
  readonly bitsPerSecond: number
  /** The bits that it sent, of those that it could have sent. */
  readonly usePercent: number
  /** The use by all members together. It is present if several members of a segment have sent at its common rate. */
  readonly segmentUsePercent?: number
  /** Packets that its queue dropped. */
  readonly drops: number
  /** Packets that were lost before they reached the queue, by `loss` or a cut. */
  readonly losses: number
  /** Packets that its queue marked with ECN. */
  readonly marks: number
  /**
   * The times that the sent packets waited before their transmission began.
   *
   * They include the wait for a trace's next opportunity and for the other members of a segment. The percentiles are
   * within 0.2 %, and the other figures are exact.
   */
  readonly queueDelay: RoundTripFigures
}
