/**
 * Explains the failure of a command whose first argument, NODE, was left out or comes too late. Users of ping, curl and
 * ip write none, so the next word is read as the node, and the error alone would blame the wrong argument.
 */

import { statSync } from 'node:fs'
import { nearest } from '../../../stack/base/text/did-you-mean.ts'
import { findProgram } from '../../../stack/host/privilege.ts'
import type { CommandSpec } from '../command.ts'
import type { CommandHost } from '../output.ts'
import {
  formatCommandLine,
  isAmong,
  isValid,
  type LineAdvice,
  positionalsOf,
  runningNodes,
  type Word,
} from './typed-line.ts'

/** Most running nodes that the hint lists. */
const NODES_MAX = 8
/** Names of arguments that are a host or a URL. */
const REMOTE_ARGUMENTS = ['ADDRESS', 'URL', 'WHERE']
const LOCAL_ARGUMENTS = ['DIR', 'FILE']
/** Shortest word that is taken for a misspelt node. A shorter one is near to too many names. */
const MISSPELT_MIN = 4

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

/** @returns the word that seems to be the node, although it is not the first */
function misplacedNode(
  command: CommandSpec,
  words: readonly Word[],
  running: readonly string[],
): Word | undefined {
  const [first, ...rest] = words
  // The words after a program are its own.
  if (command.arguments!.length === 1) return undefined
  // In "route get n2", the running node is the destination.
  if (command.name === 'route' && first!.value !== 'list' && rest.length === 1) return undefined
  const isMisspelt = ({ value }: Word): boolean =>
    value.length >= MISSPELT_MIN && nearest(value, running) !== null
  return rest.find(({ value }) => isAmong(running, value)) ?? rest.slice(0, 1).find(isMisspelt)
}

/**
 * @param args - the words after the command's name
 * @returns null if NODE seems to be in its place
 */
export async function missingNodeAdvice(
  command: CommandSpec,
  args: readonly string[],
  host: CommandHost,
): Promise<LineAdvice | null> {
  if (command.arguments?.[0]?.name !== 'NODE') return null
  const words = positionalsOf(command, args)
  const [first] = words
  const running = runningNodes(host)
  if (first === undefined || isAmong(running, first.value)) return null
  if (!(await fitsAfterNode(command, first.value, host))) return null
  const isProgram = command.arguments.length === 1
  // A node may have the name of a program, as "host" does.
  if (isProgram && (args.includes('--') || args.length === 1)) return null
  const inserted = args.toSpliced(first.index, 0, ...(isProgram ? ['NODE', '--'] : ['NODE']))
  const canInsert = isValid(command, inserted)
  const hasAction = command.arguments[1]?.values !== undefined
  // An action with all its words has the node among them, even if that runs on another machine.
  const late = misplacedNode(command, words, running) ?? (canInsert || !hasAction ? undefined : words[1])
  const moved = late && args.toSpliced(late.index, 1).toSpliced(first.index, 0, late.value)
  if (moved !== undefined && isValid(command, moved))
    return {
      message: `NODE must come before "${first.value}"`,
      hint: `name the node first: ${formatCommandLine(command.name, moved)}`,
    }
  if (!canInsert) return null
  // With no names to compare, the word after an action may be the node or not.
  const isUnclear = running.length === 0 && words.length > 1 && hasAction
  const line = formatCommandLine(command.name, isUnclear ? ['NODE', first.value, '...'] : inserted)
  const message = isUnclear ? `NODE must come before "${first.value}"` : 'NODE is missing'
  return { message, hint: `name the node first: ${line} (${formatRunning(running)})` }
}

/** Lists each node once, by its bare name if that is unambiguous. */
function formatRunning(running: readonly string[]): string {
  const names = running.filter(name => !name.includes('/') || !running.includes(name.split('/')[1]!))
  if (names.length === 0) return 'no node is running'
  return `running: ${names.slice(0, NODES_MAX).join(', ')}${names.length > NODES_MAX ? ', ...' : ''}`
}
