/** Asks a lab in real time for its failed modules. */
import type { FailedModule } from '../../node/base/failed-module.ts'
import { failureHint, failureText } from '../../node/base/failure-words.ts'
import { ControlClient } from '../../node/control/client.ts'
import type { LabDirectory } from '../state/lab-directory.ts'
import { FABRIC } from '../topology/topology.ts'

export interface LabFailure extends FailedModule {
  /** The node; `fabric` for the cable process. */
  readonly node: string
  /** The machine of that cable process, in a lab on several machines. */
  readonly machine?: string
}

/** Also asks the cable process. A node that does not answer is left out. */
export async function askFailedModules(
  directory: LabDirectory,
  nodes: readonly { readonly name: string }[],
): Promise<LabFailure[]> {
  const asked = [...nodes, { name: FABRIC }].map(async ({ name: node }) => {
    const failures = await new ControlClient(directory.socket(node)).failedModules().catch(() => [])
    return failures.map(failure => ({ node, ...failure }))
  })
  return (await Promise.all(asked)).flat()
}

export const labFailureText = (failure: LabFailure): string =>
  `${failure.node}${failure.machine === undefined ? '' : ` of ${failure.machine}`}: ${failureText(failure)}`

export function labFailureHint(failure: LabFailure, lab: string): string {
  const hint = failureHint(failure, `${lab}/${failure.node}`)
  // The streams of a cable process begin with the name of their node, which is on its machine.
  return failure.machine === undefined
    ? hint
    : `${hint}; run these after "putnext lab exec ${lab}/${failure.stream.split(':')[0]} --"`
}
