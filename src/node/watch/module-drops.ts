/** The packets that a module has dropped, as far as its counters show. The timeline and the page share this. */
import type { PlumbingInstance } from './entries.ts'

/** Names of the counters of `impair` that count lost packets. */
export const IMPAIR_LOSSES = /^(in|out)-(lost|partitioned|dropped-)/

/** The counters of modules whose losses add up. */
const SUMMED_COUNTERS: ReadonlyMap<string, RegExp> = new Map([
  ['impair', IMPAIR_LOSSES],
  ['filter', /^(dropped-by-|rejected$)/],
])

export const isDropCounter = (module: string, name: string): boolean =>
  (SUMMED_COUNTERS.get(module) ?? /drop/i).test(name)

export function countDrops({ module, counters, dropped }: PlumbingInstance): number {
  const counts = Object.entries(counters).flatMap(([name, count]) =>
    isDropCounter(module, name) ? count : [],
  )
  // One counter of a user's module may be the total of others.
  return (
    dropped ??
    (SUMMED_COUNTERS.has(module) ? counts.reduce((sum, one) => sum + one, 0) : Math.max(0, ...counts))
  )
}
