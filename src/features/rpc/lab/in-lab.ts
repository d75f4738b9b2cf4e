/** The key `transport` of lab files. */

import type { LabHooks, LabReading } from '../../../lab/lab-feature.ts'
import type { LabInput } from '../../../lab/topology/schema.ts'
import type { LabModule } from '../../../lab/topology/topology.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { distinguishesTransports } from '../../../stack/inet/filter/distinguishes-transports.ts'
import { readCommands } from '../../../stack/inet/filter/rules/read-commands.ts'
import type { FilterHook } from '../../../stack/inet/filter/rules/rule-set.ts'
import type { ProductLabNode } from '../../shared/product-types.ts'
import { transportKey } from '../transport-key.ts'

interface TransportKey {
  readonly transport?: string | undefined
}
interface LabWithTransport extends LabInput<TransportKey>, TransportKey {}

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

const rulesIn = (module: LabModule): unknown =>
  typeof module === 'string' ? undefined : Object(module['filter']).rules

/** Whether a node's rules may tell forwarded TCP from a transport. */
const filtersForwardedTcp = ({ filter, modules }: ProductLabNode): boolean =>
  tells(filter?.rules, MAIN_HOOKS) || modules.some(module => tells(rulesIn(module), LINK_HOOKS))

const isFilteringRouter = ({ kind, forward, filter, modules }: ProductLabNode): boolean =>
  kind === 'stack' && forward !== false && (filter !== undefined || modules.some(rulesIn))

function placeTransport(
  nodes: readonly ProductLabNode[],
  { input, complain }: LabReading<LabWithTransport>,
): ProductLabNode[] {
  const placed = nodes.map(node => {
    const own = input.nodes[node.name]?.transport
    if (own !== undefined && node.kind !== 'stack')
      complain(['nodes', node.name, 'transport'], 'transport is for nodes of kind stack')
    const transport = own ?? input.transport ?? 'tcp'
    return node.kind === 'stack' && transport !== 'tcp' ? { ...node, transport } : node
  })
  // A node checks its rules only against its own transport.
  for (const router of placed.filter(isFilteringRouter)) {
    const { name, transport } = router
    const other = placed.find(node => node.transport !== undefined && node.transport !== transport)
    if (other !== undefined && filtersForwardedTcp(router))
      complain(
        ['nodes', name],
        `its filter may treat the transport ${other.transport} of ${other.name} otherwise than TCP: ` +
          `give ${name} that transport too, and its start prints the rules to add`,
      )
  }
  return placed
}

export const transportInLab: LabHooks<LabWithTransport> = {
  labKeys: {
    keys: { transport: transportKey('The transport that carries RPC on all stacks, as in a node file') },
    keysBefore: 'addressing',
  },
  labNodeKeys: {
    keys: { transport: transportKey("Replaces the lab's transport on this node") },
    keysBefore: 'ports',
    actOn: 'stacks',
  },
  placeInLab: placeTransport,
  inNodeFile: ({ transport }: ProductLabNode) => (transport === undefined ? undefined : { transport }),
}
