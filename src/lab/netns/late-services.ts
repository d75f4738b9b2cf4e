/** Makes `lab up` wait for services that are of use only some time after their node answers. */

import { ControlClient } from '../../node/control/client.ts'
import type { Features } from '../../node/features.ts'
import { labHooks } from '../lab-feature.ts'
import type { LabDirectory } from '../state/lab-directory.ts'
import type { LabNode } from '../topology/topology.ts'

/** Longest wait for a node's answer, in ms. */
const REPLY_TIMEOUT_MS = 5_000

/** A node that fails or is late does not delay the others. */
export async function untilServing(
  features: Features,
  directory: LabDirectory,
  nodes: readonly LabNode[],
): Promise<void> {
  const requests = nodes.flatMap(node => {
    const control = new ControlClient(directory.socket(node.name), REPLY_TIMEOUT_MS)
    return labHooks(features).map(feature => feature.untilServing?.(node, control))
  })
  await Promise.allSettled(requests)
}
