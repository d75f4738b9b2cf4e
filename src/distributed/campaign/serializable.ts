/**
 * Checks whether transactions on lists could have run one after the other, each between its start and its end. A read
 * of a list shows the order of the appends, and so the order of their transactions. If that order has a cycle, no total
 * order exists (Adya 1999; the use of lists is from Elle, Kingsbury and Alvaro 2020).
 */
import type { Operation } from './history.ts'

/**
 * `["append", key, element]`, where no element is appended twice, or `["r", key, list]`, where the list is null until
 * it is read.
 */
export type Step = readonly [f: 'append' | 'r', key: string, value: unknown]

/** Why the transactions have no serial order. */
export interface Disorder {
  readonly text: string
  /** The list that shows the problem. For a cycle, the first one that orders two of its transactions. @internal */
  readonly key?: string | undefined
  /**
   * The transactions involved. If there are several, they form a cycle: each came before the next, and the last before
   * the first.
   */
  readonly transactions: readonly Operation[]
}

/** The evidence that one transaction came before another. */
interface Edge {
  readonly reason: string
  /** The list that shows it, unless the times do. */
  readonly key: string | undefined
}

interface Txn {
  readonly operation: Operation
  /** The transactions that came after this one, each with the evidence. */
  readonly after: Map<Txn, Edge>
}

/** A list as the longest read shows it. */
interface List {
  readonly key: string
  readonly elements: readonly unknown[]
  readonly writers: ReadonlyMap<unknown, Txn>
}

/**
 * Checks whether transactions that append to lists and read them are strictly serializable.
 * @param operations - their arguments and results are lists of {@link Step}
 * @returns null if a serial order exists
 */
export function findDisorder(operations: readonly Operation[]): Disorder | null {
  const txns = operations.map(operation => ({ operation, after: new Map<Txn, Edge>() }))
  for (const txn of txns) {
    const disorder = internalAnomaly(txn)
    if (disorder !== null) return disorder
  }
  const lists = new Map<string, List>()
  for (const key of new Set(txns.flatMap(txn => stepsOf(txn).map(([, name]) => name)))) {
    const list = inferList(key, txns)
    if ('text' in list) return list
    lists.set(key, list)
  }
  // A transaction whose element was read did commit, even if its client got no answer.
  const done = new Set(txns.filter(({ operation }) => operation.result !== undefined))
  for (const { elements, writers } of lists.values())
    for (const element of elements) done.add(writers.get(element)!)
  for (const list of lists.values()) addAppendEdges(list, done)
  for (const txn of txns) addReadEdges(txn, lists, done)
  addRealTimeEdges(txns)
  return shortestCycle(txns)
}

/** The steps that a transaction performed; its intended steps if the outcome is unknown. */
const stepsOf = ({ operation: { argument, result } }: Txn): readonly Step[] =>
  (result?.value ?? argument) as readonly Step[]

/** The elements that these steps append to a list, in order. */
const appendsTo = (key: string, steps: readonly Step[]): unknown[] =>
  steps.flatMap(([f, name, value]) => (f === 'append' && name === key ? [value] : []))

/** A read must end with exactly the appends that its transaction has made so far, and contain none of its later ones. */
function internalAnomaly(txn: Txn): Disorder | null {
  if (txn.operation.result === undefined) return null
  const steps = stepsOf(txn)
  for (const [at, [f, key, value]] of steps.entries()) {
    if (f !== 'r') continue
    const read = (value ?? []) as readonly unknown[]
    const earlier = appendsTo(key, steps.slice(0, at))
    const early = appendsTo(key, steps.slice(at)).filter(element => read.includes(element))
    const endsWithOwn = earlier.every((element, i) => element === read[read.length - earlier.length + i])
    if (endsWithOwn && early.length === 0) continue
    const label = endsWithOwn
      ? `reads ${early[0]} before it appends it`
      : `reads [${read}], which does not end with its own appends [${earlier}]`
    return { text: `${key}: ${JSON.stringify(steps)} ${label}`, key, transactions: [txn.operation] }
  }
  return null
}

/** A transaction's reads, without the elements that it had appended itself. */
function externalReads(txn: Txn): { key: string; elements: readonly unknown[] }[] {
  const own = new Map<string, number>()
  return stepsOf(txn).flatMap(([f, key, value]) => {
    if (f === 'append') own.set(key, (own.get(key) ?? 0) + 1)
    if (f === 'append' || txn.operation.result === undefined) return []
    const elements = (value ?? []) as readonly unknown[]
    return [{ key, elements: elements.slice(0, elements.length - (own.get(key) ?? 0)) }]
  })
}

