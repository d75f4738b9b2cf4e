/** Links with a user's driver, and the lower links that they use. */
import type { LabLink, Topology } from './topology.ts'

/** False for a link with a user's driver, for which the lab makes no wire or device. */
export const hasCable = (link: LabLink): boolean => link.driver === undefined

export const lowerOf = (link: LabLink): readonly string[] => link.driver?.lower ?? []

/** Adds the lower links of each cut link, and each link whose lower links are all cut. */
export function withStackedCuts({ links }: Topology, cut: Iterable<string>): Set<string> {
  const down = new Set(cut)
  // A file lists lower links before the link that uses them.
  const uppers = links.filter(link => lowerOf(link).length > 0)
  for (const link of uppers.toReversed())
    if (down.has(link.name)) for (const name of lowerOf(link)) down.add(name)
  for (const link of uppers) if (lowerOf(link).every(name => down.has(name))) down.add(link.name)
  return down
}

/** The other cut links that keep a link down: those above it, or else those below it. */
export function cutsHolding(topology: Topology, cut: readonly string[], name: string): string[] {
  if (cut.includes(name) || !withStackedCuts(topology, cut).has(name)) return []
  const uppersOf = (lower: string): string[] => {
    const upper = topology.links.find(link => link.name === lower)?.upper
    return upper === undefined ? [] : [upper, ...uppersOf(upper)]
  }
  const above = uppersOf(name).filter(upper => cut.includes(upper))
  return above.length > 0 ? above : cut.filter(lower => uppersOf(lower).includes(name))
}

/** The links with cables that carry a link's packets. */
export const cablesOf = (topology: Topology, link: LabLink): LabLink[] =>
  hasCable(link)
    ? [link]
    : topology.links
        .filter(({ name }) => lowerOf(link).includes(name))
        .flatMap(one => cablesOf(topology, one))
