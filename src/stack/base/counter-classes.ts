/**
 * Each counter of Putnext declares what it means for the verdict. A drop counts as a deviation unless it is known to be
 * part of the experiment.
 */
import { type Counters, makeCounters } from './counters.ts'
import type { Deviation, DeviationKind } from './verdict.ts'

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
