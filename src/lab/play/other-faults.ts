/** Counts the changes that faults from outside a play make while it runs, such as those of `lab fault`. */

import { existsSync, readFileSync, statSync } from 'node:fs'
import { entriesIn, type JournalEntry } from '../state/journal.ts'

const FAULT_ENTRIES: readonly JournalEntry['kind'][] = ['fault', 'stopped', 'signalled', 'process']

/** Finds them in the journal of a lab in namespaces: the play's own entries are those written during its events. */
export class OtherFaults {
  private readonly journal: string
  /** The parts of the journal between the play's events, in bytes. The last one is open. */
  private readonly gaps: { readonly start: number; end?: number }[]

  constructor(journal: string) {
    this.journal = journal
    this.gaps = [{ start: this.size() }]
  }

  /** Applies a fault of the play itself. */
  async except(apply: () => Promise<void>): Promise<void> {
    this.gaps.at(-1)!.end = this.size()
    try {
      await apply()
    } finally {
      this.gaps.push({ start: this.size() })
    }
  }

  count(): number {
    if (!existsSync(this.journal)) return 0
    const bytes = readFileSync(this.journal)
    const entries = this.gaps.flatMap(({ start, end }) => entriesIn(bytes.toString('utf8', start, end)))
    return entries.filter(({ kind }) => FAULT_ENTRIES.includes(kind)).length
  }

  private size(): number {
    return statSync(this.journal, { throwIfNoEntry: false })?.size ?? 0
  }
}
