/** Merges the entries of several nodes, which arrive in batches and with delays, into one order. */
import type { EntrySink, TimelineEntry } from './entries.ts'

export class EntryMerger {
  private waiting: TimelineEntry[] = []
  private readonly sink: EntrySink

  constructor(sink: EntrySink) {
    this.sink = sink
  }

  readonly take: EntrySink = entries => {
    for (const entry of entries) this.waiting.push(entry)
  }

  /** Passes on all entries up to a time, by which every node should have reported. */
  release(untilUs: number): void {
    const all = this.waiting.sort((a, b) => a.us - b.us)
    this.waiting = all.filter(({ us }) => us > untilUs)
    this.sink(all.filter(({ us }) => us <= untilUs))
  }
}
