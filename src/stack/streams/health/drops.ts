/** The one path by which the limits that counters declare reach the verdict. */
import {
  type CounterLimit,
  type Counters,
  type DeclaredCounters,
  declareCounters,
  makeCounters,
  NO_MEMORY,
  OVERRUN,
} from '../../base/counters.ts'
import type { Deviation } from '../../base/verdict.ts'
import type { AnyQueue } from '../module.ts'

/** The limits behind the split counters of links, drivers and modules. */
export const SHORTAGES = declareCounters({
  'no-buffers': NO_MEMORY,
  overrun: OVERRUN,
})

/** The state of a driver whose receiver can be slow on purpose. */
export interface PacedDriver {
  /** True while the receiver is paused, or is held up by its configured CPU time or by a module. */
  isPeerHeld: boolean
}

interface WatchedCounters {
  readonly counters: Counters
  readonly limits: DeclaredCounters['limits']
  /** The values that the verdict has, in the order of `limits`. */
  readonly seen: number[]
  /** A queue stands for the name of its stream. */
  readonly place: string | AnyQueue
  /** The watch ends when this is removed. */
  owner: { readonly removed: boolean } | null
  /** The time of the last drop, if it is known. */
  lastMs: number | null
}

const RELEASED = { removed: true }

export class UnintendedDrops {
  private readonly watched = new Map<Counters, WatchedCounters>()
  private readonly shared = new Map<DeclaredCounters, Map<string, WatchedCounters>>()
  private readonly counts = new Map<CounterLimit, Map<string, { count: number; lastMs: number }>>()
  private readonly wallMs: () => number

  constructor(wallMs: () => number) {
    this.wallMs = wallMs
  }

  /**
   * Makes counters whose limits reach the verdict.
   * @param place - one of a bounded number, or the queue of an instance on a link
   * @param owner - the queue with which the counters end. Without one, see {@link release}.
   */
  counters<Name extends string>(
    declared: DeclaredCounters<Name>,
    place: string | AnyQueue,
    owner = typeof place === 'string' ? null : place,
  ): Counters<Name> {
    return this.watch(declared, place, owner).counters as Counters<Name>
  }

  /**
   * The counters that all parts at a place share, for the limits behind a split counter. Call it for each drop. It
   * allocates nothing after the first.
   * @param place - one of a bounded number, such as a link
   */
  at<Name extends string>(declared: DeclaredCounters<Name>, place: string): Counters<Name> {
    const places = this.shared.get(declared) ?? this.shared.set(declared, new Map()).get(declared)!
    const one = places.get(place) ?? places.set(place, this.watch(declared, place, null)).get(place)!
    one.lastMs = this.wallMs()
    return one.counters as Counters<Name>
  }

  /** Forgets the counters of a part that has ended, once they have been read. */
  release(counters: Counters): void {
    const one = this.watched.get(counters)
    if (one !== undefined) one.owner = RELEASED
  }

  /** Counts a packet that found no room after `q`, unless a user's module or an injected fault holds up the stream. */
  countOverrun(q: AnyQueue): void {
    let last = q
    for (; last.next !== null; last = last.next)
      if (last !== q && last.keeper !== null && last.zero.full) return
    if (last.isRead || !(last.state as Partial<PacedDriver> | null)?.isPeerHeld)
      this.at(SHORTAGES, q.stream.name).overrun++
  }

  /** Reads the counters. @param idleMs - time since they can last have changed */
  poll(idleMs = 0): void {
    for (const one of this.watched.values()) {
      const { counters, limits, seen, place } = one
      for (let i = 0; i < limits.length; i++) {
        const { name, limit } = limits[i]!
        const more = counters[name]! - seen[i]!
        seen[i]! += more
        if (more <= 0) continue
        const lastMs = one.lastMs ?? Math.round(this.wallMs() - idleMs)
        this.add(limit, typeof place === 'string' ? place : place.stream.name, more, lastMs)
      }
      if (one.owner?.removed) this.watched.delete(counters)
    }
  }

  read(idleMs: number): Deviation[] {
    this.poll(idleMs)
    return [...this.counts].flatMap(([limit, places]) =>
      [...places].map(([place, counted]) => ({ ...limit, place, ...counted })),
    )
  }

  private watch(
    { names, limits }: DeclaredCounters,
    place: WatchedCounters['place'],
    owner: WatchedCounters['owner'],
  ): WatchedCounters {
    const one = {
      counters: makeCounters(names),
      limits,
      seen: limits.map(() => 0),
      place,
      owner,
      lastMs: null,
    }
    this.watched.set(one.counters, one)
    return one
  }

  private add(limit: CounterLimit, place: string, more: number, lastMs: number): void {
    const places = this.counts.get(limit) ?? this.counts.set(limit, new Map()).get(limit)!
    places.set(place, { count: more + (places.get(place)?.count ?? 0), lastMs })
  }
}
