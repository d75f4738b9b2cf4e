/** The part of a lab that still works during faults. */
import { isDeepStrictEqual } from 'node:util'
import { withStackedCuts } from '../../topology/stacked-links.ts'
import type { LabLink, LabOutage, Topology } from '../../topology/topology.ts'
import { groupOf } from './partition.ts'

export const isRoutedAround = (lab: Topology, outage: LabOutage): boolean =>
  isDeepStrictEqual(outage, lab.outage ?? { down: [], partition: null, dead: [] })

const cache = new WeakMap<Topology, Topology>()

/** The lab without cut links and dead switches. A partition splits a segment, and a dead node does not forward. */
export function survivingTopology(lab: Topology): Topology {
  if (lab.outage === undefined) return lab
  if (cache.has(lab)) return cache.get(lab)!
  const { partition, dead } = lab.outage
  const down = withStackedCuts(lab, lab.outage.down)
  const switches = lab.nodes.flatMap(({ name, kind }) =>
    kind === 'switch' && dead.includes(name) ? name : [],
  )
  const split = (link: LabLink): LabLink[] => {
    const ends = link.ends.filter(({ node }) => !switches.includes(node))
    const groups = new Set(ends.map(({ node }) => groupOf(partition, node)))
    return [...groups].map(group => ({
      ...link,
      ends: ends.filter(({ node }) => groupOf(partition, node) === group),
    }))
  }
  const links = lab.links.filter(({ name }) => !down.has(name)).flatMap(split)
  const nodes = lab.nodes.map(node => (dead.includes(node.name) ? { ...node, forward: false } : node))
  cache.set(lab, { ...lab, nodes, links: links.filter(({ ends }) => ends.length > 1) })
  return cache.get(lab)!
}
