/** The faults of chosen traffic in the journal of a lab in namespaces. */
import type { UntimedEvent } from '../file/events/differences.ts'
import type { TrafficFault } from '../file/events/traffic.ts'
import { nodeIndex, type Topology } from '../topology/topology.ts'

/** Prefix of the journal's keys. The target follows. */
export const TRAFFIC_FAULT = 'traffic '

/** The key of the latest reset of connections. It leaves no fault, and is written for the timeline. */
export const CONNECTIONS_RESET = `${TRAFFIC_FAULT}connections`

/** The faults that a target has, and the event that led to them. */
export interface TrafficRecord {
  readonly fault: TrafficFault | null
  readonly event: UntimedEvent
}

/** Leaves out the faults of nodes that a changed file has removed. */
export function trafficFaults(topology: Topology, faults: ReadonlyMap<string, unknown>): TrafficFault[] {
  return [...faults]
    .flatMap(
      ([faultKey, value]) => (faultKey.startsWith(TRAFFIC_FAULT) && (value as TrafficRecord)?.fault) || [],
    )
    .filter(({ node, peer = node }) => [node, peer].every(name => nodeIndex(topology, name) >= 0))
}
