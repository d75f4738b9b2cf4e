/** Reads a node's filter rules for a feature, which must not load their parser into every node. */
import { StackError } from '../../stack/base/errors.ts'
import { distinguishesTransports } from '../../stack/inet/filter/distinguishes-transports.ts'
import { readCommands } from '../../stack/inet/filter/rules/read-commands.ts'
import type { FilterHook } from '../../stack/inet/filter/rules/rule-set.ts'
import { type LabNode, rulesIn } from '../topology/topology.ts'

/** The hooks that a forwarded packet passes in a node's main filter, and in a filter on a link. */
const MAIN_HOOKS: readonly FilterHook[] = ['prerouting', 'forward', 'postrouting']
const LINK_HOOKS: readonly FilterHook[] = ['prerouting', 'input', 'output', 'postrouting']

/** Rules with a mistake count as none: the filter itself reports the mistake. */
function tells(rules: unknown, hooks: readonly FilterHook[]): boolean {
  try {
    return typeof rules === 'string' && distinguishesTransports(readCommands(rules, 'rules').rules, hooks)
  } catch (error) {
    if (error instanceof StackError) return false
    throw error
  }
}

/** Returns true if the node's filter may treat forwarded TCP differently from a user's transport. */
export const filtersForwardedTcp = ({ filter, modules }: LabNode): boolean =>
  tells(filter?.rules, MAIN_HOOKS) || modules.some(module => tells(rulesIn(module), LINK_HOOKS))
