/** Checks the file of another node, as far as that is possible without its disk. */

import { readCommands } from '../../stack/inet/filter/rules/read-commands.ts'
import { checkNodeConfig } from '../config/config.ts'
import { readRules } from '../config/filter.ts'
import { orphanKeyLines } from '../config/impair-entries.ts'
import { validNodeConfig } from '../config/semantic-checks.ts'
import { ConfigError, type FilelessProblem, formatKeyProblem } from '../config/yaml-reader.ts'
import type { Features } from '../features.ts'
import { kernelSideErrors } from '../links/kernel-side.ts'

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
