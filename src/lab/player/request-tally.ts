/** Counts the requests of one event and their answers, and knows how long to wait for the last ones. Pure. */

import { LATE_MS_MAX } from '../../node/network/late-replies.ts'
import { AnswerTimes } from './round-trips.ts'

/** Shortest wait for the last requests, in ms, since a queue may hold them although it held none before. */
const TIMEOUT_MS = 5_000
/** Most requests without an answer that are remembered. */
const OPEN_MAX = 65_536

export class RequestTally {
  /** The times of all answers, including late ones. */
  readonly times = new AnswerTimes()
  readonly timeoutMs: number
  late = 0
  /** When each request without an answer was sent, in the order of their numbers. */
  private readonly open = new Map<number, number>()
  private newestAnswered = 0
  private slowestMs = 0

  constructor(timeoutMs: number) {
    this.timeoutMs = timeoutMs
  }

  /** @param number - counts up from 1 */
  recordRequest(number: number, nowMs: number): void {
    this.open.set(number, nowMs)
    this.open.delete(number - OPEN_MAX)
  }

  recordReply(number: number, ms: number, isLate = ms > this.timeoutMs): void {
    this.open.delete(number)
    this.newestAnswered = Math.max(this.newestAnswered, number)
    this.slowestMs = Math.max(this.slowestMs, ms)
    this.times.add(ms)
    if (isLate) this.late++
  }

  /** For a request that can get no answer any more: it was not sent, or an error came back. */
  recordFailure(number: number): void {
    this.open.delete(number)
  }

  /** The time until which an answer may still come, in ms. As ping(8), it allows twice the longest round trip. */
  get waitsUntilMs(): number {
    let untilMs = Number.NEGATIVE_INFINITY
    for (const [number, sentMs] of this.open) {
      // A request that a later one has overtaken is most likely lost.
      const leastMs = number > this.newestAnswered ? TIMEOUT_MS : 0
      const waitMs = Math.min(LATE_MS_MAX, Math.max(leastMs, this.timeoutMs, 2 * this.slowestMs))
      untilMs = Math.max(untilMs, sentMs + waitMs)
    }
    return untilMs
  }
}
