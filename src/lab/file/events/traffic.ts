/** Targets of faults that name some of a node's traffic in place of a link: `db:5432`, `app--db:5432` and `app--db`. */
import { parseSelector, type TrafficSelector } from '../../../node/watch/traffic-selector.ts'
import { addressBytes, addressText } from '../../../stack/base/address/address.ts'
import type { ConnectionFilter } from '../../../stack/base/address/connection-filter.ts'
import { cidrAddress } from '../../topology/addressing.ts'
import type { ImpairInput } from '../../topology/schema.ts'
import {
  describeLinkChoices,
  findLink,
  type LabEvent,
  linksOf,
  nodeIndex,
  nodeOf,
  type Topology,
} from '../../topology/topology.ts'
import { asRouted } from '../expand/switched.ts'

const LINK_ACTIONS: readonly string[] = ['cut', 'join', 'impair', 'clear', 'reset']

export type { TrafficSelector }

/** The faults of one direction. */
export interface TrafficDirection {
  readonly isCut: boolean
  readonly impair: ImpairInput | null
}

/** The faults of one target, for the packets that its node sends (`out`) and receives (`in`). */
export interface TrafficFault extends TrafficSelector {
  readonly out: TrafficDirection
  readonly in: TrafficDirection
}

export const trafficName = ({ node, peer, port }: TrafficSelector): string =>
  `${peer === undefined ? '' : `${peer}--`}${node}${port === undefined ? '' : `:${port}`}`

/** Reads `[PEER--]NODE[:PORT]`. @returns null unless the lab has these nodes */
export const readTraffic = (topology: Topology, word: string): TrafficSelector | null =>
  parseSelector(word, name => nodeIndex(topology, name) >= 0)

/** As {@link readTraffic}, where a link may stand. Without a port, it takes two nodes of one subnet, in either order. */
export function trafficForLink(topology: Topology, word: string): TrafficSelector | null {
  const traffic = readTraffic(topology, word)
  if (traffic === null || findLink(topology, word) !== undefined) return null
  const { node, peer, port } = traffic
  if (port !== undefined) return traffic
  if (peer === undefined || describeLinkChoices(topology, word) !== null) return null
  if (!linksOf(asRouted(topology), node).some(({ ends }) => ends.some(end => end.node === peer))) return null
  return nodeIndex(topology, peer) < nodeIndex(topology, node) ? traffic : { node: peer, peer: node }
}

/** @returns null unless the event is one for links, and names traffic in place of a link */
export const trafficOfEvent = (
  topology: Topology,
  { action, targets: [word] }: Pick<LabEvent, 'action' | 'targets'>,
): TrafficSelector | null =>
  word !== undefined && LINK_ACTIONS.includes(action) ? trafficForLink(topology, word) : null

/** A node's own addresses and those on its links, without prefix lengths. */
export function addressesOfNode(topology: Topology, name: string): string[] {
  const onLinks = linksOf(topology, name).flatMap(
    ({ ends }) => ends.find(({ node }) => node === name)!.addresses,
  )
  const all = [...nodeOf(topology, name).addresses, ...onLinks]
  return [...new Set(all.map(cidr => addressText(addressBytes(cidrAddress(cidr)))))]
}

/** @throws RangeError if the event could not act on this traffic */
export function checkTraffic(
  topology: Topology,
  traffic: TrafficSelector,
  { action, options }: LabEvent,
): void {
  const { node, peer } = traffic
  const nodes = peer === undefined ? [node] : [peer, node]
  const bare = nodes.find(name => addressesOfNode(topology, name).length === 0)
  if (bare !== undefined)
    throw new RangeError(
      `${action}: ${bare} has no address by which to tell its packets: name a link instead`,
    )
  if (options['trace'] !== undefined)
    throw new RangeError(`${action}: only a whole link can follow a trace: name a link, or write "rate="`)
  const { from } = options
  if (from === undefined || nodes.includes(from)) return
  const other = peer === undefined ? `, or name the other node too: ${from}--${trafficName(traffic)}` : ''
  throw new RangeError(
    `"${from}" is not an end of ${trafficName(traffic)}: choose ${nodes.join(' or ')}${other}`,
  )
}

export const chosenConnections = (topology: Topology, { peer, port }: TrafficSelector): ConnectionFilter => ({
  port,
  peers: peer === undefined ? undefined : addressesOfNode(topology, peer),
})
