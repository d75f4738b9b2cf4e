/** The key `transport` of node files, which moves all RPC of a node from TCP to a user's transport. */
import * as v from 'valibot'
import type { NodeFeature } from '../../node/node-feature.ts'
import type { ProductConfig, ProductNode } from '../shared/product-types.ts'

export const transportKey = (text: string) =>
  v.pipe(
    v.string('must be the name of a transport'),
    v.regex(/^[a-z][a-z0-9-]{0,31}$/, 'must be the name of a transport; list its file under "modules"'),
    v.description(text),
  )

const nodeTransportKey = transportKey(
  'Name of the transport that carries RPC, and so the store, Raft and the services that use them (tcp). ' +
    'List its file under modules',
)

export const transportHooks: Partial<NodeFeature> = {
  keys: { transport: nodeTransportKey },
  keysBefore: 'services',
  check({ kind, transport = 'tcp' }: ProductConfig, reportError) {
    if (kind === 'switch' && transport !== 'tcp') reportError(['transport'], 'a switch has no transports')
  },
  beforeServices(node: ProductNode) {
    const { transport = 'tcp' } = node.config
    if (transport === 'tcp') return undefined
    return node.services.still(async () => (await import('./use-transport.ts')).useTransport(node, transport))
  },
  status: ({ config: { transport = 'tcp' } }: ProductNode) => (transport === 'tcp' ? {} : { transport }),
}
