/**
 * Assigns the node addresses from a lab file to Ethernet links. Neighbouring nodes share a subnet, like machines on one
 * switch.
 */

import {
  canonicalHost,
  cidrAddress,
  familyOf,
  hostAt,
  numberPrefix,
  overlaps,
  prefixLength,
  subnetOf,
} from '../../topology/addressing.ts'
import type { NumberAllocator } from '../../topology/numbers.ts'
import { type LabLink, type LinkEnd, linksOf, type Topology } from '../../topology/topology.ts'
import { asRouted } from './switched.ts'

/** An address from the lab file, and its link once that is known. */
interface ExplicitAddress {
  readonly node: string
  readonly address: string
  readonly subnet: string
  link: LabLink | null
}

type Refuse = (node: string, message: string) => void

/** A full-length address such as 10.0.0.1/32 belongs to the node itself, not to a link. */
const isOnLink = (address: string): boolean => prefixLength(address) < (familyOf(address) === 4 ? 32 : 128)

const isAlike = (one: string, other: string): boolean => familyOf(one) === familyOf(other)

/**
 * Puts chosen addresses on their links. The other nodes on a link get addresses in the same subnets.
 * @param explicitOf - returns a node's addresses from the file, or undefined
 */
export function placeAddresses(
  topology: Topology,
  numbers: NumberAllocator,
  explicitOf: (node: string) => readonly string[] | undefined,
  refuse: Refuse,
): Topology {
  // A subnet extends across switches.
  const routed = asRouted(topology)
  const explicit = routed.nodes.flatMap(({ name: node }) =>
    (linksOf(routed, node).length === 0 ? [] : (explicitOf(node) ?? []))
      .filter(isOnLink)
      .map((address): ExplicitAddress => ({ node, address, subnet: subnetOf(address), link: null })),
  )
  if (explicit.length === 0) return topology
  const subnets = chooseLinks(routed, explicit, refuse)
  const ends = new Map<LinkEnd, LinkEnd>()
  for (const [link, own] of subnets) {
    const here = explicit.filter(one => one.link === link)
    for (const end of addressedEnds(link, own, here, numbers, refuse)) ends.set(end.before, end.after)
  }
  const links = topology.links.map(link => {
    // Find this link's segment by a shared end, or by a shared subnet, since a link between two switches may hold the
    // subnets.
    const routedLink = routed.links.find(
      one =>
        one.ends.some(end => link.ends.includes(end)) ||
        one.subnets.some(each => link.subnets.includes(each)),
    )
    const own = routedLink === undefined ? undefined : subnets.get(routedLink)
    if (own === undefined) return link
    return {
      ...link,
      ends: link.ends.map(end => ends.get(end) ?? end),
      subnets: link.subnets.map(subnet => own.find(one => isAlike(one, subnet)) ?? subnet),
    }
  })
  refuseDuplicateSubnets(links, explicit, refuse)
  const nodes = topology.nodes.map(node => {
    const onLinks = explicit.filter(one => one.node === node.name && one.link !== null)
    return onLinks.length === 0 ? node : { ...node, onLinks: onLinks.map(({ address }) => address) }
  })
  return { ...topology, nodes, links }
}

/**
 * Assigns subnets to links. A subnet named by two neighbours goes to the link between them; any other goes to the first
 * link that has no subnet.
 * @returns the subnets of each link
 */
function chooseLinks(
  routed: Topology,
  explicit: readonly ExplicitAddress[],
  refuse: Refuse,
): ReadonlyMap<LabLink, readonly string[]> {
  const subnets = new Map<LabLink, string[]>()
  const isFree = (link: LabLink, subnet: string): boolean =>
    !(subnets.get(link) ?? []).some(one => isAlike(one, subnet))
  const take = (link: LabLink, subnet: string): void => {
    subnets.set(link, [...(subnets.get(link) ?? []), subnet])
    for (const one of explicit)
      if (one.link === null && one.subnet === subnet && link.ends.some(({ node }) => node === one.node))
        one.link = link
  }
  for (const link of routed.links) {
    const members = new Set(link.ends.map(({ node }) => node))
    const near = explicit.filter(one => one.link === null && members.has(one.node))
    const namedBy = new Map<string, string>()
    for (const { node, subnet } of near) {
      const other = namedBy.get(subnet) ?? node
      namedBy.set(subnet, other)
      if (other !== node && isFree(link, subnet)) take(link, subnet)
    }
  }
  for (const one of explicit) {
    if (one.link !== null) continue
    const links = linksOf(routed, one.node)
    const free = links.find(link => isFree(link, one.subnet))
    if (free === undefined) refuse(one.node, mismatchText(one, links, subnets))
    else take(free, one.subnet)
  }
  return subnets
}

function mismatchText(
  { node, address }: ExplicitAddress,
  links: readonly LabLink[],
  subnets: ReadonlyMap<LabLink, readonly string[]>,
): string {
  const there = links.flatMap(link => (subnets.get(link) ?? []).filter(one => isAlike(one, address)))
  return (
    `${address} of ${node} fits none of its links: they have ${there.join(', ')}. ` +
    `Choose an address there, or write ${cidrAddress(address)}/${familyOf(address) === 4 ? 32 : 128} for one on no link`
  )
}

/** Gives each node on a link an address in each of its subnets: the chosen one, or else the first free one. */
function addressedEnds(
  { ends }: LabLink,
  subnets: readonly string[],
  here: readonly ExplicitAddress[],
  numbers: NumberAllocator,
  refuse: Refuse,
): { readonly before: LinkEnd; readonly after: LinkEnd }[] {
  const taken = new Map<string, string>()
  for (const { node, address } of here) {
    const host = canonicalHost(address)
    const other = taken.get(host)
    if (other !== undefined) refuse(node, `${other} has the address ${host} already`)
    taken.set(host, node)
  }
  const free = (subnet: string, node: string, device: string): string => {
    // The subnet's last address is reserved for broadcast.
    const isFree = (n: number): boolean =>
      hostAt(subnet, n + 1) !== '' && !taken.has(cidrAddress(hostAt(subnet, n)))
    try {
      return hostAt(subnet, numbers.assign(`hosts of ${subnet}`, [`${node}:${device}`], 1, isFree))
    } catch {
      refuse(node, `${subnet} has no address left for ${node}: choose a larger subnet`)
      return subnet
    }
  }
  return ends.map(before => {
    const addresses = before.addresses.map(address => {
      const subnet = subnets.find(one => isAlike(one, address))
      if (subnet === undefined) return address
      const own = here.find(one => one.node === before.node && one.subnet === subnet)
      return own?.address ?? free(subnet, before.node, before.interface)
    })
    return { before, after: { ...before, addresses } }
  })
}

/** Refuses a subnet that is on two links, because one link would hide the other. */
function refuseDuplicateSubnets(
  links: readonly LabLink[],
  explicit: readonly ExplicitAddress[],
  refuse: Refuse,
): void {
  const ranges = links.flatMap(({ name, subnets }) =>
    subnets.map(subnet => ({ name, subnet, range: numberPrefix(subnet) })),
  )
  const checked = new Set<string>()
  for (const { node, subnet } of explicit) {
    if (checked.has(subnet)) continue
    checked.add(subnet)
    const range = numberPrefix(subnet)
    const [one, other] = ranges.filter(each => overlaps(each.range, range))
    if (one !== undefined && other !== undefined)
      refuse(
        node,
        `${one.subnet} of ${one.name} and ${other.subnet} of ${other.name} overlap: ` +
          'nodes in one subnet are joined by a link, a segment or switches',
      )
  }
}
