/** The key `transport` of lab files. */

import type { LabHooks, LabParseContext } from '../../../lab/lab-feature.ts'
import type { LabInput } from '../../../lab/topology/schema.ts'
import { rulesIn } from '../../../lab/topology/topology.ts'
import type { ProductLabNode } from '../../shared/product-types.ts'
import { transportKey } from '../transport-key.ts'

interface TransportKey {
  readonly transport?: string | undefined
}
interface LabWithTransport extends LabInput<TransportKey>, TransportKey {}

const isFilteringRouter = ({ kind, forward, filter, modules }: ProductLabNode): boolean =>
  kind === 'stack' && forward !== false && (filter !== undefined || modules.some(rulesIn))

function placeTransport(
  nodes: readonly ProductLabNode[],
  { input, complain, filtersForwardedTcp }: LabParseContext<LabWithTransport>,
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
