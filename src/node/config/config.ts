/** Reads and validates a node's configuration as a whole. No part of an invalid file is applied. */
import { readTextFile } from '../../stack/host/text-file.ts'
import { contradictions, validNodeConfig, withOwnFile } from './meaning.ts'
import { type NodeConfig, nodeSchema } from './schema.ts'
import { ConfigFile } from './yaml-reader.ts'

export { readTextFile as readConfigText } from '../../stack/host/text-file.ts'
export type {
  DeviceLinkConfig,
  EthernetLinkConfig,
  LinkConfig,
  NodeConfig,
  NodeConfigInput,
  RouteConfig,
  TapLinkConfig,
  TunLinkConfig,
  WireLinkConfig,
} from './schema.ts'

/**
 * Reads and checks a configuration file.
 * @throws ConfigError (`ERR_BAD_CONFIG`) with file, line and column of every mistake; StackError `ERR_NOT_FOUND`,
 * `ERR_ACCESS` if the file cannot be read
 */
export function readNodeConfig(file: string): NodeConfig {
  return parseNodeConfig(readTextFile(file), file)
}

/**
 * Checks the text of a configuration.
 * @param file - its name, for messages
 * @throws ConfigError (`ERR_BAD_CONFIG`)
 */
export function parseNodeConfig(text: string, file: string): NodeConfig {
  const document = new ConfigFile(file, text)
  const config = document.check(nodeSchema())
  document.refuse(contradictions(config))
  return withOwnFile(config, document.value)
}

/**
 * Checks a configuration that a program made.
 * @throws ConfigError (`ERR_BAD_CONFIG`), with paths
 */
export function checkNodeConfig(value: unknown): NodeConfig {
  // Serialize only if there are errors to report: a lab checks hundreds of nodes.
  return validNodeConfig(value) ?? parseNodeConfig(JSON.stringify(value), 'configuration')
}
