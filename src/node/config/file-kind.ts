/** Refuses a node file where a lab file is needed, and the reverse. The schema alone would list every key as unknown. */

import { quoteIfNeeded } from '../../stack/base/text/shell.ts'
import type { Features } from '../features.ts'
import { nodeSchema } from './schema.ts'
import { knownKeys } from './schema-keys.ts'
import type { ConfigFile } from './yaml-reader.ts'

const keysOf = (value: unknown): string[] =>
  typeof value === 'object' && value !== null ? Object.keys(value) : []

function refuse(file: ConfigFile, is: string, wanted: string, command: string): void {
  const message = `this is a ${is} file, not a ${wanted} file; start it with: putnext ${command} ${quoteIfNeeded(file.name)}`
  file.refuse([{ path: [], message }])
}

/** @throws ConfigError */
export function refuseLabFile(file: ConfigFile): void {
  if (keysOf(file.raw).includes('nodes')) refuse(file, 'lab', 'node', 'lab up')
}

/** @throws ConfigError */
export function refuseNodeFile(features: Features, file: ConfigFile, labSchema: unknown): void {
  const keys = keysOf(file.raw)
  if (keys.length === 0 || keys.includes('nodes')) return
  const [ofNode, ofLab] = [knownKeys(nodeSchema(features), []), knownKeys(labSchema, [])]
  const { links } = file.raw as { links?: unknown }
  const hasDriver = Array.isArray(links) && links.some(link => keysOf(link).includes('driver'))
  if (hasDriver || keys.some(key => ofNode.includes(key) && !ofLab.includes(key)))
    refuse(file, 'node', 'lab', 'node run')
}
