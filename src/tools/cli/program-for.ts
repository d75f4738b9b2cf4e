/** Loads only the tables of commands that a command line needs. */
import type { CommandSpec } from './command.ts'
import { NODE_RUN_COMMAND } from './node/node-run-command.ts'
import type { CommandHost } from './output.ts'
import type { CliProgram } from './program.ts'
import { toolHooks } from './tool-hooks.ts'
import { CORE_TOPICS } from './topics.ts'

/** Those that start most often come first. */
async function* tablesFor(
  word: string,
  host: Pick<CommandHost, 'features'>,
): AsyncGenerator<readonly CommandSpec[]> {
  if (CORE_TOPICS.some(({ words }) => words.includes(word))) {
    yield [NODE_RUN_COMMAND]
    yield (await import('./node/node-commands.ts')).NODE_COMMANDS
    yield (await import('./lab/lab-commands.ts')).LAB_COMMANDS
    yield (await import('./core-commands.ts')).CORE_COMMANDS
  }
  for (const feature of toolHooks(await host.features())) {
    const words = Object.values(feature.topics ?? {}).flat()
    if (words.includes(word)) yield (await feature.commands?.()) ?? []
  }
}

/** Lines that need no command. */
const OVERVIEWS = ['', '--help', '-h', '--version']

/** @returns only the command, if the line begins with a name that is found quickly; else all commands */
export async function programFor(
  argv: readonly string[],
  host: Pick<CommandHost, 'features'>,
): Promise<CliProgram> {
  const [first = '', second] = argv
  if (argv.length < 2 && OVERVIEWS.includes(first)) return { commands: [], groups: [] }
  if (first === 'exec')
    return { commands: [(await import('./exec/exec-commands.ts')).EXEC_COMMAND], groups: [] }
  for await (const table of tablesFor(first, host)) {
    const commands = table.filter(({ name }) => name === first || name === `${first} ${second}`)
    if (commands.length > 0) return { commands, groups: [] }
  }
  return (await import('./core-commands.ts')).loadAllCommands(await host.features())
}
