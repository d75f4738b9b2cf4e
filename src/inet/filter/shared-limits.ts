/** Makes each `limit` of a rule set one for all processors of a node. Those of sets and meters stay apart. */
import type { SiblingStacks } from '../../streams/runtime.ts'
import type { RateLimiter } from './rate-limiter.ts'
import type { RuleSet } from './rules/rule-set.ts'

/** @param filter - a name that only this filter has */
export function shareLimits(rules: RuleSet, siblings: SiblingStacks, filter: string): void {
  for (const [table, { limits, chains }] of rules) {
    const share = (limiter: RateLimiter, place: string): void => {
      if (!limiter.isShared) limiter.share(siblings.number(`filter ${filter} ${table} ${place}`).value)
    }
    for (const [name, limiter] of limits) share(limiter, `limit ${name}`)
    for (const { handle, statements } of [...chains.values()].flatMap(chain => chain.rules))
      for (const [at, one] of statements.entries())
        if (one.kind === 'limit') share(one.limiter, `rule ${handle} ${at}`)
  }
}
