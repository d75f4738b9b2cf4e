/**
 * `putnext complete`: lists the words that may replace the last word of a command line. Each line has a word, and may
 * have a description after a tab. The scripts of completion.ts read these lines.
 */

import { parseArgs } from 'node:util'
import {
  type ArgumentSpec,
  type CommandRun,
  type CommandSpec,
  GLOBAL_OPTIONS,
  type NamesKind,
  type OptionSpec,
  PROGRAM_OPTIONS,
  type TypedLine,
} from './command.ts'
import { FILES_TOO } from './completion.ts'
import { runningNames } from './names.ts'
import type { CommandHost } from './output.ts'
import { allOptions, splitterOptions } from './parse.ts'
import type { CliProgram } from './program.ts'
import { commandsOf } from './topics.ts'

interface Completion {
  readonly word: string
  readonly text?: string
}

interface Completions {
  readonly words: readonly Completion[]
  readonly orFile?: boolean | undefined
}

type ValueSource = Pick<OptionSpec, 'choices' | 'values' | 'related' | 'orFile'> & {
  names?: NamesKind | undefined
}

const NO_COMPLETIONS: Completions = { words: [] }

/** Options whose value names a running node or lab, by the placeholder of the value. */
const NAMES_OF_PLACEHOLDER: Readonly<Record<string, NamesKind>> = {
  NODE: 'nodes',
  'NODE|ADDRESS': 'nodes',
  LAB: 'labs',
}

export const complete =
  (program: CliProgram): CommandRun =>
  async ({ args, out, host }) => {
    const current = args.rest.at(-1) ?? ''
    const { words, orFile } = await completeLine(program, args.rest.slice(0, -1), current, host)
    const fitting = words.filter(({ word }) => word.startsWith(current))
    const lines = fitting.map(({ word, text }) => (text === undefined ? word : `${word}\t${text}`))
    if (orFile === true && lines.length > 0) lines.push(FILES_TOO)
    out.report(fitting, lines.join('\n'))
  }

async function completeLine(
  { commands, groups }: CliProgram,
  before: readonly string[],
  current: string,
  host: CommandHost,
): Promise<Completions> {
  const start = before.findIndex(word => !word.startsWith('-') && word !== 'help')
  const [first, second] = start < 0 ? [] : before.slice(start)
  const command = commands.find(({ name }) => name === first || name === `${first} ${second}`)
  if (command !== undefined)
    return completeCommand(command, before.slice(start + command.name.split(' ').length), current, host)
  if (current.startsWith('-'))
    return completeOptions(first === undefined ? { ...GLOBAL_OPTIONS, ...PROGRAM_OPTIONS } : GLOBAL_OPTIONS)
  if (first === undefined) {
    const single = commands.filter(({ name }) => !name.includes(' '))
    return { words: [...groups, ...single].map(({ name, summary }) => ({ word: name, text: summary })) }
  }
  if (second !== undefined) return NO_COMPLETIONS
  const own = commandsOf(first, commands)
  return { words: own.map(({ name, summary }) => ({ word: name.split(' ')[1]!, text: summary })) }
}

/** @param before - the words between the command's name and the current word */
async function completeCommand(
  command: CommandSpec,
  before: readonly string[],
  current: string,
  host: CommandHost,
): Promise<Completions> {
  const specs = allOptions(command)
  const { tokens, positionals } = parseArgs({
    args: [...before],
    options: splitterOptions(specs),
    strict: false,
    tokens: true,
  })
  const options = Object.fromEntries(
    tokens.flatMap(one => (one.kind === 'option' ? [[one.name, one.value]] : [])),
  )
  const line: TypedLine = { positionals, options, current: current.replace(/^--[^=]+=/, ''), env: host.env }
  const valuesOfOption = (name: string): Promise<Completions> => {
    const spec = specs[name]
    const names = spec?.related === undefined ? NAMES_OF_PLACEHOLDER[spec?.value ?? ''] : undefined
    return completeValues({ ...spec, names }, line, host)
  }
  const isTerminated = tokens.some(({ kind }) => kind === 'option-terminator')
  if (isTerminated && command.passThrough !== undefined) return NO_COMPLETIONS
  const last = tokens.at(-1)
  if (last?.kind === 'option' && last.value === undefined && (specs[last.name]?.type ?? 'flag') !== 'flag')
    return valuesOfOption(last.name)
  if (isTerminated || !current.startsWith('-'))
    return completeValues(argumentAt(command, positionals.length), line, host)
  const [prefix, name] = /^--([^=]+)=/.exec(current) ?? []
  if (name === undefined) return completeOptions(specs)
  const { words } = await valuesOfOption(name)
  return { words: words.map(({ word }) => ({ word: prefix + word })) }
}

function argumentAt({ arguments: all = [] }: CommandSpec, at: number): ArgumentSpec | undefined {
  return all.find((argument, index) => index === at || (argument.repeat === true && index < at))
}

function completeOptions(specs: Readonly<Record<string, OptionSpec>>): Completions {
  return { words: Object.entries(specs).map(([name, { summary }]) => ({ word: `--${name}`, text: summary })) }
}

async function completeValues(
  source: ValueSource | undefined,
  line: TypedLine,
  host: CommandHost,
): Promise<Completions> {
  const { choices = [], values, related, names, orFile } = source ?? {}
  const fixed = (await values?.(await host.features())) ?? choices
  const running = names === undefined ? [] : runningNames(names, host.env)
  const found = (await related?.(line, await host.features()).catch(() => [])) ?? []
  return { words: [...fixed, ...running, ...found].map(word => ({ word })), orFile }
}
