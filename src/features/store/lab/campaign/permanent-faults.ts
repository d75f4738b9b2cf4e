/**
 * Draws the state in which the world of a run settles: other delays, a lost link, wrong clocks. A lab belongs to its
 * user, so only states are drawn in which the manual says that a fresh store works.
 *
 * - Delays keep each round trip to a store within a fifth of `electionMs`, and within 600 ms.
 * - A lost link needs a store of at least three members, and no client or other path may use it.
 * - Both need default routes, no switches, and no impairment other than `delay`.
 */

import {
  chance,
  clockStep,
  type Fault,
  hopsFrom,
  isPlainNetwork,
  longestDelayUs,
  permanentCut,
  permanentDelay,
} from '../../../../lab/sim/fault-kinds.ts'
import { type LabEvent, type LabLink, nodeIndex } from '../../../../lab/topology/topology.ts'
import { Prng, seedOf } from '../../../../stack/base/prng.ts'
import type { ProductTopology } from '../../../shared/product-types.ts'
import { hasOnlyStores, membersOf, roundTripMsMax, storeNodesOf } from './lab-stores.ts'

const DAY_MS = 86_400_000

/** @returns faults without an end. Most come right after `ms`, since the end of a passing fault would undo them */
export function randomPermanentFaults(topology: ProductTopology, seed: number, ms: number): LabEvent[] {
  const random = new Prng(seedOf(seed, 'lasting faults'))
  const at = (atMs: number, faults: readonly Fault[]): LabEvent[] => faults.map(one => ({ ...one, atMs }))
  const maxMs = linkDelayMsMax(topology)
  const randomDelays = (): Fault[] => topology.links.map(link => permanentDelay(random, link, maxMs))
  const changesDelay = maxMs > 0 && chance(random, 0.5)
  const spare = spareLinks(topology)
  // A certificate is not valid by a clock that is far off.
  const hasTrust = topology.nodes.some(node => node.trust !== undefined || node.allowAfterJoin !== undefined)
  const stepped = hasTrust ? [] : topology.nodes.filter(() => chance(random, 0.2))
  return [
    // Links that begin slow may become faster.
    ...at(0, changesDelay && chance(random, 0.2) ? randomDelays() : []),
    ...at(ms + 1, [
      ...(changesDelay ? randomDelays() : []),
      ...(spare.length > 0 && chance(random, 0.3) ? [permanentCut(random, spare)] : []),
      ...stepped.map(({ name }) => clockStep(random, name, DAY_MS).step),
    ]),
  ]
}

/** Finds the cut among a run's faults with which its stores must work. */
export function tolerableCut(topology: ProductTopology, faults: readonly LabEvent[]): LabEvent | undefined {
  // A member that has lost data does not vote, so the other two need their link.
  const events = [...(topology.events ?? []), ...faults]
  if (events.some(({ action }) => action === 'rot' || action === 'restore')) return undefined
  const spare = spareLinks(topology).map(({ name }) => name)
  return faults.find(
    ({ action, targets, forMs }) => action === 'cut' && forMs === undefined && spare.includes(targets[0]!),
  )
}

/** The longest delay that every link may have at once, in ms; 0 if the delays must stay as they are. */
function linkDelayMsMax(topology: ProductTopology): number {
  const stores = storeNodesOf(topology)
  if (stores.length === 0 || !isPlainNetwork(topology)) return 0
  const hops = Math.max(1, ...stores.map(({ name }) => Math.max(...hopsFrom(topology, name))))
  const maxMs = Math.floor(roundTripMsMax(topology) / (2 * hops))
  return topology.links.some(link => longestDelayUs(link) > maxMs * 1_000) ? 0 : maxMs
}

/** The links that only two members of a larger store use. The others connect both of them to a majority. */
function spareLinks(topology: ProductTopology): LabLink[] {
  const members = membersOf(topology).map(({ name }) => name)
  if (members.length < 3 || !isPlainNetwork(topology)) return []
  // A client on one member needs the link to the other, which may lead.
  if (hasOnlyStores(topology)) return []
  return topology.links.filter(({ ends }) => {
    if (ends.length !== 2 || !ends.every(({ node }) => members.includes(node))) return false
    const own = ends.map(({ node }) => nodeIndex(topology, node))
    const [one, other] = ends.map(({ node }) => hopsFrom(topology, node))
    // A node that is nearer to one end may reach the other end over this link.
    return one!.every((hops, index) => own.includes(index) || hops === other![index])
  })
}
