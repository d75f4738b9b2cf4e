/** Makes `lab up` wait until a lab's named services can be found by name. */
import { ControlClient } from '../../node/control/client.ts'
import type { LabNode } from '../file/topology.ts'
import type { LabDirectory } from '../lab-directory.ts'

/** Timeout in ms for a store that does not answer. */
const STORE_MS = 5_000

/**
 * Waits until the nodes have announced their services, and managed nodes have started theirs. A node that fails or is late does not delay the others.
 * @param nodes - running nodes; the nodes with their stores must run too
 */
export async function untilAnnounced(directory: LabDirectory, nodes: readonly LabNode[]): Promise<void> {
  const announcing = nodes.filter(
    ({ centre, services: { names } }) =>
      centre !== undefined || (typeof names === 'object' && 'announce' in names),
  )
  const asked = announcing.map(({ name }) => new ControlClient(directory.socket(name), STORE_MS).announced())
  await Promise.allSettled(asked)
}
