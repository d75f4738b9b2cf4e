/** What events do to the faults of chosen traffic, and the instances of `impair` that carry these out. Pure. */

import type { Features } from '../../../node/features.ts'
import { seedOf } from '../../../stack/base/prng.ts'
import { withoutPreset } from '../../../stack/module/impair/impair-presets.ts'
import { announcedAddresses } from '../../lab-feature.ts'
import { asHostRoute, isCidr } from '../../topology/addressing.ts'
import { type LabEvent, type LabLink, linksOf, nodeOf, type Topology } from '../../topology/topology.ts'
import { mergeValues } from './plain-events.ts'
import {
  addressesOfNode,
  type TrafficDirection,
  type TrafficFault,
  type TrafficSelector,
  trafficName,
} from './traffic.ts'

const NO_FAULT: TrafficDirection = { isCut: false, impair: null }
const isFaultFree = ({ isCut, impair }: TrafficDirection): boolean => !isCut && impair === null

/**
 * @param event - `cut`, `join`, `impair` without `keep`, or `clear`
 * @returns null if no fault is left
 * @throws StackError `ERR_BAD_CONFIG` if the values do not go together
 */
export function faultAfter(
  faults: readonly TrafficFault[],
  traffic: TrafficSelector,
  { action, options: { from, ...values } }: LabEvent,
): TrafficFault | null {
  const before = faults.find(one => trafficName(one) === trafficName(traffic))
  const changed = (direction: TrafficDirection, isMeant: boolean): TrafficDirection => {
    // As on a link, each cut replaces the previous one.
    if (action === 'cut' || action === 'join') return { ...direction, isCut: action === 'cut' && isMeant }
    if (!isMeant) return direction
    return { ...direction, impair: action === 'clear' ? null : mergeValues(null, values) }
  }
  const out = changed(before?.out ?? NO_FAULT, from === undefined || from === traffic.node)
  const into = changed(before?.in ?? NO_FAULT, from !== traffic.node)
  return isFaultFree(out) && isFaultFree(into) ? null : { ...traffic, out, in: into }
}

/** The options of an instance of `impair`. */
export interface TrafficImpair {
  readonly direction: 'out' | 'in'
  readonly only: { readonly name: string }
}

/** The links on which a node's packets are not wrapped by a user's driver. */
export const linksOfTraffic = (topology: Topology, node: string): LabLink[] =>
  linksOf(topology, node).filter(({ upper }) => upper === undefined)

/** Distinguishes a node's own packets from those that it forwards. A node with one link needs none. */
function ownPrefixes(features: Features, topology: Topology, node: string): string[] {
  if (linksOfTraffic(topology, node).length === 1) return []
  const announced = announcedAddresses(features, nodeOf(topology, node)).map(asHostRoute).filter(isCidr)
  return [...addressesOfNode(topology, node).map(asHostRoute), ...announced]
}

/** The instances for one of a node's links. @param seedLabel - gives each link other random numbers */
export function trafficImpairs(
  features: Features,
  topology: Topology,
  faults: readonly TrafficFault[],
  node: string,
  seedLabel: string,
): TrafficImpair[] {
  return faults
    .filter(fault => fault.node === node)
    .flatMap(fault => {
      const own = { addresses: ownPrefixes(features, topology, node), port: fault.port ?? 0 }
      const addresses = fault.peer === undefined ? [] : addressesOfNode(topology, fault.peer).map(asHostRoute)
      const remote = { addresses, port: 0 }
      return (['out', 'in'] as const).flatMap(direction => {
        const { isCut, impair } = fault[direction]
        if (isFaultFree(fault[direction])) return []
        const name = `${trafficName(fault)} ${direction}`
        const [source, destination] = direction === 'out' ? [own, remote] : [remote, own]
        return {
          // The peer is the client, which has a preset's upload.
          ...withoutPreset(impair ?? {}, direction === 'out' ? 'in' : 'out'),
          ...(isCut && { partition: true }),
          direction,
          only: { name, source, destination },
          seed: seedOf(topology.seed, `${name} ${seedLabel}`) >>> 0,
        }
      })
    })
}
