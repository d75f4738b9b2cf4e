/** A simulation whose nodes, world and lab are of the classes that programs get. */
import { InprocLab } from '../../../src/entry/inproc-lab.ts'
import { LIBRARY_FEATURES, type Node } from '../../../src/entry/node-class.ts'
import type { World } from '../../../src/entry/world.ts'
import { Simulation as CoreSimulation, type SimulatedLabContext } from '../../../src/lab/sim/lab.ts'
import type { Topology } from '../../../src/lab/topology/topology.ts'

export interface Simulation extends CoreSimulation {
  readonly world: World
  lab: InprocLab
}

interface Options extends Omit<SimulatedLabContext, 'onStarted'> {
  onStarted?(node: Node): void
}

export function startSimulation(topology: Topology, options: Options): Promise<Simulation> {
  const given = { ...(options as SimulatedLabContext), labClass: InprocLab }
  return CoreSimulation.start(LIBRARY_FEATURES, topology, given) as Promise<Simulation>
}
