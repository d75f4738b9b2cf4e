/** A program may start only on a node that runs, since it would escape the fault that has stopped or paused it. */
import { StackError } from '../../../stack/base/errors.ts'
import type { LabNode } from '../../topology/topology.ts'
import type { LabHandle } from '../lab-handle.ts'

/** @throws StackError `ERR_NOT_FOUND` if the node has ended, `ERR_BUSY` if it is paused */
export async function checkNodeRuns(lab: LabHandle, node: LabNode): Promise<void> {
  const remedy = await lab.remedyFor(node)
  if (remedy === null) return
  const [code, state] =
    remedy === 'start' ? (['ERR_NOT_FOUND', 'does not run'] as const) : (['ERR_BUSY', 'is paused'] as const)
  throw new StackError(code, `the node ${node.name} of ${lab.name} ${state}, so no program can start on it`, {
    hint: `use another node, or first run: putnext lab fault ${remedy} ${lab.name}/${node.name}`,
  })
}
