/** Node files as programs see them: with the keys and services of the features. */

import type { LocalFile } from '../node/config/config.ts'
import * as core from '../node/config/config.ts'
import { LIBRARY_FEATURES } from './node-class.ts'
import type { NodeConfig } from './node-types.ts'

/**
 * Reads and checks a configuration file.
 * @throws ConfigError (`ERR_BAD_CONFIG`) with file, line and column of every mistake; StackError `ERR_NOT_FOUND`,
 * `ERR_ACCESS` if the file cannot be read
 */
export function readNodeConfig(file: string): NodeConfig {
  return core.readNodeConfig(LIBRARY_FEATURES, file) as NodeConfig
}

/**
 * Checks the text of a configuration.
 * @param file - its name, for messages
 * @throws ConfigError (`ERR_BAD_CONFIG`)
 */
export function parseNodeConfig(text: string, file: string, local?: LocalFile): NodeConfig {
  return core.parseNodeConfig(LIBRARY_FEATURES, text, file, local) as NodeConfig
}

/**
 * Validates a configuration object, and returns it with the defaults filled in. The object has the same keys as a node
 * file.
 * @throws ConfigError (`ERR_BAD_CONFIG`), with paths
 */
export function checkNodeConfig(value: unknown): NodeConfig {
  return core.checkNodeConfig(LIBRARY_FEATURES, value) as NodeConfig
}
