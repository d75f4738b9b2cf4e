/** Named counters of a module or component. The object's shape is fixed, so `c.name++` is a plain store. */
export type Counters<Name extends string = string> = Record<Name, number>

/** A fresh set of counters, all zero, in the order of `names`. */
export function makeCounters<Name extends string>(names: readonly Name[]): Counters<Name> {
  // Build the object at once: past a dozen added properties, V8 makes it a hash table and `++` is ten times slower.
  // Counts of bytes begin as fractions. Otherwise V8 throws away all code that uses the object when one passes 2^31.
  const counters = Object.fromEntries(names.map(name => [name, name.includes('bytes') ? 0.5 : 0]))
  for (const name of names) counters[name] = 0
  return counters as Counters<Name>
}

/** Returns the non-zero counters, for display and tests. */
export function nonZero(counters: Readonly<Counters>): Record<string, number> {
  const result: Record<string, number> = {}
  for (const [name, value] of Object.entries(counters)) if (value !== 0) result[name] = value
  return result
}

/** The value of a counter for two processors together. One whose name ends in `-max` or `-peak` is a maximum. */
export const addCounter = (name: string, one: number, other: number): number =>
  /-(?:max|peak)$/.test(name) ? Math.max(one, other) : one + other

/** Adds up counters by name, as {@link addCounter} does. */
export function sumCounters<Name extends string>(all: readonly Readonly<Counters<Name>>[]): Counters<Name> {
  const sums = new Map<string, number>()
  for (const counters of all)
    for (const [name, value] of Object.entries<number>(counters))
      sums.set(name, sums.has(name) ? addCounter(name, sums.get(name)!, value) : value)
  return Object.fromEntries(sums) as Counters<Name>
}

/** Most counters of a user's driver or protocol. Names that come from packets would otherwise fill the memory. */
const CUSTOM_COUNTERS_MAX = 64

/** Increments a counter that a user's code names. */
export function countByName(counters: Counters, name: string): void {
  if (Object.hasOwn(counters, name)) counters[name]!++
  else if (Object.keys(counters).length < CUSTOM_COUNTERS_MAX) counters[name] = 1
  else counters['other'] = (counters['other'] ?? 0) + 1
}
