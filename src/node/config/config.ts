/** Reads and validates a node's configuration as a whole. No part of an invalid file is applied. */
import { dirname } from 'node:path'
import { readTextFile } from '../../stack/host/file/text-file.ts'
import type { Features } from '../features.ts'
import { refuseLabFile } from './file-kind.ts'
import { orphanImpairKeys, tinyBursts } from './impair-entries.ts'
import { type NodeConfig, nodeSchema } from './schema.ts'
import { defaultAt, type KeyPath } from './schema-keys.ts'
import { semanticErrors, validNodeConfig, withOwnFile } from './semantic-checks.ts'
import { TraceFiles } from './trace-file.ts'
import { ConfigFile, formatProblem } from './yaml-reader.ts'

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

/** @throws ConfigError with the place of every mistake; StackError if the file cannot be read */
export function readNodeConfig(features: Features, file: string): NodeConfig {
  return parseNodeConfig(features, readTextFile(file), file, { directory: dirname(file) })
}

/**
 * Marks a configuration as a trusted local file, which may name trace files to read. A configuration from any other
 * source must not name files.
 */
export interface LocalFile {
  readonly directory: string
  readonly warn?: (text: string) => void
}

/** @param file - its name, for messages @throws ConfigError */
export function parseNodeConfig(
  features: Features,
  text: string,
  file: string,
  local?: LocalFile,
): NodeConfig {
  const document = new ConfigFile(file, text)
  if (local !== undefined) refuseLabFile(document)
  const config = document.check(nodeSchema(features))
  if (local !== undefined) {
    const traces = new TraceFiles(local.directory, document.budget)
    document.refuse(traces.load(document.value))
    document.refuse(traces.load(config, () => 0))
    for (const { path, message } of tinyBursts(document.value))
      local.warn?.(formatProblem(file, document.problem(path, message)))
  }
  document.refuse(semanticErrors(features, config))
  document.refuse(orphanImpairKeys(document.value))
  return withOwnFile(config, document.value)
}

/** Checks an object with the keys of a node file, and fills in the defaults. @throws ConfigError */
export function checkNodeConfig(features: Features, value: unknown): NodeConfig {
  const config = validNodeConfig(features, value)
  const isRight = config !== null && orphanImpairKeys(config).length === 0
  return isRight ? config : parseNodeConfig(features, JSON.stringify(value), 'configuration')
}

/**
 * The same for a configuration that a lab or a centre has accepted. Its impairments may have values that cannot act.
 * @internal
 */
export function checkAcceptedConfig(features: Features, value: unknown): NodeConfig {
  // Serialize only if there are errors to report: a lab checks hundreds of nodes.
  return validNodeConfig(features, value) ?? parseNodeConfig(features, JSON.stringify(value), 'configuration')
}

/** The default of a key of node files, as text; null if the schema names none. */
export const defaultOfKey = (features: Features, path: KeyPath): string | null =>
  defaultAt(nodeSchema(features), path)
