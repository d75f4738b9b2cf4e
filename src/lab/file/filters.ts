/** Reads and checks the filters of a lab's nodes. The topology holds their text, so a changed file restarts its node. */

import { readRules } from '../../node/config/filter.ts'
import { StackError } from '../../stack/base/errors.ts'
import { distinguishesTransports } from '../../stack/inet/filter/distinguishes-transports.ts'
import { readCommands } from '../../stack/inet/filter/rules/read-commands.ts'
import type { FilterHook } from '../../stack/inet/filter/rules/rule-set.ts'
import type { LabDiagnostic } from '../topology/diagnostics.ts'
import type { LabInput } from '../topology/schema.ts'
import { type LabNode, rulesIn } from '../topology/topology.ts'

/** The hooks that a forwarded packet passes in a node's main filter, and in a filter on a link. */
const MAIN_HOOKS: readonly FilterHook[] = ['prerouting', 'forward', 'postrouting']
const LINK_HOOKS: readonly FilterHook[] = ['prerouting', 'input', 'output', 'postrouting']

/** @param directory - base for relative paths */
export function withFilter(
  input: LabInput,
  node: LabNode,
  directory: string,
  diagnostics: LabDiagnostic[],
): LabNode {
  const filter = input.nodes[node.name]?.filter
  if (filter === undefined) return node
  const path = ['nodes', node.name, 'filter']
  if (node.kind !== 'stack') diagnostics.push({ path, message: 'a filter is for nodes of kind stack' })
  try {
    const [rules, source] = readRules(filter, directory)
    readCommands(rules, source)
    const { connections } = filter
    return { ...node, filter: connections === undefined ? { rules } : { rules, connections } }
  } catch (error) {
    if (!(error instanceof StackError)) throw error
    diagnostics.push({
      path,
      message: `${error.message.split('\n')[0]}${error.hint === undefined ? '' : `; ${error.hint}`}`,
    })
    return node
  }
}

/** Rules with a mistake count as none: the filter itself reports the mistake. */
function distinguishesTcp(rules: unknown, hooks: readonly FilterHook[]): boolean {
  try {
    return typeof rules === 'string' && distinguishesTransports(readCommands(rules, 'rules').rules, hooks)
  } catch (error) {
    if (error instanceof StackError) return false
    throw error
  }
}

/** Returns true if the node's filter may treat forwarded TCP differently from a user's transport. */
export const filtersForwardedTcp = ({ filter, modules }: LabNode): boolean =>
  distinguishesTcp(filter?.rules, MAIN_HOOKS) ||
  modules.some(module => distinguishesTcp(rulesIn(module), LINK_HOOKS))
