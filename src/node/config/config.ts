/** Reads and validates a node's configuration as a whole. No part of an invalid file is applied. */
import { dirname } from 'node:path'
import { readTextFile } from '../../stack/host/file/text-file.ts'
import { refuseLabFile } from './file-kind.ts'
import { loneImpairKeys, tinyBursts } from './impair-entries.ts'
import { contradictions, validNodeConfig, withOwnFile } from './meaning.ts'
import { type NodeConfig, nodeSchema } from './schema.ts'
import { TraceFiles } from './trace-file.ts'
import { ConfigFile, problemText } from './yaml-reader.ts'

export { readTextFile as readConfigText } from '../../stack/host/file/text-file.ts'
export type {
  DeviceLinkConfig,
  EthernetLinkConfig,
  LinkConfig,
  NodeConfig,
  NodeConfigInput,
  OwnLinkConfig,
  RouteConfig,
  TapLinkConfig,
  TunLinkConfig,
  WireLinkConfig,
} from './schema.ts'
export { loadTraces, withTrace } from './trace-file.ts'

/**
 * Reads and checks a configuration file.
 * @throws ConfigError (`ERR_BAD_CONFIG`) with file, line and column of every mistake; StackError `ERR_NOT_FOUND`,
 * `ERR_ACCESS` if the file cannot be read
 */
export function readNodeConfig(file: string): NodeConfig {
  return parseNodeConfig(readTextFile(file), file, { directory: dirname(file) })
}

/**
 * Marks a configuration as a trusted local file, which may name trace files to read. A configuration from any other
 * source must not name files.
 */
export interface LocalFile {
  readonly directory: string
  readonly warn?: (text: string) => void
}

/**
 * Checks the text of a configuration.
 * @param file - its name, for messages
 * @throws ConfigError (`ERR_BAD_CONFIG`)
 */
export function parseNodeConfig(text: string, file: string, local?: LocalFile): NodeConfig {
  const document = new ConfigFile(file, text)
  if (local !== undefined) refuseLabFile(document)
  const config = document.check(nodeSchema())
  if (local !== undefined) {
    const traces = new TraceFiles(local.directory, document.budget)
    document.refuse(traces.load(document.value))
    document.refuse(traces.load(config, () => 0))
    for (const { path, message } of tinyBursts(document.value))
      local.warn?.(problemText(file, document.problem(path, message)))
  }
  document.refuse(contradictions(config))
  document.refuse(loneImpairKeys(document.value))
  return withOwnFile(config, document.value)
}

/**
 * Validates a configuration object, and returns it with the defaults filled in. The object has the same keys as a node
 * file.
 * @throws ConfigError (`ERR_BAD_CONFIG`), with paths
 */
export function checkNodeConfig(value: unknown): NodeConfig {
  const config = validNodeConfig(value)
  const isRight = config !== null && loneImpairKeys(config).length === 0
  return isRight ? config : parseNodeConfig(JSON.stringify(value), 'configuration')
}

/**
 * The same for a configuration that a lab or a centre has accepted. Its impairments may have values that cannot act.
 * @internal
 */
export function checkAcceptedConfig(value: unknown): NodeConfig {
  // Serialize only if there are errors to report: a lab checks hundreds of nodes.
  return validNodeConfig(value) ?? parseNodeConfig(JSON.stringify(value), 'configuration')
}
