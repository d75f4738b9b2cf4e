/** Tells the ends of a workload that are Linux's from those that are stacks. */

import { capabilitiesOf } from './mode.ts'
import { nodeOf, type Topology } from './topology.ts'

export const isKernelHost = (topology: Topology, node: string): boolean =>
  capabilitiesOf(topology).hasNamespaces && nodeOf(topology, node).kind === 'linux'
