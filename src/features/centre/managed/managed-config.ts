/** Makes the configuration of a managed node from its own file and an assignment. */

import type { NodeConfig } from '../../../node/config/config.ts'
import { validNodeConfig } from '../../../node/config/semantic-checks.ts'
import type { Features } from '../../../node/features.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { buildNodeFile, withPackages } from '../service/config/node-file.ts'
import type { Assignment, NodeFile } from '../service/protocol/messages.ts'
import type { Images } from './image.ts'

/**
 * @param assignment - null for the own file alone
 * @param images - they must have the assignment's packages
 * @throws StackError `ERR_BAD_CONFIG` with one line for each mistake; `ERR_NOT_FOUND` for a missing package
 */
export async function managedConfig(
  features: Features,
  own: NodeFile,
  assignment: Assignment | null,
  images: Pick<Images, 'entryOf'>,
): Promise<NodeConfig> {
  const file = withPackages(assignment === null ? own : buildNodeFile(features, own, assignment), name => {
    const release = assignment?.packages.find(each => each.name === name)
    if (release !== undefined) return images.entryOf(release)
    throw new StackError('ERR_NOT_FOUND', `the node has no package ${name}`, {
      hint: 'give it to the centre with "putnext upgrade start PACKAGE", and name it only in the values of the centre',
    })
  })
  return validNodeConfig(features, file) ?? refuse(features, file)
}

/** Loads the YAML reader, which words the mistakes, only for a file that has some. */
async function refuse(features: Features, file: NodeFile): Promise<NodeConfig> {
  const { checkAcceptedConfig } = await import('../../../node/config/config.ts')
  const { ConfigError } = await import('../../../node/config/yaml-reader.ts')
  try {
    return checkAcceptedConfig(features, file)
  } catch (cause) {
    // The file was never written, so its lines and columns would mislead.
    const text = cause instanceof ConfigError ? cause.withoutPositions() : (cause as Error).message
    throw new StackError('ERR_BAD_CONFIG', text, { cause })
  }
}
