/** Checks the file of another node, as far as that is possible without its disk. */
import { readCommands } from '../inet/filter/rules/read-commands.ts'
import { checkNodeConfig } from './config.ts'
import { rulesOf } from './config-filter.ts'
import { ConfigError } from './yaml-reader.ts'

/** @returns one line for each mistake, which begins with its key */
export function mistakesOf(file: unknown): string[] {
  try {
    const { filter } = checkNodeConfig(file)
    if (filter !== undefined && filter.file === undefined) readCommands(...rulesOf(filter, '.'))
    return []
  } catch (error) {
    if (!(error instanceof ConfigError)) return [`filter: ${(error as Error).message}`]
    return error.problems.map(({ where, message }) => (where === '' ? message : `${where}: ${message}`))
  }
}
