/** The stores that a lab's file declares, and the times that follow from their settings. */

import type { MemberAddress } from '../../../../distributed/store/client/leader-link.ts'
import { STORE_PORT } from '../../../../distributed/store/protocol/port.ts'
import { ELECTION_MS } from '../../../../distributed/store/replication/replica.ts'
import { cidrAddress } from '../../../../lab/topology/addressing.ts'
import type { LabNode, Topology } from '../../../../lab/topology/topology.ts'
import type { CampaignStore } from './clients.ts'

/** An election timeout must last this many round trips: see docs/reference/guarantees.md. */
const ELECTION_ROUND_TRIPS = 5
/** Longest round trip for which that page vouches, in ms. */
const ROUND_TRIP_MS_MAX = 600

export interface StoreNode extends MemberAddress {
  readonly name: string
  readonly isReplicated: boolean
  readonly electionMs: number
}

function storeOf({ name, services: { store }, addresses }: LabNode): StoreNode | null {
  if (typeof store !== 'object') return null
  const { port, replicated, electionMs } = store
  return {
    name,
    address: cidrAddress(addresses[0]!),
    port: typeof port === 'number' ? port : STORE_PORT,
    isReplicated: replicated === true,
    electionMs: typeof electionMs === 'number' ? electionMs : ELECTION_MS,
  }
}

export const storeNodesOf = ({ nodes }: Topology): StoreNode[] =>
  nodes.map(storeOf).filter(store => store !== null)

/** Whether the clients of a campaign run beside the stores, because no other node could run them. */
export const hasOnlyStores = (topology: Topology): boolean =>
  storeNodesOf(topology).length === topology.nodes.filter(({ kind }) => kind !== 'switch').length

/** The members of the one replicated store. */
export const membersOf = (topology: Topology): StoreNode[] =>
  storeNodesOf(topology).filter(({ isReplicated }) => isReplicated)

/** The stores of a lab; a replicated store has one name for all its members. */
export function storesOf(topology: Topology): CampaignStore[] {
  const own = storeNodesOf(topology)
    .filter(({ isReplicated }) => !isReplicated)
    .map(({ name, ...setup }) => ({ name, endpoints: [setup] }))
  const members = membersOf(topology)
  return members.length === 0 ? own : [{ name: 'shared', endpoints: members, isWaiting: true }, ...own]
}

/** The election timeouts of the members, in ms. A lab without members counts as one with the default. */
export function electionTimesOf(topology: Topology): number[] {
  const times = membersOf(topology).map(({ electionMs }) => electionMs)
  return times.length === 0 ? [ELECTION_MS] : times
}

/** The longest round trip with which the lab's stores must work, in ms. */
export const roundTripMsMax = (topology: Topology): number =>
  Math.min(ROUND_TRIP_MS_MAX, Math.min(...electionTimesOf(topology)) / ELECTION_ROUND_TRIPS)
