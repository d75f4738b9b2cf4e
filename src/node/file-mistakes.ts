/** Checks the file of another node, as far as that is possible without its disk. */

import { didYouMean } from '../base/did-you-mean.ts'
import { readCommands } from '../inet/filter/rules/read-commands.ts'
import { checkNodeConfig } from './config.ts'
import { rulesOf } from './config-filter.ts'
import { validNodeConfig } from './config-meaning.ts'
import { nodeSchema } from './config-schema.ts'
import { changedKeys } from './managed/live-keys.ts'
import { knownKeys } from './schema-keys.ts'
import { ConfigError } from './yaml-reader.ts'

/** @returns one line for each mistake, which begins with its key */
export function mistakesOf(file: unknown): string[] {
  try {
    const { filter } = checkNodeConfig(file)
    if (filter !== undefined && filter.file === undefined) readCommands(...rulesOf(filter, '.'))
    return []
  } catch (error) {
    if (!(error instanceof ConfigError)) return [`filter: ${(error as Error).message}`]
    const lines = error.problems.flatMap(({ where, message }) => [
      ...(message.endsWith(' is missing') ? unknownBeside(file, where) : []),
      where === '' ? message : `${where}: ${message}`,
    ])
    return [...new Set(lines)]
  }
}

/** A missing option of a service hides its unknown ones, and a group's values may lack options that a node adds. */
function unknownBeside(file: unknown, missing: string): string[] {
  const path = missing.split('.').slice(0, -1)
  const known = path[0] === 'services' ? knownKeys(nodeSchema, path) : []
  if (known.length === 0 || path.length !== 2) return []
  const options = (file as { services: Record<string, object> }).services[path[1]!] ?? {}
  return Object.keys(options)
    .filter(key => !known.includes(key) && !key.startsWith('x-'))
    .map(key => `${path.join('.')}.${key}: unknown key ${JSON.stringify(key)}; ${didYouMean(key, known)}`)
}

/** @returns the differing keys that a running node cannot apply; none if a file has mistakes */
export function restartKeysOf(before: unknown, after: unknown): readonly string[] {
  const [old, next] = [validNodeConfig(before), validNodeConfig(after)]
  return old === null || next === null ? [] : changedKeys(old, next).restart
}
