/**
 * Counts the drops that no setting asked for, and gives them to the verdict. A part either has its counters watched, or
 * calls {@link UnaskedDrops.count}, which allocates nothing after the first drop of a place.
 */
import { type DeclaredCounters, type Limit, NO_MEMORY, OVERRUN } from '../../base/counter-classes.ts'
import { type Counters, makeCounters } from '../../base/counters.ts'
import type { Deviation, DeviationKind } from '../../base/verdict.ts'
import type { AnyQueue } from '../module.ts'

/** The fields of a deviation that do not depend on its place. */
export type DropCause = Pick<Deviation, 'kind' | 'unit' | 'text' | 'remedy'>

const cause = (kind: DeviationKind, text: string, remedy: string, unit = 'packet'): DropCause => ({
  kind,
  unit,
  text,
  remedy,
})

const MORE_TCP_MEMORY =
  'raise "tcp: {memoryBytes}" and, in a node file, "arena: {size}"; or use fewer connections'

export { NO_MEMORY, OVERRUN }
export const GSO_REFUSED = cause(
  'skipped',
  'refused by the kernel, so offload was turned off',
  'set "offload: off" for the link, and repeat the run',
  'GSO packet',
)
export const GSO_UNKNOWN = cause(
  'skipped',
  'of an unknown kind dropped',
  'turn off the segmentation offload of that protocol at the sender',
  'GSO packet',
)
const TCP_MEMORY = cause('memory', "dropped for lack of TCP's memory", MORE_TCP_MEMORY, 'segment')
export const GATEWAY_FULL = cause(
  'cap',
  'refused by a full table',
  "raise the gateway's limits (--limit)",
  'flow',
)

/** The counters that are deviations wherever they are watched. */
export const DROP_COUNTERS: Readonly<Record<string, DropCause>> = {
  'no-buffers': NO_MEMORY,
  'rx-no-buffers': NO_MEMORY,
  'tx-no-buffers': NO_MEMORY,
  'dropped-no-buffers': NO_MEMORY,
  'fragment-no-buffers': NO_MEMORY,
  'arena-pressure': NO_MEMORY,
  'memory-pressure': TCP_MEMORY,
  'reassembly-no-memory': TCP_MEMORY,
  'growth-no-memory': cause(
    'cap',
    'to enlarge a buffer refused, as memory was short',
    MORE_TCP_MEMORY,
    'request',
  ),
  'ring-full': OVERRUN,
  'tx-full': OVERRUN,
  'waiting-full': OVERRUN,
  'guest-full': OVERRUN,
  'flows-full': GATEWAY_FULL,
  'pings-full': GATEWAY_FULL,
}

/** The state of a driver whose receiver can be slow on purpose. */
export interface PacedDriver {
  /** True while the receiver is paused, or is held up by its configured CPU time or by a module. */
  isPeerHeld: boolean
}

interface Watched {
  /** A place, or the queue of an instance, with which the watch ends. */
  readonly owner: string | AnyQueue
  readonly counters: Readonly<Counters>
  readonly limits: readonly { readonly name: string; readonly limit: Limit }[]
  readonly seen: number[]
}

export class UnaskedDrops {
  private readonly watched = new Set<Watched>()
  private readonly counts = new Map<DropCause, Map<string, { count: number; lastMs: number }>>()
  private readonly wallMs: () => number

  constructor(wallMs: () => number) {
    this.wallMs = wallMs
  }

  /** Reports those of these counters that {@link DROP_COUNTERS} names. */
  watch(owner: string | AnyQueue, counters: Readonly<Counters>): void {
    const names = Object.keys(DROP_COUNTERS).filter(name => name in counters)
    const limits = names.map(name => ({ name, limit: DROP_COUNTERS[name]! }))
    this.watched.add({ owner, counters, limits, seen: names.map(name => counters[name]!) })
  }

  /** Makes counters whose limits reach the verdict. @param owner - a place, or the queue of an instance */
  counters<Name extends string>(
    { names, limits }: DeclaredCounters<Name>,
    owner: string | AnyQueue,
  ): Counters<Name> {
    const counters = makeCounters(names)
    this.watched.add({ owner, counters, limits, seen: limits.map(() => 0) })
    return counters
  }

  /** @param place - one of a bounded number, such as a link */
  count(why: DropCause, place: string, count = 1, atMs = this.wallMs()): void {
    if (!this.counts.has(why)) this.counts.set(why, new Map())
    const places = this.counts.get(why)!
    const entry = places.get(place)
    if (entry === undefined) return void places.set(place, { count, lastMs: atMs })
    entry.count += count
    entry.lastMs = atMs
  }

  /** Counts a packet that found no room after `q`, unless a user's module or an injected fault holds up the stream. */
  countOverrun(q: AnyQueue): void {
    let last = q
    for (; last.next !== null; last = last.next)
      if (last !== q && last.keeper !== null && last.zero.full) return
    if (last.isRead || !(last.state as Partial<PacedDriver> | null)?.isPeerHeld)
      this.count(OVERRUN, q.stream.name)
  }

  /** Reads the watched counters. @param idleMs - time since they can last have changed */
  poll(idleMs = 0): void {
    for (const one of this.watched) {
      const { owner, counters, limits, seen } = one
      for (let i = 0; i < limits.length; i++) {
        const more = counters[limits[i]!.name]! - seen[i]!
        if (more === 0) continue
        seen[i]! += more
        const place = typeof owner === 'string' ? owner : owner.stream.name
        this.count(limits[i]!.limit, place, more, Math.round(this.wallMs() - idleMs))
      }
      if (typeof owner !== 'string' && owner.removed) this.watched.delete(one)
    }
  }

  read(idleMs: number): Deviation[] {
    this.poll(idleMs)
    return [...this.counts].flatMap(([why, places]) =>
      [...places].map(([place, counted]) => ({ ...why, place, ...counted })),
    )
  }
}
