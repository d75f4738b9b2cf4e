/** Services of a lab that are found by name: `lab up` waits until they are. */
import { ControlClient } from '../node/control-client.ts'
import type { LabDirectory } from './lab-directory.ts'
import type { LabNode } from './topology.ts'

/** For a store that does not answer. */
const STORE_MS = 5_000

/** @param nodes - running nodes, whose stores' nodes run too. One that fails or is late does not hold up the others. */
export async function untilAnnounced(directory: LabDirectory, nodes: readonly LabNode[]): Promise<void> {
  const announcing = nodes.filter(
    ({ services: { names } }) => typeof names === 'object' && 'announce' in names,
  )
  const asked = announcing.map(({ name }) => new ControlClient(directory.socket(name), STORE_MS).announced())
  await Promise.allSettled(asked)
}
