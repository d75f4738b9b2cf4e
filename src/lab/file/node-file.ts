/** The parts of a lab node's file that are the same in every mode. */

import type { NodeConfigInput } from '../../node/config/schema.ts'
import type { Features } from '../../node/features.ts'
import { seedOf } from '../../stack/base/prng.ts'
import type { NodeKeys } from '../lab-feature.ts'
import { type LabNode, type Topology, TUNNEL_LINK } from '../topology/topology.ts'
import { labPrefixes } from './callers.ts'
import { featureKeysOf } from './feature-settings.ts'
import { tcpKeyOf } from './tcp-limits.ts'

/** A node's seed, which is distinct per node and stable across runs. */
export function nodeSeed(topology: Topology, node: LabNode): number {
  return seedOf(topology.seed, node.name)
}

/** Where a node's sockets are. */
export interface NodeSockets {
  readonly control: string | false
  /** Path of the port for programs of other processes, if the lab file wants one. */
  readonly ipc: string
}

/** Converts a node's lab file settings to node file format: modules, DNS servers, filter, and the keys of features. */
export function inheritedConfig(features: Features, topology: Topology, node: LabNode): NodeKeys {
  const { autopush, dns, filter } = node
  const tcp = tcpKeyOf(topology, node)
  const ofFeatures = featureKeysOf(features, node)
  return {
    ...ofFeatures,
    from: labPrefixes(topology),
    ...(filter === undefined ? {} : { filter }),
    ...(tcp === undefined ? {} : { tcp }),
    ...(dns === undefined ? {} : { dns }),
    ...modulesConfig(node),
    ...(node.verify && { verify: true }),
    ...(autopush === undefined ? {} : { autopush: autopush as NonNullable<NodeConfigInput['autopush']> }),
  }
}

export function modulesConfig({
  load,
  signing,
  protocols,
  replace,
}: Pick<LabNode, 'load' | 'signing' | 'protocols' | 'replace'>): NodeKeys {
  const choice = { ...(protocols && { protocols }), ...(replace && { replace }) }
  if (signing === undefined) return load === undefined ? choice : { ...choice, modules: [...load] }
  return { ...choice, modules: { ...signing, trusted: [...signing.trusted], files: [...(load ?? [])] } }
}

/** The node's WireGuard link, if it has one. */
export const tunnelLinks = ({ wireguard }: LabNode): NonNullable<NodeConfigInput['links']> =>
  wireguard === undefined ? [] : [{ name: TUNNEL_LINK, driver: 'wireguard', file: wireguard }]
