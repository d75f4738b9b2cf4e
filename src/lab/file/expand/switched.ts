/** Nodes joined by switches share one subnet, however many switches are between them. */

import { hostAt } from '../../topology/addressing.ts'
import { hostsOfSegment, type NumberAllocator } from '../../topology/numbers.ts'
import { MEMBERS_MAX } from '../../topology/schema.ts'
import type { LabLink, LabNode, LinkEnd, Topology } from '../../topology/topology.ts'

const isSwitch = ({ kind }: LabNode): boolean => kind === 'switch'

/** For each switch, the first switch of its connected group; and the links that close a loop. */
function groupsOf(switches: readonly string[], links: Iterable<LabLink>) {
  const above = new Map(switches.map(name => [name, name]))
  const first = (name: string): string => {
    const next = above.get(name)!
    return next === name ? name : first(next)
  }
  const loops: LabLink[] = []
  for (const link of links) {
    // A switch sees only the link above its lower links.
    if (link.upper !== undefined) continue
    const [one, ...others] = link.ends.map(({ node }) => node).filter(node => above.has(node))
    for (const other of others) {
      if (first(one!) === first(other)) loops.push(link)
      above.set(first(other), first(one!))
    }
  }
  return {
    groupOf: ({ ends, upper }: LabLink) => (upper === undefined ? groupOfEnds(ends, above, first) : null),
    membersOf: (group: string) => switches.filter(name => first(name) === group),
    loops,
  }
}

const groupOfEnds = (
  ends: readonly LinkEnd[],
  above: ReadonlyMap<string, string>,
  first: (name: string) => string,
): string | null => {
  const end = ends.find(({ node }) => above.has(node))
  return end === undefined ? null : first(end.node)
}

const inSubnets = (link: LabLink, subnets: readonly string[], numbers: NumberAllocator): LabLink => ({
  ...link,
  subnets,
  ends: link.ends.map(end => {
    const number = numbers.of(hostsOfSegment(link.name), end.node)
    return { ...end, addresses: subnets.map(subnet => hostAt(subnet, number)) }
  }),
})

/**
 * Puts the nodes that are connected through switches into one subnet.
 * @param numbers - the numbering of the whole lab
 * @param subnetsOf - returns the subnets of a switch group or segment, by its number
 * @param refuse - called for a link that closes a loop of switches, or that finds their subnet full
 */
export function joinSwitched(
  links: ReadonlyMap<LabLink, number>,
  nodes: readonly LabNode[],
  numbers: NumberAllocator,
  subnetsOf: (number: number) => readonly string[],
  refuse: (link: LabLink, message: string) => void,
): ReadonlyMap<LabLink, number> {
  const switches = nodes.filter(isSwitch).map(({ name }) => name)
  if (switches.length === 0) return links
  const { groupOf, loops, membersOf } = groupsOf(switches, links.keys())
  for (const link of loops)
    refuse(link, `${link.name} closes a loop of switches, in which broadcast frames would circulate`)
  const groups = new Map<string, { readonly subnets: readonly string[]; readonly hosts: string }>()
  const joined = new Map<LabLink, number>()
  // Number segments too, in file order, so that appending a link changes no existing subnet.
  const next = (...names: string[]): number => numbers.assign('subnets', names, 0)
  for (const [link, position] of links) {
    const name = groupOf(link)
    if (name === null) {
      const one = link.kind === 'pair' ? link : inSubnets(link, subnetsOf(next(link.name)), numbers)
      joined.set(one, position)
      continue
    }
    const isFirst = !groups.has(name)
    if (isFirst) {
      const number = next(...membersOf(name).map(each => `switch ${each}`))
      groups.set(name, { subnets: subnetsOf(number), hosts: `hosts of switches ${number}` })
    }
    const group = groups.get(name)!
    const ends = link.ends.map(end => {
      if (switches.includes(end.node)) return { ...end, addresses: [] }
      const number = numbers.assign(group.hosts, [`${end.node} ${link.name}`], 1)
      if (number === MEMBERS_MAX + 1)
        refuse(
          link,
          `connected switches have at most ${MEMBERS_MAX} hosts: put a router between some of them`,
        )
      if (number > MEMBERS_MAX) return { ...end, addresses: [] }
      return { ...end, addresses: group.subnets.map(subnet => hostAt(subnet, number)) }
    })
    joined.set({ ...link, ends, subnets: isFirst ? group.subnets : [] }, position)
  }
  return joined
}

const cache = new WeakMap<Topology, Topology>()

/** The lab as IP sees it: each group of connected switches is replaced by one segment, and lower links are gone. */
export function asRouted(topology: Topology): Topology {
  return cache.getOrInsertComputed(topology, () => {
    const switches = topology.nodes.filter(isSwitch).map(({ name }) => name)
    const links = topology.links.filter(({ upper }) => upper === undefined)
    const routed = links.length === topology.links.length ? topology : { ...topology, links }
    return switches.length > 0 ? withoutSwitches(routed, switches) : routed
  })
}

function withoutSwitches(topology: Topology, switches: readonly string[]): Topology {
  const { groupOf } = groupsOf(switches, topology.links)
  const groups = new Map<string, LabLink>()
  const links: LabLink[] = []
  for (const link of topology.links) {
    const name = groupOf(link)
    if (name === null) {
      links.push(link)
      continue
    }
    const ends = link.ends.filter(({ node }) => !switches.includes(node))
    const before = groups.get(name) ?? { ...link, name, kind: 'segment' as const, ends: [], subnets: [] }
    groups.set(name, {
      ...before,
      ends: [...before.ends, ...ends],
      endCosts: [...(before.endCosts ?? []), ...ends.map(() => link.cost ?? 1)],
      subnets: [...before.subnets, ...link.subnets],
    })
  }
  const nodes = topology.nodes.filter(node => !isSwitch(node))
  return { ...topology, nodes, links: [...links, ...groups.values()] }
}
