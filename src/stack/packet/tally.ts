import { declareCounters, limit, NO_MEMORY, plainCounters, TALLY } from '../base/counter-classes.ts'
import type { Counters } from '../base/counters.ts'
import type { UnaskedDrops } from '../streams/health/drops.ts'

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
  private readonly others = new Map<string, number>()
  private readonly unasked: UnaskedDrops
  private readonly place: string

  constructor(unasked: UnaskedDrops, place: string) {
    this.unasked = unasked
    this.place = place
  }

  /** Counts a drop that the module did not ask for. */
  report(name: PacketLimit): void {
    this.unasked.at(LIMITS, this.place)[name]++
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
    this.others.set(name, (this.others.get(name) ?? 0) + 1)
  }

  all(): Counters {
    const all: Counters = { ...this.seen, ...Object.fromEntries(this.drops) }
    for (const [name, count] of this.others) all[name] = (all[name] ?? 0) + count
    return all
  }
}
