/** Counts the changes that faults from outside a play make while it runs, such as those of `lab fault`. */

import { readSummary } from '../state/journal.ts'

/** Finds them in the journal of a lab in namespaces: the play's own entries are those written during its events. */
export class OtherFaults {
  private readonly journal: string
  /** The journal's faults before the play, and the play's own. */
  private excludedCount: number

  constructor(journal: string) {
    this.journal = journal
    this.excludedCount = this.total()
  }

  /** Applies a fault of the play itself. */
  async exclude(apply: () => Promise<void>): Promise<void> {
    const before = this.total()
    try {
      await apply()
    } finally {
      this.excludedCount += Math.max(0, this.total() - before)
    }
  }

  count(): number {
    return Math.max(0, this.total() - this.excludedCount)
  }

  private total(): number {
    return readSummary(this.journal).faultCount
  }
}
