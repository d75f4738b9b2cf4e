/**
 * Limits how often a node passes a service on because of a health problem. A service that is unhealthy wherever it runs
 * would otherwise move every few seconds, for ever.
 */
import { after, type Instant, milliseconds } from '../../../../stack/base/time.ts'

/** Shortest time between two moves away from one node, in ms. */
const HOLD_DOWN_MS = 10_000
/** That time doubles with each move for a problem of the service itself, up to this, in ms. */
const HOLD_DOWN_MAX_MS = 600_000
/** Time for which an instance must be healthy before the earlier moves are forgotten, in ms. */
const HEALTHY_MS = 60_000

/** Whether the node has a problem, or the instance reports one. */
export type ProblemSource = 'node' | 'instance'

export class FailoverLimit {
  private lastAt: Instant | null = null
  /** Moves in a row for which the instance was the reason. */
  private moves = 0
  private healthySince: Instant | null = null

  /** Records a health check. @param isHealthy - whether an instance runs here and has passed it */
  recordCheck(isHealthy: boolean, now: Instant): void {
    this.healthySince = isHealthy ? (this.healthySince ?? now) : null
    if (this.healthySince !== null && now >= after(this.healthySince, milliseconds(HEALTHY_MS)))
      this.moves = 0
  }

  /** Returns whether the service may leave now, and if so counts the move. */
  admit(source: ProblemSource, now: Instant): boolean {
    const holdDownMs =
      source === 'node' ? HOLD_DOWN_MS : Math.min(HOLD_DOWN_MS * 2 ** this.moves, HOLD_DOWN_MAX_MS)
    if (this.lastAt !== null && now < after(this.lastAt, milliseconds(holdDownMs))) return false
    this.lastAt = now
    if (source === 'instance') this.moves++
    return true
  }
}
