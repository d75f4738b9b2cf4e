/** The driver of a link is not loaded yet, so a tunnel is known by an option that is an address of its other end. */
import { isIP } from 'node:net'
import { asHostRoute, canonicalHost } from './addressing.ts'
import type { LabLink, Topology } from './topology.ts'

const stringsIn = (value: unknown): string[] =>
  typeof value === 'string' ? [value] : Object.values(value ?? {}).flatMap(stringsIn)

/** The addresses of a node that are among the options of the link's other end. @param link - has a driver */
export function namedByOtherEnd(lab: Topology, link: LabLink, node: string): string[] {
  const named = Object.entries(link.driver!.at)
    .flatMap(([end, entry]) => (end === node ? [] : stringsIn(entry)))
    .filter(text => isIP(text) !== 0)
    .map(text => canonicalHost(asHostRoute(text)))
  const ends = lab.links.flatMap(one => (one.name === link.name ? [] : one.ends))
  return [...lab.nodes.filter(({ name }) => name === node), ...ends.filter(end => end.node === node)]
    .flatMap(one => one.addresses)
    .map(canonicalHost)
    .filter(address => named.includes(address))
}
