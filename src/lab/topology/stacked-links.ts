/** Links with a user's driver, and the lower links that they use. */
import type { LabLink, Topology } from './topology.ts'

/** False for a link with a user's driver, for which the lab makes no wire or device. */
export const hasCable = (link: LabLink): boolean => link.driver === undefined

export const lowerOf = (link: LabLink): readonly string[] => link.driver?.lower ?? []

const linksAbove = ({ links }: Topology, name: string): LabLink[] =>
  links.filter(link => lowerOf(link).includes(name))

/** Adds each lower link whose upper links are all cut, and each link whose lower links are all cut. */
export function withStackedCuts(topology: Topology, cut: Iterable<string>): Set<string> {
  const { links } = topology
  const down = new Set(cut)
  // A file lists lower links before the link that uses them.
  const uppers = links.filter(link => lowerOf(link).length > 0)
  for (const link of uppers.toReversed())
    for (const name of lowerOf(link))
      if (linksAbove(topology, name).every(one => down.has(one.name))) down.add(name)
  for (const link of uppers) if (lowerOf(link).every(name => down.has(name))) down.add(link.name)
  return down
}

/** The other cut links that keep a link down: those above it, or else those below it. */
export function cutsHolding(topology: Topology, cut: readonly string[], name: string): string[] {
  if (cut.includes(name) || !withStackedCuts(topology, cut).has(name)) return []
  const uppersOf = (lower: string): string[] =>
    linksAbove(topology, lower).flatMap(upper => [upper.name, ...uppersOf(upper.name)])
  const above = [...new Set(uppersOf(name))].filter(upper => cut.includes(upper))
  return above.length > 0 ? above : cut.filter(lower => uppersOf(lower).includes(name))
}

/** True if a link's packets cross a cable that other links use too, so that cutting cables cannot cut it alone. */
export function sharesCable(topology: Topology, link: LabLink): boolean {
  const down = withStackedCuts(topology, [link.name])
  return cablesOf(topology, link).some(({ name }) => !down.has(name))
}

/** The links with cables that carry a link's packets. */
export const cablesOf = (topology: Topology, link: LabLink): LabLink[] =>
  hasCable(link)
    ? [link]
    : topology.links
        .filter(({ name }) => lowerOf(link).includes(name))
        .flatMap(one => cablesOf(topology, one))
