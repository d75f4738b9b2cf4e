/** The state that packets have given a rule set. Each processor has its own counters; a listing shows their sum. */
import type { NamedSet, RuleCounter, RuleSet } from './rule-set.ts'
import { elementsAt, type SetElement } from './set-element.ts'

export type RuleCounts = Pick<RuleCounter, 'packets' | 'bytes'>

/** Counters in the order of the rule set. */
export interface RuleTally {
  readonly counts: readonly RuleCounts[]
}

/** The values that a listing shows. */
export interface ListingState {
  counts(counter: RuleCounter): RuleCounts
  elements(set: NamedSet): readonly SetElement[]
}

const allCounters = (rules: RuleSet): RuleCounter[] =>
  [...rules.values()].flatMap(({ counters, chains }) => [
    ...counters.values(),
    ...[...chains.values()]
      .flatMap(chain => chain.rules.flatMap(({ statements }) => statements))
      .flatMap(one => (one.kind === 'counter' && one.name === undefined ? one.counter : [])),
  ])

export function tallyRules(rules: RuleSet): RuleTally {
  return {
    counts: allCounters(rules).map(({ packets, bytes, given }) => ({
      packets: packets - given.packets,
      bytes: bytes - given.bytes,
    })),
  }
}

/** @param otherTallies - the tallies of the same rules on other processors */
export function listingState(
  rules: RuleSet,
  nowUs: number,
  otherTallies: readonly RuleTally[],
): ListingState {
  const indexes = new Map(allCounters(rules).map((one, at) => [one, at]))
  return {
    counts: counter =>
      otherTallies
        .flatMap(({ counts }) => counts[indexes.get(counter)!] ?? [])
        .reduce(
          (sum, one) => ({ packets: sum.packets + one.packets, bytes: sum.bytes + one.bytes }),
          counter,
        ),
    elements: set => set.dynamic?.elements(nowUs) ?? elementsAt(set.elements.values(), nowUs),
  }
}
