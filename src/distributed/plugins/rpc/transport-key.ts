/** The key `transport` of node and lab files, which moves all RPC of a node from TCP to a user's transport. */
import * as v from 'valibot'
import type { LabPlugin, LabReading } from '../../../lab/plugin.ts'
import type { LabNode } from '../../../lab/topology/topology.ts'

const transportKey = (text: string) =>
  v.pipe(
    v.string('must be the name of a transport'),
    v.regex(/^[a-z][a-z0-9-]{0,31}$/, 'must be the name of a transport; list its file under "modules"'),
    v.description(text),
  )

const ofNode = transportKey(
  'Name of the transport that carries RPC, and so the store, Raft and the services that use them (tcp). ' +
    'List its file under modules',
)

declare module '../../../node/config/schema.ts' {
  interface PluginKeys {
    transport: typeof ofNode
  }
}

declare module '../../../lab/topology/schema.ts' {
  interface LabInput {
    readonly transport?: string | undefined
  }
  interface NodeInput {
    readonly transport?: string | undefined
  }
}

declare module '../../../lab/topology/topology.ts' {
  interface LabNode {
    /** As in a node file; absent for TCP. */
    readonly transport?: string
  }
}

/** Whether a node's rules may tell forwarded TCP from a transport. Parsing would load the filter into every node. */
function filtersForwardedTcp({ filter, modules }: LabNode): boolean {
  const text = filter?.rules ?? ''
  const chains = /\bhook\s+(forward|prerouting|postrouting)\b/.test(text) ? text.split(/\bchain\s/) : []
  const onLinks = modules.map(one => JSON.stringify(one)).filter(one => one.includes('"filter"'))
  const rules = [...chains.filter(chain => !/\bhook\s+(in|out)put\b/.test(chain)), ...onLinks]
  return rules.some(one => /(\b|\\[nt])(tcp|udp|th|l4proto|protocol|nexthdr)\b/.test(one))
}

function placeTransport(nodes: readonly LabNode[], { input, complain }: LabReading): LabNode[] {
  const placed = nodes.map(node => {
    const own = input.nodes[node.name]?.transport
    if (own !== undefined && node.kind !== 'stack')
      complain(['nodes', node.name, 'transport'], 'transport is for nodes of kind stack')
    const transport = own ?? input.transport ?? 'tcp'
    return node.kind === 'stack' && transport !== 'tcp' ? { ...node, transport } : node
  })
  // A node checks its rules only against its own transport.
  for (const router of placed.filter(node => node.kind === 'stack' && filtersForwardedTcp(node))) {
    const { name, transport, forward } = router
    const other = placed.find(node => node.transport !== undefined && node.transport !== transport)
    if (other !== undefined && forward !== false)
      complain(
        ['nodes', name],
        `its filter may treat the transport ${other.transport} of ${other.name} otherwise than TCP: ` +
          `give ${name} that transport too, and its start prints the rules to add`,
      )
  }
  return placed
}

export const transportHooks: Partial<LabPlugin> = {
  keys: { transport: ofNode },
  keysBefore: 'services',
  check({ kind, transport = 'tcp' }, reportError) {
    if (kind === 'switch' && transport !== 'tcp') reportError(['transport'], 'a switch has no transports')
  },
  beforeServices(node) {
    const { transport = 'tcp' } = node.config
    if (transport === 'tcp') return undefined
    return node.services.still(async () => (await import('./use-transport.ts')).useTransport(node, transport))
  },
  status: ({ config: { transport = 'tcp' } }) => (transport === 'tcp' ? {} : { transport }),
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
  inNodeFile: ({ transport }) => (transport === undefined ? undefined : { transport }),
}
