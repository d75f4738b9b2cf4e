/** The types of labs as programs see them: those of the core, with the fields of the features. */

import type { ProductLabNode } from '../features/shared/product-types.ts'
import type { InprocOptions as CoreOptions } from '../lab/inproc/inproc-lab.ts'
import type { InprocPlace as CorePlace } from '../lab/inproc/node-runner.ts'
import type { LifeListener } from '../lab/lab-feature.ts'
import type { LabNode as CoreNode, Topology as CoreTopology } from '../lab/topology/topology.ts'
import type { CreationListener, Node } from './node-class.ts'
import type { NodeConfig } from './node-types.ts'

/** A node of a lab, with all derived settings filled in. Features may add fields. @sealed */
export interface LabNode extends ProductLabNode, CoreNode {}

/** A lab as plain data: the settings of its file, with all defaults and derived addresses filled in. @sealed */
export interface Topology extends CoreTopology {
  readonly nodes: readonly LabNode[]
}

interface InprocPlace extends CorePlace {
  start(config: NodeConfig, onCreated: CreationListener, onLife?: LifeListener<Node>): Promise<Node>
}

/** Options of `InprocLab.start`. */
export interface InprocOptions extends CoreOptions {
  /** Where the nodes run. Default: this process, in real time. */
  readonly place?: InprocPlace
}
