/** Checks the file of another node, as far as that is possible without its disk. */

import { checkNodeConfig } from '../../node/config/config.ts'
import { readRules } from '../../node/config/filter.ts'
import { orphanKeyLines } from '../../node/config/impair-entries.ts'
import { validNodeConfig } from '../../node/config/semantic-checks.ts'
import { ConfigError, type FilelessProblem, formatKeyProblem } from '../../node/config/yaml-reader.ts'
import type { Features } from '../../node/features.ts'
import { kernelSideErrors } from '../../node/links/kernel-side.ts'
import { readCommands } from '../../stack/inet/filter/rules/read-commands.ts'
import { changedKeys, restartedServices } from './managed/live-keys.ts'

/** Returns the mistakes that `node run --dry-run` finds without the node's disk. */
export function findMistakes(features: Features, file: unknown): FilelessProblem[] {
  try {
    const config = checkNodeConfig(features, file)
    const { filter } = config
    if (filter !== undefined && filter.file === undefined) readCommands(...readRules(filter, '.'))
    return kernelSideErrors(config).map(text => ({ text }))
  } catch (error) {
    if (!(error instanceof ConfigError)) return [{ text: `filter: ${(error as Error).message}` }]
    const mistakes = error.problems.map(problem => ({ text: formatKeyProblem(problem), kind: problem.kind }))
    // A list of modules is never merged with another, so this is a mistake also in a file that lacks keys.
    const lone = validNodeConfig(features, file) === null ? orphanKeyLines(file) : []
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