function inferList(key: string, txns: readonly Txn[]): List | Disorder {
  const writers = new Map<unknown, Txn>()
  let elements: readonly unknown[] = []
  let longest: Txn | null = null
  const problem = (text: string, ...of: readonly Txn[]): Disorder => ({
    text: `${key}: ${text}`,
    key,
    transactions: of.map(({ operation }) => operation),
  })
  for (const txn of txns)
    for (const [f, name, value] of stepsOf(txn)) {
      if (name !== key) continue
      if (f === 'append') writers.set(value, txn)
      else if (txn.operation.result !== undefined) {
        const read = (value ?? []) as readonly unknown[]
        const [short, long] = read.length < elements.length ? [read, elements] : [elements, read]
        if (short.some((element, at) => element !== long[at]))
          return problem(`two orders, ${short} and ${long}`, ...(longest === null ? [txn] : [longest, txn]))
        if (long === read) longest = txn
        elements = long
      }
    }
  const twice = elements.find((element, at) => elements.indexOf(element) !== at)
  if (twice !== undefined) return problem(`${twice} was appended once, and is there twice`, longest!)
  const unknown = elements.find(element => !writers.has(element))
  if (unknown !== undefined) return problem(`no transaction appended ${unknown}`, longest!)
  for (const [at, element] of elements.entries()) {
    const writer = writers.get(element)!
    const own = appendsTo(key, stepsOf(writer))
    const nth = own.indexOf(element)
    if (nth > 0 && elements.lastIndexOf(own[nth - 1], at) < 0)
      return problem(`one transaction appended [${own}] in this order, but the list is [${elements}]`, writer)
  }
  return { key, elements, writers }
}

/** Committed transactions with an appended element that no read shows. Those appends must have come last. */
const unobservedWriters = ({ elements, writers }: List, done: ReadonlySet<Txn>): Txn[] =>
  [...writers].flatMap(([element, txn]) => (done.has(txn) && !elements.includes(element) ? [txn] : []))

function addEdge(from: Txn | undefined, to: Txn | undefined, reason: string, key?: string): void {
  if (from !== undefined && to !== undefined && from !== to && !from.after.has(to))
    from.after.set(to, { reason, key })
}

function addAppendEdges(list: List, done: ReadonlySet<Txn>): void {
  const { key, elements, writers } = list
  const order = elements.map(element => writers.get(element)!)
  for (const [at, writer] of order.entries()) addEdge(order[at - 1], writer, `appended to ${key} before`, key)
  for (const txn of unobservedWriters(list, done))
    addEdge(order.at(-1), txn, `appended to ${key} before`, key)
}

function addReadEdges(txn: Txn, lists: ReadonlyMap<string, List>, done: ReadonlySet<Txn>): void {
  for (const { key, elements } of externalReads(txn)) {
    const list = lists.get(key)!
    const { writers } = list
    addEdge(writers.get(elements.at(-1)), txn, `appended to ${key} what was read by`, key)
    const next = list.elements[elements.length]
    const laterWriters = next === undefined ? unobservedWriters(list, done) : [writers.get(next)]
    for (const writer of laterWriters)
      addEdge(txn, writer, `did not read in ${key} what was appended by`, key)
  }
}

/**
 * Adds real-time ordering edges. Only edges from the most recently ended transactions are needed; the rest follow by
 * transitivity.
 */
function addRealTimeEdges(txns: readonly Txn[]): void {
  const moments = txns.flatMap(txn => {
    const { start, end } = txn.operation
    return [{ at: start, txn, isStart: true }, ...(end < Infinity ? [{ at: end, txn, isStart: false }] : [])]
  })
  const before = new Map<Txn, ReadonlySet<Txn>>()
  let last: ReadonlySet<Txn> = new Set()
  for (const { txn, isStart } of moments.sort((a, b) => a.at - b.at)) {
    if (isStart) {
      for (const one of last) addEdge(one, txn, 'ended before the start of')
      before.set(txn, last)
    } else last = new Set([...[...last].filter(one => !before.get(txn)!.has(one)), txn])
  }
}

function shortestCycle(txns: readonly Txn[]): Disorder | null {
  let shortest: readonly Txn[] | null = null
  for (const txn of cycleCandidates(txns)) {
    const cycle = cycleFrom(txn)
    if (cycle !== null && (shortest === null || cycle.length < shortest.length)) shortest = cycle
  }
  if (shortest === null) return null
  const edges = shortest.map((txn, at) => txn.after.get(shortest[(at + 1) % shortest.length]!)!)
  const reported = shortest.map((txn, at) => `${JSON.stringify(stepsOf(txn))} ${edges[at]!.reason}`)
  return {
    text: `no order: ${reported.join(' ')} the first`,
    key: edges.find(({ key }) => key !== undefined)?.key,
    transactions: shortest.map(({ operation }) => operation),
  }
}

/** The transactions that remain after repeatedly removing those without a predecessor. */
function cycleCandidates(txns: readonly Txn[]): ReadonlySet<Txn> {
  const left = new Set(txns)
  const counts = new Map(txns.map(txn => [txn, 0]))
  for (const { after } of txns) for (const txn of after.keys()) counts.set(txn, counts.get(txn)! + 1)
  const free = txns.filter(txn => counts.get(txn) === 0)
  for (let txn = free.pop(); txn !== undefined; txn = free.pop()) {
    left.delete(txn)
    for (const next of txn.after.keys()) {
      const count = counts.get(next)! - 1
      counts.set(next, count)
      if (count === 0) free.push(next)
    }
  }
  return left
}

function cycleFrom(start: Txn): readonly Txn[] | null {
  const from = new Map<Txn, Txn>()
  const seen: Txn[] = [start]
  for (const txn of seen)
    for (const next of txn.after.keys()) {
      if (next === start) {
        const cycle = [txn]
        while (cycle[0] !== start) cycle.unshift(from.get(cycle[0]!)!)
        return cycle
      }
      if (from.has(next)) continue
      from.set(next, txn)
      seen.push(next)
    }
  return null
}
