/** Rules by which members rank nominations. All members need the same rule, and it must order any two nominations. */
import { unreachable } from '../../../stack/base/errors.ts'

/** `turn`: the next member each time, so that all take turns. */
export const RULES = ['largest', 'smallest', 'turn'] as const
export type RuleName = (typeof RULES)[number]

export interface Nomination {
  readonly by: number
  readonly nominee: number
}

/** Scores a nominee. Higher is better, and no two nominees may tie. */
export type Rule = (nominee: number) => number

/** @param election - the election's number, starting at 1 */
export function createRule(name: RuleName, count: number, election: number): Rule {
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

/** Returns the better nomination. For the same nominee, the highest-numbered nominator wins. */
export function betterNomination(rule: Rule, a: Nomination | null, b: Nomination | null): Nomination | null {
  if (a === null || b === null) return a ?? b
  const difference = rule(a.nominee) - rule(b.nominee) || a.by - b.by
  return difference >= 0 ? a : b
}
