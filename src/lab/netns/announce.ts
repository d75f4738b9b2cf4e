/**
 * Neighbours may still cache another MAC address for an end: that of a removed node, or the end's earlier `mac`. Setting
 * a MAC address, even the current one, makes Linux announce it (RFC 5227 §2.3, RFC 4861 §7.2.6).
 */
import { netnsPath } from '../../stack/host/namespace.ts'
import { macBytes, macOfEnd } from '../file/end-mac.ts'
import {
  type LabNode,
  type LinkEnd,
  linksOf,
  namespaceName,
  nodeOf,
  type Topology,
} from '../topology/topology.ts'
import { currentMacs } from './host-macs.ts'
import { setIfSupported, withLinkControl } from './namespaces.ts'
import { reserveNeighbours } from './neighbours.ts'
import type { LabProcessContext } from './node-process.ts'

const SETTINGS = [
  ['ipv4', 'arp_notify'],
  ['ipv6', 'ndisc_notify'],
] as const

const endsOf = (topology: Topology, name: string): LinkEnd[] =>
  linksOf(topology, name).flatMap(link => link.ends.filter(({ node }) => node === name))

function announceEnd({ site, topology }: LabProcessContext, end: LinkEnd, mac = macOfEnd(end)): void {
  if (mac === null) return
  const namespace = namespaceName(topology.name, end.node)
  const device = end.interface
  for (const [family, setting] of SETTINGS)
    setIfSupported(site, netnsPath(namespace, site.directory), `net/${family}/conf/${device}/${setting}`, 1)
  withLinkControl(site, namespace, control => control.set(device, { hardwareAddress: macBytes(mac) }))
}

/**
 * Announces a kernel host's addresses. Call it once the switches and stacks at the other ends have set up its links.
 */
export function announceHost(context: LabProcessContext, { name }: LabNode): void {
  for (const end of endsOf(context.topology, name)) announceEnd(context, end)
}

/** Announces the MAC addresses that hosts' commands have set. A stack that was starting meanwhile has missed them. */
export function announceOwnMacs(context: LabProcessContext, nodes: readonly LabNode[]): void {
  const macOf = currentMacs(context)
  for (const { name } of nodes.filter(({ kind, exec }) => kind === 'linux' && exec.length > 0))
    for (const end of endsOf(context.topology, name)) {
      const mac = macOf(end)
      if (mac !== macOfEnd(end)) announceEnd(context, end, mac)
    }
}

/** Announces the kernels' ends whose `mac` differs from that in the lab's earlier file. */
export function announceChangedMacs(context: LabProcessContext, before: Topology): void {
  const { topology } = context
  for (const end of topology.links.flatMap(({ ends }) => ends)) {
    const earlier = endsOf(before, end.node).find(one => one.interface === end.interface)
    if (earlier?.mac === end.mac || nodeOf(topology, end.node).kind !== 'linux') continue
    announceEnd(context, end)
    reserveNeighbours(context, [end.node])
  }
}
