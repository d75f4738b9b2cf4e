/** By what members judge nominations. All of them need the same rule, and it has to put any two nominations in an order. */
import { unreachable } from '../../base/assert.ts'

/** `turn`: the next member each time, so that all take turns. */
export const RULES = ['largest', 'smallest', 'turn'] as const
export type RuleName = (typeof RULES)[number]

export interface Nomination {
  readonly by: number
  readonly nominee: number
}

/** How good a nominee is: the larger, the better, and different for any two. */
export type Rule = (nominee: number) => number

/** @param election - its number, from 1 */
export function ruleOf(name: RuleName, count: number, election: number): Rule {
  switch (name) {
    case 'largest':
      return nominee => nominee
    case 'smallest':
      return nominee => -nominee
    case 'turn':
      return nominee => -((((nominee - election + 1) % count) + count) % count)
    default:
      return unreachable(name)
  }
}

/** Several members may nominate the same one: then the largest of them counts. */
export function betterOf(rule: Rule, a: Nomination | null, b: Nomination | null): Nomination | null {
  if (a === null || b === null) return a ?? b
  const difference = rule(a.nominee) - rule(b.nominee) || a.by - b.by
  return difference >= 0 ? a : b
}
