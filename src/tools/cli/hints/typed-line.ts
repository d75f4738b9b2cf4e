/** A command line that has failed, and the parts from which advice for it is made. */

import { parseArgs } from 'node:util'
import { quoteIfNeeded } from '../../../stack/base/text/shell.ts'
import type { CommandSpec } from '../command.ts'
import { runningNames } from '../names.ts'
import type { CommandHost } from '../output.ts'
import { allOptions, parseArguments, splitterOptions } from '../parse.ts'

export interface FailedLine {
  /** All commands, if the line names none. */
  readonly commands: readonly CommandSpec[]
  readonly command: CommandSpec | null
  /** The words after the command's name. */
  readonly args: readonly string[]
  readonly host: CommandHost
}

export interface LineAdvice {
  /** Replaces the message of a usage error, which would blame the wrong word. */
  readonly message?: string
  readonly hint: string
}

export interface Word {
  readonly value: string
  /** Its index in the line. */
  readonly index: number
}

/** The words before `--` that are neither options nor their values. */
export function positionalsOf(command: CommandSpec, args: readonly string[]): Word[] {
  const options = splitterOptions(allOptions(command))
  const { tokens } = parseArgs({ args: ownWords(args), options, strict: false, tokens: true })
  return tokens.filter(token => token.kind === 'positional')
}

/** The words before `--`. */
export const ownWords = (args: readonly string[]): string[] =>
  args.slice(0, args.includes('--') ? args.indexOf('--') : args.length)

export function isValid(command: CommandSpec, args: readonly string[]): boolean {
  try {
    parseArguments(args, command)
    return true
  } catch {
    return false
  }
}

/** A command line to paste. */
export const formatCommandLine = (name: string, args: readonly string[]): string =>
  ['putnext', name, ...args.map(quoteIfNeeded)].join(' ')

/** The running nodes, with the Linux hosts of labs. */
export const runningNodes = ({ env }: CommandHost): string[] => [
  ...new Set([...runningNames('nodes', env), ...runningNames('lab-nodes', env)]),
]

export const isAmong = (nodes: readonly string[], word: string): boolean =>
  nodes.some(name => name === word || name.endsWith(`/${word}`))
