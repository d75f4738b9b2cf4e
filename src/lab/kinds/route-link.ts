/** Finds the name that a running node has for the link of a route. */
import { wireFinder, wiresOf } from '../file/inproc-wiring.ts'
import { onWire } from '../file/routes/wire-routes.ts'
import { isInOneProcess, type PlannedRoute, type Topology } from '../topology/topology.ts'

/** In one process, a segment is one wire for each neighbour. In namespaces, it is one interface. */
export const linkOfRoute = (lab: Topology, node: string, route: PlannedRoute): string =>
  isInOneProcess(lab) ? onWire(lab, node, route, wireFinder(wiresOf(lab), node)) : route.device
