/** A node's current addresses. Some come from routers or DHCP, and others may have been dropped as duplicates. */
import { ControlClient } from '../../node/control/client.ts'
import { isReachable } from '../../stack/base/address/address.ts'
import { canonicalHost, cidrAddress } from '../topology/addressing.ts'
import { type LabLink, type LabNode, linksOf, type Topology } from '../topology/topology.ts'

/** Addresses by node; none for nodes that cannot be queried. */
export type LiveAddresses = ReadonlyMap<string, readonly string[]>

/** @returns null if the node does not answer */
export async function queryAddresses(control: string): Promise<readonly string[] | null> {
  const links = await new ControlClient(control).links().catch(() => null)
  return links?.flatMap(({ addresses }) => addresses.filter(isReachable).map(canonicalHost)) ?? null
}

/** A node's addresses: those from the file that it still has, then those that it got elsewhere. */
export function currentNodeAddresses(topology: Topology, node: LabNode, live: LiveAddresses): string[] {
  const now = live.get(node.name)
  if (now === undefined) return node.addresses.map(cidrAddress)
  const own = node.addresses.map(canonicalHost)
  // Mostly the node has only its own addresses, and a segment has many ends.
  const isOnLink = (address: string): boolean =>
    linksOf(topology, node.name).some(({ ends }) =>
      ends.some(({ addresses }) => addresses.map(canonicalHost).includes(address)),
    )
  return [
    ...node.addresses.filter(address => now.includes(canonicalHost(address))).map(cidrAddress),
    ...now.filter(address => !own.includes(address) && !isOnLink(address)),
  ]
}

/** The current addresses at each end of a link. Without Ethernet, they do not change. */
export const currentLinkAddresses = (
  { ethernet }: Topology,
  { ends }: LabLink,
  live: LiveAddresses,
): string[][] =>
  ends.map(({ node, addresses }) => {
    const now = ethernet === true ? live.get(node) : undefined
    return addresses
      .filter(address => now === undefined || now.includes(canonicalHost(address)))
      .map(cidrAddress)
  })
