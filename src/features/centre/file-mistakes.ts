/** Checks the file of another node, as far as that is possible without its disk. */

import { checkNodeConfig } from '../../node/config/config.ts'
import { rulesOf } from '../../node/config/filter.ts'
import { loneKeyLines } from '../../node/config/impair-entries.ts'
import { validNodeConfig } from '../../node/config/meaning.ts'
import { ConfigError, type FileMistake, keyedText } from '../../node/config/yaml-reader.ts'
import type { Features } from '../../node/features.ts'
import { kernelSideMistakes } from '../../node/links/kernel-side.ts'
import { readCommands } from '../../stack/inet/filter/rules/read-commands.ts'
import { changedKeys, restartedServices } from './managed/live-keys.ts'

/** Returns the mistakes that `node run --dry-run` finds without the node's disk. */
export function findMistakes(features: Features, file: unknown): FileMistake[] {
  try {
    const config = checkNodeConfig(features, file)
    const { filter } = config
    if (filter !== undefined && filter.file === undefined) readCommands(...rulesOf(filter, '.'))
    return kernelSideMistakes(config).map(text => ({ text }))
  } catch (error) {
    if (!(error instanceof ConfigError)) return [{ text: `filter: ${(error as Error).message}` }]
    const mistakes = error.problems.map(problem => ({ text: keyedText(problem), kind: problem.kind }))
    // A list of modules is never merged with another, so this is a mistake also in a file that lacks keys.
    const lone = validNodeConfig(features, file) === null ? loneKeyLines(file) : []
    return [...mistakes, ...lone.map(text => ({ text }))]
  }
}

/** @returns the differing keys that a running node cannot apply; none if a file has mistakes */
export function restartKeysOf(features: Features, before: unknown, after: unknown): readonly string[] {
  const [old, next] = [validNodeConfig(features, before), validNodeConfig(features, after)]
  return old === null || next === null ? [] : changedKeys(features, old, next).restart
}

/** @returns the running services that a node restarts when it applies the change; none if a file has mistakes */
export function restartedServicesOf(features: Features, before: unknown, after: unknown): readonly string[] {
  const [old, next] = [validNodeConfig(features, before), validNodeConfig(features, after)]
  return old === null || next === null ? [] : restartedServices(features, old, next)
}

export const fileChecks = (features: Features) => ({
  mistakesOf: (file: unknown) => findMistakes(features, file).map(({ text }) => text),
  findMistakes: findMistakes.bind(null, features),
  restartKeysOf: restartKeysOf.bind(null, features),
  restartedServicesOf: restartedServicesOf.bind(null, features),
})
