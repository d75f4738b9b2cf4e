/** The state that packets have given a rule set. Each processor of a node has its own; a listing shows their sum. */
import type { NamedSet, RuleCounter, RuleSet } from './rule-set.ts'
import type { SetElement } from './set-element.ts'

export type RuleCounts = Pick<RuleCounter, 'packets' | 'bytes'>

/** Counters and dynamic sets in the order of the rule set. */
export interface RuleTally {
  readonly counts: readonly RuleCounts[]
  readonly sets: readonly (readonly SetElement[])[]
}

/** The values that a listing shows. */
export interface ShownState {
  counts(counter: RuleCounter): RuleCounts
  elements(set: NamedSet): readonly SetElement[]
}

const countersOf = (rules: RuleSet): RuleCounter[] =>
  [...rules.values()].flatMap(({ counters, chains }) => [
    ...counters.values(),
    ...[...chains.values()]
      .flatMap(chain => chain.rules.flatMap(({ statements }) => statements))
      .flatMap(one => (one.kind === 'counter' && one.name === undefined ? one.counter : [])),
  ])

const dynamicSetsOf = (rules: RuleSet): NamedSet[] =>
  [...rules.values()].flatMap(({ sets }) =>
    [...sets.values()].filter(set => set.dynamic !== null && !set.isMeter),
  )

export function tallyOf(rules: RuleSet, nowUs: number): RuleTally {
  return {
    counts: countersOf(rules).map(({ packets, bytes, given }) => ({
      packets: packets - given.packets,
      bytes: bytes - given.bytes,
    })),
    sets: dynamicSetsOf(rules).map(set => set.dynamic!.elements(nowUs)),
  }
}

/** @param others - the tallies of the same rules on other processors */
export function shownState(rules: RuleSet, nowUs: number, others: readonly RuleTally[]): ShownState {
  const places = new Map<object, number>(
    [countersOf(rules), dynamicSetsOf(rules)].flatMap(list => list.map((one, at) => [one, at] as const)),
  )
  return {
    counts: counter =>
      others
        .flatMap(({ counts }) => counts[places.get(counter)!] ?? [])
        .reduce(
          (sum, one) => ({ packets: sum.packets + one.packets, bytes: sum.bytes + one.bytes }),
          counter,
        ),
    elements: set => {
      if (set.dynamic === null) return [...set.elements.values()]
      const all = [set.dynamic.elements(nowUs), ...others.map(({ sets }) => sets[places.get(set)!] ?? [])]
      return [...new Map(all.flat().map(one => [one.text, one])).values()]
    },
  }
}
