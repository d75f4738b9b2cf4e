/** Makes a node's RPC use the transport that its file names. */
import { declaredServices, serviceInstances } from '../../node/config/services.ts'
import type { Features } from '../../node/features.ts'
import { loadModuleFile, trialCode } from '../../node/modules/module-loader.ts'
import { StackError } from '../../stack/base/errors.ts'
import { suggestion } from '../../stack/base/text/did-you-mean.ts'
import {
  type ChosenTransport,
  chooseTransport,
  reliableTransports,
} from '../../stack/transport/rpc-transport.ts'
import type { ProductNode } from '../shared/product-types.ts'

/** The usual ports of the services, and those that the file names. Any other is checked when it is first called. */
function calledPorts({ features, config }: ProductNode): Set<number> {
  const defaultPorts = declaredServices(features).map(([, { rpcPort }]) => rpcPort)
  const named = serviceInstances(features, config.services)
    .filter(({ info }) => info.rpcPort !== undefined)
    .map(({ entry }) => (entry as { port?: number }).port)
  return new Set([config.cluster?.port, ...defaultPorts, ...named].filter(port => port !== undefined))
}

function unknownTransport(name: string, reliable: readonly { readonly name: string }[]): StackError {
  const known = ['tcp', ...reliable.map(one => one.name)]
  const text = `transport: no reliable transport is named "${name}"${suggestion(name, known)}`
  return new StackError('ERR_BAD_CONFIG', text, {
    hint: `list a file with defineTransport under "modules"; this node has ${known.join(', ')}`,
  })
}

/** A running node keeps a transport whose file is no longer listed, but would not start again. @throws StackError */
export async function checkTransportFile(
  features: Features,
  { transport = 'tcp', modules, signing }: ProductNode['config'],
  directory: string,
): Promise<void> {
  if (transport === 'tcp') return
  const code = await trialCode(features, signing, directory)
  const loaded: { readonly name: string; readonly kind?: string }[] = []
  for (const file of modules) loaded.push(...(await loadModuleFile(file, directory, code)).modules)
  const reliable = loaded.filter(({ kind }) => kind === 'transport')
  if (!reliable.some(({ name }) => name === transport)) throw unknownTransport(transport, reliable)
}

/** @throws StackError `ERR_BAD_CONFIG` if the node lacks the transport, or it would get around a rule of a filter */
export function useTransport(node: ProductNode, name: string): void {
  const reliable = reliableTransports(node.runtime)
  const found = reliable.find(definition => definition.name === name)
  if (found === undefined) throw unknownTransport(name, reliable)
  chooseTransport(node.runtime, {
    name,
    over: found.over as ChosenTransport['over'],
    served: new Set(),
    called: calledPorts(node),
    get forwards() {
      return node.config.forwarding
    },
  })
}
