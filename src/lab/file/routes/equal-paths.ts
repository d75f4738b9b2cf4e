/** Tells the user of a lab whose equal paths lie idle about the key `multipath`. */
import { linksOf, type Topology } from '../../topology/topology.ts'
import { asRouted } from '../expand/switched.ts'
import { ShortestPaths } from './paths.ts'

/** The nodes that may have a choice of first hops. One stands for all that have nothing but the same segment. */
function multipathCandidates(lab: Topology): string[] {
  const onSegments = lab.links
    .filter(({ kind }) => kind === 'segment')
    .flatMap(({ ends }) => ends.find(({ node }) => linksOf(lab, node).length === 1)?.node ?? [])
  return [...lab.nodes.map(({ name }) => name).filter(name => linksOf(lab, name).length > 1), ...onSegments]
}

/** @returns null if the file sets `multipath`, or no two paths cost the same */
export function equalPathsNote(topology: Topology): string | null {
  if (topology.multipath !== undefined || topology.routing?.mode === 'none') return null
  const lab = asRouted(topology)
  for (const from of multipathCandidates(lab)) {
    const to = lab.nodes[new ShortestPaths(lab, from, true).firstTie()]
    if (to !== undefined)
      return (
        `note: ${from} has paths of equal cost to ${to.name}, and uses only one; ` +
        '"multipath: true" spreads flows over them, and "multipath: false" hides this note'
      )
  }
  return null
}
