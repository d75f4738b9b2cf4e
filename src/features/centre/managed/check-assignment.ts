/** Checks an assignment before the node changes, as `putnext node run --dry-run` checks a file. */

import type { NodeConfig } from '../../../node/config/config.ts'
import type { Features } from '../../../node/features.ts'
import { checkNodeFiles, checkNodeFilter, requireOwnServices } from '../../../node/process/dry-run.ts'
import { checkTransportFile } from '../../rpc/use-transport.ts'
import type { Assignment } from '../service/protocol/messages.ts'
import type { Keeping } from './image.ts'
import { managedConfig } from './managed-config.ts'

const digestsOf = (assignment: Assignment | null, kind?: string): string =>
  (assignment?.packages ?? [])
    .flatMap(release => (kind === undefined || release.kind === kind ? release.digest : []))
    .sort()
    .join()

/** @param kind - compares only packages of this kind */
const hasOtherPackages = (one: Assignment | null, other: Assignment, kind?: string): boolean =>
  digestsOf(one, kind) !== digestsOf(other, kind)

/**
 * The code of new packages is not loaded here, where it could end or stop a healthy node. It is checked when the node
 * starts on trial.
 * @param running - the assignment in force
 * @returns null if the assignment has other packages, so that only a restart applies it
 * @throws StackError with the reason for a refusal
 */
export async function checkAssignment(
  features: Features,
  { own, images }: Keeping,
  directory: string,
  running: Assignment | null,
  assignment: Assignment,
): Promise<NodeConfig | null> {
  // Another version of Putnext may know other keys.
  if (hasOtherPackages(running, assignment, 'putnext')) return null
  const config = await managedConfig(features, own, assignment, images)
  if (hasOtherPackages(running, assignment)) {
    await checkNodeFilter(config, directory)
    return null
  }
  await requireOwnServices(features, config, directory)
  await checkNodeFiles(features, config, directory)
  await checkTransportFile(features, config, directory)
  return config
}
