/** Loads only the tables of commands that a command line needs. */
import type { CommandSpec } from './command.ts'
import { NODE_RUN_COMMAND } from './node/node-run-command.ts'
import type { CliProgram } from './program.ts'

/** Those that start most often come first. */
const TABLES: readonly (() => Promise<readonly CommandSpec[]>)[] = [
  async () => [NODE_RUN_COMMAND],
  async () => (await import('./node/node-commands.ts')).NODE_COMMANDS,
  async () => (await import('./lab/lab-commands.ts')).LAB_COMMANDS,
  async () => (await import('./core-commands.ts')).CORE_COMMANDS,
]

/** @returns only the command, if the line begins with the name of one of the core; else all commands */
export async function programFor([first, second]: readonly string[]): Promise<CliProgram> {
  if (first === 'exec')
    return { commands: [(await import('./exec/exec-commands.ts')).EXEC_COMMAND], groups: [] }
  for (const load of TABLES) {
    const commands = (await load()).filter(({ name }) => name === first || name === `${first} ${second}`)
    if (commands.length > 0) return { commands, groups: [] }
  }
  return (await import('./core-commands.ts')).wholeProgram()
}
