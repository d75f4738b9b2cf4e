import { type Counters, declareCounters, limit, NO_MEMORY, plainCounters, TALLY } from '../base/counters.ts'
import type { UnintendedDrops } from '../streams/health/drops.ts'

const COUNTERS = declareCounters({
  up: TALLY,
  down: TALLY,
})

/** Most reasons of a module with a counter of their own. Further ones count as `dropped`. */
const REASONS_MAX = 64

const LIMITS = declareCounters({
  'no-memory': NO_MEMORY,
  'hold-limit': limit(
    'cap',
    'dropped at a limit of the module',
    'accept or drop held packets sooner, or raise holdLimits',
    'held packet',
  ),
})
export type PacketLimit = (typeof LIMITS.names)[number]

/** The counters of a packet module's instance. All versions of the instance share them. */
export class PacketTally {
  readonly seen: Counters<'up' | 'down'> = plainCounters(COUNTERS)
  readonly drops = new Map<string, number>()
  /** The counters that Putnext names. Each appears with its first event. */
  private readonly builtInCounts = new Map<string, number>()
  private readonly unintended: UnintendedDrops
  private readonly place: string

  constructor(unintended: UnintendedDrops, place: string) {
    this.unintended = unintended
    this.place = place
  }

  /** Counts a drop that the module did not ask for. */
  report(name: PacketLimit): void {
    this.unintended.at(LIMITS, this.place)[name]++
  }

  /** @param reason - null if the module has taken the packet's message */
  countDrop(reason: string | null): void {
    if (reason === null) return
    if (reason === 'no-memory') this.report(reason)
    const { drops } = this
    const name = drops.size < REASONS_MAX || drops.has(reason) ? reason : 'dropped'
    drops.set(name, (drops.get(name) ?? 0) + 1)
  }

  count(name: string): void {
    this.builtInCounts.set(name, (this.builtInCounts.get(name) ?? 0) + 1)
  }

  all(): Counters {
    const all: Counters = { ...this.seen, ...Object.fromEntries(this.drops) }
    for (const [name, count] of this.builtInCounts) all[name] = (all[name] ?? 0) + count
    return all
  }
}
