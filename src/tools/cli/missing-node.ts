/**
 * Explains the failure of a command whose first argument, NODE, was left out. Users of ping, curl and ip write none, so
 * the next word is read as the node, and the error alone would blame the wrong argument.
 */

import { statSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { forShell } from '../../stack/base/text/shell.ts'
import { findProgram } from '../../stack/host/privilege.ts'
import type { CommandSpec } from './command.ts'
import type { CommandHost } from './command-host.ts'
import { runningNames } from './names.ts'
import { allOptions, parseArguments, splitterOptions } from './parse.ts'

/** Most running nodes that the hint lists. */
const NODES_MAX = 8
/** Names of arguments that are a host or a URL. */
const REMOTE_ARGUMENTS = ['ADDRESS', 'URL', 'WHERE']
const LOCAL_ARGUMENTS = ['DIR', 'FILE']

/** @returns whether `word` suits the part of the command line that follows NODE */
async function fitsAfterNode(command: CommandSpec, word: string, host: CommandHost): Promise<boolean> {
  const next = command.arguments?.[1]
  if (word.endsWith('.sock') || command.isPassThroughAlone) return false
  if (next === undefined)
    return command.passThrough !== undefined && findProgram([word], host.env['PATH']) !== null
  if (REMOTE_ARGUMENTS.includes(next.name)) return !/^\.?\//.test(word) && /[.:]|^localhost$|^\d+$/.test(word)
  if (LOCAL_ARGUMENTS.includes(next.name)) return /[./]/.test(word) && isFileOrFolder(word)
  if (next.values === undefined) return false
  return (await next.values(await host.features())).includes(word)
}

function isFileOrFolder(path: string): boolean {
  const found = statSync(path, { throwIfNoEntry: false })
  return found !== undefined && !found.isSocket()
}

/**
 * @param args - the words after the command's name
 * @returns the corrected command line as a hint, or null if NODE does not seem to be missing
 */
export async function missingNodeHint(
  command: CommandSpec,
  args: readonly string[],
  host: CommandHost,
): Promise<string | null> {
  const options = splitterOptions(allOptions(command))
  const { tokens } = parseArgs({ args: [...args], options, strict: false, tokens: true })
  const first = tokens.find(({ kind }) => kind !== 'option')
  if (first?.kind !== 'positional') return null
  const running = [...new Set([...runningNames('nodes', host.env), ...runningNames('lab-nodes', host.env)])]
  const isRunning = running.some(name => name === first.value || name.endsWith(`/${first.value}`))
  if (isRunning || !(await fitsAfterNode(command, first.value, host))) return null
  const isProgram = command.arguments!.length === 1
  // A node may have the name of a program, as "host" does.
  if (isProgram && (args.includes('--') || args.length === 1)) return null
  const corrected = args.toSpliced(first.index, 0, ...(isProgram ? ['NODE', '--'] : ['NODE']))
  if (!isValid(command, corrected)) return null
  return `name the node first: putnext ${command.name} ${corrected.map(forShell).join(' ')} (${runningText(running)})`
}

function isValid(command: CommandSpec, args: readonly string[]): boolean {
  try {
    parseArguments(args, command)
    return true
  } catch {
    return false
  }
}

/** Lists each node once, by its bare name if that is unambiguous. */
function runningText(running: readonly string[]): string {
  const names = running.filter(name => !name.includes('/') || !running.includes(name.split('/')[1]!))
  if (names.length === 0) return 'no node is running'
  return `running: ${names.slice(0, NODES_MAX).join(', ')}${names.length > NODES_MAX ? ', ...' : ''}`
}
