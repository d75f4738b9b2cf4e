/** Finds out whether rules may treat TCP otherwise than a transport whose protocol and ports are not known. */
import { IPPROTO_ICMP, IPPROTO_ICMPV6 } from '../../base/wire.ts'
import * as field from './fields.ts'
import { type FilterHook, jumpTargets, type RuleSet, type RuleStatement } from './rules/rule-set.ts'

const HEADER_WORDS = [field.F_SOURCE_PORT, field.F_DESTINATION_PORT, field.F_TCP_FLAGS]
const PROTOCOL_WORDS = [field.F_PROTOCOL, field.F_NEXT_HEADER]

/** ICMP is neither TCP nor a transport, so a match for it treats both alike. */
function isOnlyIcmp(one: RuleStatement, part: number): boolean {
  if (one.kind !== 'match' || typeof one.set === 'string' || one.key[part]!.mask !== undefined) return false
  return one.set.every(({ ranges }) => {
    const [low, high] = ranges[part]!
    return low === high && [IPPROTO_ICMP, IPPROTO_ICMPV6].includes(Number(low))
  })
}

const namesTransport = (one: RuleStatement): boolean =>
  'key' in one &&
  one.key.some(
    ({ word }, part) =>
      HEADER_WORDS.includes(word) || (PROTOCOL_WORDS.includes(word) && !isOnlyIcmp(one, part)),
  )

/** Whether a rule that packets can reach from one of these hooks names a transport protocol or a port. */
export function distinguishesTransports(rules: RuleSet, hooks: readonly FilterHook[]): boolean {
  return [...rules.values()].some(table => {
    const bases = [...table.chains.values()].filter(({ base }) => base !== null && hooks.includes(base.hook))
    const reached = new Set(table.isDormant ? [] : bases)
    for (const chain of reached)
      for (const target of jumpTargets(table, chain)) reached.add(table.chains.get(target)!)
    return [...reached].some(chain => chain.rules.some(rule => rule.statements.some(namesTransport)))
  })
}
