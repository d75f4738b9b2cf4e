/** The class `InprocLab` as programs see it. */

import { labAuthorityOf } from '../features/trust/lab/in-lab.ts'
import type { LabAuthority } from '../features/trust/lab/lab-authority.ts'
import { InprocLab as CoreLab } from '../lab/inproc/inproc-lab.ts'
import type { InprocOptions, Topology } from './lab-types.ts'
import { LIBRARY_FEATURES, type Node } from './node-class.ts'

/**
 * A lab whose nodes all run in this process. It needs no privileges or devices. Start one with {@link InprocLab.start}.
 *
 * Each kernel host of the lab is replaced by a Putnext stack with the same addresses, and the host's commands are not
 * run.
 * @example
 * ```js
 * import { InprocLab, parseLab } from 'putnext/lab'
 *
 * const text = '{ version: 1, name: pair, nodes: { n1: {}, n2: {} }, links: [n1 -- n2] }'
 * const lab = await InprocLab.start(parseLab('pair.yaml', text))
 * console.log(lab.topology.nodes.map(({ name, addresses }) => `${name} ${addresses[0]}`).join(', '))
 * await lab.close()
 * ```
 * Output:
 * ```text
 * n1 10.77.1.2/24, n2 10.77.2.2/24
 * ```
 */
export class InprocLab extends CoreLab {
  /** The lab's nodes, links and events. */
  declare topology: Topology

  /**
   * Starts all nodes. Cleans up on failure.
   * @throws StackError for a setting that cannot act in this mode, or from the node that failed to start
   */
  static start(topology: Topology, options: InprocOptions = {}): Promise<InprocLab> {
    return InprocLab.open(LIBRARY_FEATURES, topology, options) as Promise<InprocLab>
  }

  /** Null for a lab without `trust`. */
  get authority(): LabAuthority | null {
    return labAuthorityOf(this)
  }

  /**
   * Returns the running node with this name.
   * @throws StackError `ERR_NOT_FOUND`
   */
  override node(name: string): Node {
    return super.node(name) as Node
  }
}
