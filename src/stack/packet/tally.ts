import { type Counters, makeCounters } from '../base/counters.ts'
import { type DropCause, NO_MEMORY } from '../streams/health/drops.ts'

/** Most reasons of a module with a counter of their own. Further ones count as `dropped`. */
const REASONS_MAX = 64

/** The counters of a packet module's instance. All versions of the instance share them. */
export class PacketTally {
  readonly seen: Counters<'up' | 'down'> = makeCounters(['up', 'down'])
  readonly drops = new Map<string, number>()
  /** The counters that Putnext names. Each appears with its first event. */
  private readonly others = new Map<string, number>()
  /** Reports a drop that the module did not ask for. */
  readonly report: (why: DropCause) => void

  constructor(report: (why: DropCause) => void) {
    this.report = report
  }

  /** @param reason - null if the module has taken the packet's message */
  countDrop(reason: string | null): void {
    if (reason === null) return
    if (reason === 'no-memory') this.report(NO_MEMORY)
    const { drops } = this
    const name = drops.size < REASONS_MAX || drops.has(reason) ? reason : 'dropped'
    drops.set(name, (drops.get(name) ?? 0) + 1)
  }

  count(name: string): void {
    this.others.set(name, (this.others.get(name) ?? 0) + 1)
  }

  all(): Counters {
    const all: Counters = { ...this.seen, ...Object.fromEntries(this.drops) }
    for (const [name, count] of this.others) all[name] = (all[name] ?? 0) + count
    return all
  }
}
