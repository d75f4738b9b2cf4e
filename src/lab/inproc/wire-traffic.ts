/** Faults of chosen traffic in a single-process lab. */
import type { Node } from '../../node/node.ts'
import { SharedNumber } from '../../stack/base/shared-number.ts'
import { checkQueues, customQueuesOf } from '../../stack/module/impair/disciplines.ts'
import { parseImpairOptions } from '../../stack/module/impair/impair-options.ts'
import { setTrafficModules } from '../base/traffic-modules.ts'
import { type TrafficFault, type TrafficSelector, trafficName } from '../file/events/traffic.ts'
import { faultAfter, linksOfTraffic, trafficImpairs } from '../file/events/traffic-faults.ts'
import { type PlannedWire, wireLinkName, wiresAt } from '../file/inproc-wiring.ts'
import type { LabEvent, Topology } from '../topology/topology.ts'

/** @param node - the traffic's node; null if it does not run @returns the faults after the event */
export function withTrafficEvent(
  faults: readonly TrafficFault[],
  traffic: TrafficSelector,
  event: LabEvent,
  node: Node | null,
): TrafficFault[] {
  const fault = faultAfter(faults, traffic, event)
  if (fault !== null && node !== null)
    for (const { impair } of [fault.out, fault.in])
      checkQueues(parseImpairOptions(impair), customQueuesOf(node.runtime))
  return faults.filter(one => trafficName(one) !== trafficName(traffic)).concat(fault ?? [])
}

/** Gives all wires of a running node the faults of its traffic. */
export function applyTraffic(
  topology: Topology,
  wires: readonly PlannedWire[],
  faults: readonly TrafficFault[],
  node: Node,
): void {
  for (const link of linksOfTraffic(topology, node.name)) {
    // The wires of a segment stand for one interface, so they share each rate and its queue.
    const shared = new Map<string, readonly [rate: SharedNumber, fill: SharedNumber]>()
    for (const wire of wiresAt(wires, node.name).filter(one => one.link.name === link.name)) {
      const end = node.links.get(wireLinkName(wire, node.name))
      if (end === undefined) continue
      const instances = setTrafficModules(
        end.stream,
        trafficImpairs(node.features, topology, faults, node.name, end.stream.name),
      )
      for (const instance of link.kind === 'segment' ? instances : []) {
        const { only, direction } = instance.options
        const [rate, fill] = shared.getOrInsert(only!.name, [new SharedNumber(), new SharedNumber()])
        const side = direction === 'in' ? instance.in : instance.out
        side.shareRate(rate)
        side.shareLimit(fill)
      }
    }
  }
}
