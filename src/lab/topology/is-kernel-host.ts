/** Tells the ends of a workload that are Linux's from those that are stacks. */

import { nodeOf, type Topology } from './topology.ts'

export const isKernelHost = (topology: Topology, node: string): boolean =>
  topology.mode === 'netns' && nodeOf(topology, node).kind === 'linux'
