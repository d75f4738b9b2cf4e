import type { Deviation, DeviationKind } from './verdict.ts'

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

// Each counter of Putnext declares what it means for the verdict. A drop counts as a deviation unless it is known to be
// part of the experiment.

/** Counts no drop. Work that is tried again is none. */
export const TALLY = 'tally'
/** A setting, a fault or the user's code asked for it, or the caller gets an error. */
export const REQUESTED = 'asked'
/** Any host would do the same. This includes a bound that is at least Linux's default, and is reached as on Linux. */
export const PROTOCOL = 'protocol'
/** Has several causes. Where the cause is a limit, the code also increments a counter of that limit. */
export const SPLIT = 'split'

/** A limit of Putnext: the fields of its deviation that do not depend on the place. */
export type CounterLimit = Pick<Deviation, 'kind' | 'unit' | 'text' | 'remedy'>

export type CounterClass = typeof TALLY | typeof REQUESTED | typeof PROTOCOL | typeof SPLIT | CounterLimit

/**
 * @param kind - `cap` fails every measurement, so a limit that a busy machine reaches sooner is `overrun` or `memory`
 * @param remedy - names the key that raises the limit, if there is one
 */
export const limit = (kind: DeviationKind, text: string, remedy: string, unit = 'packet'): CounterLimit => ({
  kind,
  unit,
  text,
  remedy,
})

export const NO_MEMORY = limit(
  'memory',
  'dropped for lack of memory',
  'let fewer packets wait, as with a lower "limit"; in a node file, raise "arena: {size}"',
)
export const OVERRUN = limit(
  'overrun',
  'dropped by a full queue of Putnext',
  'send less or in smaller bursts, as with a lower "rate" for the link',
)

export interface DeclaredCounters<Name extends string = string, Limited extends string = string> {
  readonly names: readonly Name[]
  readonly limits: readonly { readonly name: Limited; readonly limit: CounterLimit }[]
}

/** The counters that a declaration makes. */
export type CountersOf<Declared extends DeclaredCounters> = Counters<Declared['names'][number]>

type LimitsOf<Classes> = {
  [Name in keyof Classes]: Classes[Name] extends string ? never : Name
}[keyof Classes]

/** Counters with a limit are made by `runtime.drops.counters`, which reports them. Others by {@link plainCounters}. */
export function declareCounters<const Classes extends Readonly<Record<string, CounterClass>>>(
  classes: Classes,
): DeclaredCounters<keyof Classes & string, LimitsOf<Classes> & string> {
  const limits = Object.entries(classes).flatMap(([name, limit]) =>
    typeof limit === 'string' ? [] : { name: name as LimitsOf<Classes> & string, limit },
  )
  return { names: Object.keys(classes), limits }
}

/** Makes counters of which none is a limit. With a limit, the call does not compile. */
export const plainCounters = <Name extends string>({
  names,
}: DeclaredCounters<Name, never>): Counters<Name> => makeCounters(names)

/** Gives one class to a list of reasons, for spreading into a declaration. */
export const classifyAll = <Name extends string, const Class extends CounterClass>(
  names: readonly Name[],
  one: Class,
): Record<Name, Class> => Object.fromEntries(names.map(name => [name, one])) as Record<Name, Class>
