/** Finds routers whose modules or rules miss the traffic through them, because Linux forwards it beside the stack. */

import type { Complaint } from '../topology/complaints.ts'
import { linksOf, type Topology } from '../topology/topology.ts'

/** True if two of a node's links lead to nodes that share no link. */
function isRouter(topology: Topology, name: string): boolean {
  const sides = linksOf(topology, name).map(
    ({ ends }) => ends.find(({ node }) => node !== name)?.node ?? name,
  )
  const areJoined = (a: string, b: string): boolean =>
    linksOf(topology, a).some(({ ends }) => ends.some(({ node }) => node === b))
  return sides.some((a, at) => sides.slice(0, at).some(b => !areJoined(a, b)))
}

/** Names each such key once, at its first router. */
export function bypassedStacks(topology: Topology): Complaint[] {
  if (topology.mode !== 'netns' || topology.ethernet === true) return []
  const stacks = topology.nodes.filter(({ kind }) => kind === 'stack')
  const users = {
    modules: stacks.filter(({ modules }) => modules.length > 0),
    filter: stacks.filter(({ filter }) => /\bhook\s+forward\b/.test(filter?.rules ?? '')),
  }
  return Object.entries(users).flatMap(([key, nodes]) => {
    const name = nodes.find(node => isRouter(topology, node.name))?.name
    const message = `has no effect on the packets that ${name} forwards, because Linux forwards them; to route through its stack, add "ethernet: true"`
    return name === undefined ? [] : { path: ['nodes', name, key], message }
  })
}
