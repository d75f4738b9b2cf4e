/** The parts of a lab node's file that are the same in every mode. */

import type { NodeConfigInput } from '../../node/config/schema.ts'
import type { Features } from '../../node/features.ts'
import { seedOf } from '../../stack/base/prng.ts'
import type { NodeKeys } from '../lab-feature.ts'
import {
  type LabLink,
  type LabModule,
  type LabNode,
  type Topology,
  TUNNEL_LINK,
} from '../topology/topology.ts'
import { namedByOtherEnd } from '../topology/tunnel-ends.ts'
import { labPrefixes } from './callers.ts'
import { featureKeysOf } from './feature-settings.ts'
import { stackImpairment } from './impairments.ts'
import { ETHER, modulesAtEnd } from './link-modules.ts'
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

/**
 * The modules on a stack's end of a link, in every mode.
 * The node's own modules are nearest to IP, and `impair` is the lowest. Only an Ethernet lab impairs neighbour
 * discovery: elsewhere `impair` sees IP packets, unless the link has modules for frames.
 * @param hasEther - the link has the "ether" module
 */
export function endModules(topology: Topology, node: LabNode, link: LabLink, hasEther: boolean): LabModule[] {
  // The node's own modules go on the link above a lower link, so that no packet passes them twice.
  const { above, below } = modulesAtEnd(link, node.name, link.upper === undefined ? node.modules : [])
  const impair = stackImpairment(topology, link, node.name)
  if (impair !== null) (topology.ethernet === true || below.length > 0 ? below : above).push({ impair })
  return [...above, ...(hasEther && link.upper === undefined && below.length > 0 ? [ETHER] : []), ...below]
}

/**
 * The keys of a link with a user's driver, which take the place of a wire's or an interface's.
 * @param link - has a driver
 */
export function driverKeys(lab: Topology, link: LabLink, node: string): object {
  const { at, lower, mtu } = link.driver!
  const named = lower.length > 0 ? [] : namedByOtherEnd(lab, link, node)
  const interfaceOf = (name: string): string =>
    lab.links.find(one => one.name === name)!.ends.find(end => end.node === node)!.interface
  return {
    driver: at[node],
    lower: lower.map(interfaceOf),
    ...(mtu !== undefined && { mtu }),
    ...(named.length === 1 && { tunnelSource: named[0] }),
  }
}
