/** The faults that concern the way from one node to another. */

import type { Outline, OutlineLink } from '../../node/watch/entries.ts'
import { type FaultCondition, groupOf } from './conditions.ts'
import { actsOn, matchesTraffic, type PacketPorts, parseTraffic } from './traffic.ts'

interface Hop {
  readonly link: string
  readonly from: string
  readonly to: string
}

/** Gives the interface over which a node was seen to send the packets; undefined if it was not seen. */
export type EgressLookup = (node: string) => string | undefined

/** The way that the packets took. From a node that was not seen to send them, it has the fewest links. */
function hopsBetween(outline: Outline, from: string, to: string, exitOf: EgressLookup): Hop[] {
  const hops: Hop[] = []
  for (let node = from; node !== to && !hops.some(hop => hop.from === node); node = hops.at(-1)!.to) {
    const exit = exitOf(node) ?? ''
    const isOther = ({ ends }: OutlineLink): boolean =>
      ends.some(end => end.node === node && !end.interfaces.includes(exit))
    const [seen] = shortestPath(
      outline.links.filter(link => !isOther(link)),
      node,
      to,
    )
    const hop = seen ?? shortestPath(outline.links, node, to)[0]
    if (hop === undefined) break
    hops.push(hop)
  }
  return hops
}

/** Among equals, the link that comes first wins. */
function shortestPath(links: readonly OutlineLink[], from: string, to: string): Hop[] {
  const reached = new Map<string, Hop | null>([[from, null]])
  const unused = new Set(links)
  for (const node of reached.keys()) {
    if (reached.has(to)) break
    for (const link of unused) {
      if (!link.ends.some(end => end.node === node)) continue
      unused.delete(link)
      for (const end of link.ends)
        if (!reached.has(end.node)) reached.set(end.node, { link: link.name, from: node, to: end.node })
    }
  }
  const hops: Hop[] = []
  for (let hop = reached.get(to); hop; hop = reached.get(hop.from)) hops.unshift(hop)
  return hops
}

/** The ends of links that packets pass on the way, in that order. */
export function interfacesBetween(
  outline: Outline,
  from: string,
  to: string,
  exitOf: EgressLookup,
): OutlineLink['ends'] {
  return hopsBetween(outline, from, to, exitOf).flatMap(hop => {
    const { ends } = outline.links.find(({ name }) => name === hop.link)!
    return [hop.from, hop.to].flatMap(node => ends.filter(end => end.node === node))
  })
}

/** `stops`: no packet gets through. `hinders`: some may not, or their acknowledgments do not. */
export type FaultEffect = 'stops' | 'hinders'

/**
 * Returns a function that gives a fault's effect on the packets from one node to another; null for none.
 * @param ports - null if the packets may have any
 */
export function effectsBetween(
  outline: Outline,
  from: string,
  to: string,
  exitOf: EgressLookup,
  ports: PacketPorts | null,
): (condition: FaultCondition) => FaultEffect | null {
  const hops = hopsBetween(outline, from, to, exitOf)
  const nodes = [from, ...hops.map(hop => hop.to), to]
  return ({ kind, target, fault }) => {
    const hop = hops.find(({ link }) => link === target)
    const traffic = kind === 'cut' || kind === 'impair' ? parseTraffic(outline, target) : null
    if (traffic !== null) {
      if (fault.action === 'clear' || !matchesTraffic(traffic, from, to, ports)) return null
      const isSure = ports !== null || traffic.port === undefined
      return kind === 'cut' && isSure && actsOn(fault, traffic, from === traffic.node) ? 'stops' : 'hinders'
    }
    switch (kind) {
      case 'dead':
      case 'paused':
        return nodes.includes(target) ? 'stops' : null
      case 'clock':
      case 'disk':
        return target === from || target === to ? 'hinders' : null
      case 'module':
        return nodes.includes(target) ? 'hinders' : null
      case 'partition':
        return nodes.some(node => groupOf(fault, node) !== groupOf(fault, from)) ? 'stops' : null
      case 'impair':
        return hop === undefined || fault.action === 'clear' ? null : 'hinders'
      case 'cut': {
        const sender = fault.options['from'] ?? hop?.from
        return hop === undefined ? null : sender === hop.from ? 'stops' : sender === hop.to ? 'hinders' : null
      }
    }
  }
}
