/**
 * Finds the nodes that get calls just before they are upgraded. Their totals cannot tell: those calls may be weeks old.
 */
import { isVital } from './batches.ts'
import type { PackageUser } from './upgrade.ts'

/** After so many calls, chance explains a silence this many times as long as they took in 1 of 15,000 cases. */
const BUSY_CALLS = 6
const SILENCE_FACTOR = 4

export class BusyNodes {
  /** For each busy node, the time without a call that shows that its calls have stopped, in ms. */
  readonly silenceMs = new Map<string, number>()
  private readonly first = new Map<string, PackageUser>()

  /** Takes a new report. @returns true if later reports may still show that the node is busy */
  listen(node: PackageUser): boolean {
    const { name, health, reportedAtMs } = node
    // The callers of a store or centre move to another one when it restarts, and stay there.
    if (this.silenceMs.has(name) || health.calls < BUSY_CALLS || isVital(node)) return false
    const first = this.first.get(name) ?? node
    this.first.set(name, first)
    if (health.calls - first.health.calls < BUSY_CALLS) return true
    this.silenceMs.set(name, SILENCE_FACTOR * (reportedAtMs - first.reportedAtMs))
    return false
  }
}
