/** Parses a command line against the table: util.parseArgs splits it, and errors are reported in our own words. */

import { type ParseArgsConfig, parseArgs } from 'node:util'
import { didYouMean } from '../../stack/base/text/did-you-mean.ts'
import { parseBytes } from '../../stack/base/text/quantities.ts'
import { quoteIfNeeded } from '../../stack/base/text/shell.ts'
import { parseTimeMs } from '../../stack/base/text/units.ts'
import { withPackagePaths } from '../../stack/host/package-path.ts'
import { Arguments, type OptionValue } from './arguments.ts'
import { type CommandSpec, GLOBAL_OPTIONS, type GroupSpec, type OptionSpec } from './command.ts'
import { UsageError } from './exit-codes.ts'

/**
 * The command or group that the leading words select. `args` is the rest after the command's name, global flags
 * included.
 */
type ResolvedCommand =
  | { readonly kind: 'command'; readonly command: CommandSpec; readonly args: readonly string[] }
  | { readonly kind: 'group'; readonly group: GroupSpec; readonly args: readonly string[] }
  | { readonly kind: 'none'; readonly args: readonly string[] }

/** The part of a command that the parser needs. */
type Syntax = Pick<
  CommandSpec,
  'name' | 'arguments' | 'options' | 'passThrough' | 'isPassThroughAlone' | 'optionForExtraWords'
>

/** It has no hint yet, since the code that finds one is loaded only after an error. */
export class UnknownCommandError extends UsageError {
  readonly word: string
  /** The group whose name stands before the word. */
  readonly group: string | null
  /** The words after it. */
  readonly args: readonly string[]

  constructor(word: string, group: string | null, args: readonly string[]) {
    super(`there is no command "${group === null ? word : `${group} ${word}`}"`)
    this.word = word
    this.group = group
    this.args = args
  }
}

/**
 * Finds the command that a command line names.
 * @throws UnknownCommandError for an unknown command
 */
export function resolveCommand(
  argv: readonly string[],
  commands: readonly CommandSpec[],
  groups: readonly GroupSpec[],
  internal: readonly CommandSpec[] = [],
): ResolvedCommand {
  let at = 0
  while (at < argv.length && argv[at]!.startsWith('-') && argv[at] !== '-') at++
  const before = argv.slice(0, at)
  const [first, second] = [argv[at], argv[at + 1]]
  if (first === undefined) return { kind: 'none', args: before }
  if (first === 'version' && argv.slice(at + 1).every(word => word.startsWith('-')))
    return { kind: 'none', args: argv.with(at, '--version') }
  if (first === 'help')
    return resolveCommand([...before, ...argv.slice(at + 1), '--help'], commands, groups, internal)
  const pair = commands.find(command => command.name === `${first} ${second ?? ''}`)
  if (pair !== undefined) return { kind: 'command', command: pair, args: [...before, ...argv.slice(at + 2)] }
  const single = [...commands, ...internal].find(command => command.name === first)
  if (single !== undefined)
    return { kind: 'command', command: single, args: [...before, ...argv.slice(at + 1)] }
  const group = groups.find(({ name }) => name === first)
  if (group === undefined) throw new UnknownCommandError(first, null, argv.slice(at + 1))
  if (second === undefined || second.startsWith('-'))
    return { kind: 'group', group, args: [...before, ...argv.slice(at + 1)] }
  if (second === 'help')
    return resolveCommand(['help', ...argv.toSpliced(at + 1, 1)], commands, groups, internal)
  throw new UnknownCommandError(second, first, argv.slice(at + 2))
}

/** A command's own options plus the global ones. */
export function allOptions(command: Syntax | null): Readonly<Record<string, OptionSpec>> {
  return { ...command?.options, ...GLOBAL_OPTIONS }
}

/** Describes options to `util.parseArgs`, which only splits a line into options, their values and arguments. */
export function splitterOptions(
  specs: Readonly<Record<string, OptionSpec>>,
): NonNullable<ParseArgsConfig['options']> {
  const config: NonNullable<ParseArgsConfig['options']> = {}
  for (const [name, spec] of Object.entries(specs)) {
    const type = spec.type === 'flag' ? 'boolean' : 'string'
    config[name] = spec.short === undefined ? { type } : { type, short: spec.short }
  }
  return config
}

/**
 * Parses the arguments after a command's name.
 * @param command - null to accept only global options
 * @throws UsageError, with a suggested correction
 */
export function parseArguments(args: readonly string[], command: Syntax | null): Arguments {
  const specs = allOptions(command)
  const { tokens } = parseArgs({
    args: [...args],
    options: splitterOptions(specs),
    strict: false,
    allowPositionals: true,
    tokens: true,
  })
  const values = new Map<string, OptionValue>()
  const positionals: string[] = []
  const rest: string[] = []
  let terminated = false
  const positions: number[] = []
  const numbers = negativeNumbers(args, tokens, specs, command)
  for (const [at, token] of tokens.entries()) {
    if (numbers.has(token.index)) {
      // parseArgs yields one option token per digit, so add the word only once.
      if (tokens[at - 1]?.index !== token.index) positionals.push(args[token.index]!)
    } else if (token.kind === 'option-terminator') terminated = true
    else if (token.kind === 'positional') {
      ;(terminated && command?.passThrough !== undefined ? rest : positionals).push(token.value)
      positions.push(token.index)
    } else {
      // In `exec curl -s URL`, the mistake is the missing `--`, not the option.
      const surplusAt = command?.passThrough === undefined ? undefined : positions[maxPositionals(command)]
      if (surplusAt !== undefined && !Object.hasOwn(GLOBAL_OPTIONS, token.name))
        throw extraWord(command, args, surplusAt, positions)
      takeOption(specs, values, token, command?.passThrough)
      // An earlier word would be read as the option's second value, in the opposite order to the line's.
      const hint = specs[token.name]!.extraWordHint
      if (hint !== undefined && positionals.length > 0)
        throw new UsageError(`"${positionals[0]}" cannot stand before ${token.rawName}`, hint)
    }
  }
  // Asking for help must work without the arguments that the command needs otherwise.
  const named =
    values.get('help') === true
      ? new Map()
      : namePositionals(command, positionals, at => extraWord(command, args, positions[at]!, positions))
  return new Arguments(named, values, rest)
}

/** The largest number of arguments that a command accepts. */
function maxPositionals(command: Syntax | null): number {
  const accepted = command?.arguments ?? []
  return accepted.some(({ repeat }) => repeat === true) ? Infinity : accepted.length
}

/**
 * Indexes of words such as `-5` that count as arguments: no option has that name, and the command accepts another
 * argument.
 */
function negativeNumbers(
  args: readonly string[],
  tokens: readonly { readonly kind: string; readonly index: number }[],
  specs: Readonly<Record<string, OptionSpec>>,
  command: Syntax | null,
): ReadonlySet<number> {
  const isNumber = (word: string): boolean =>
    /^-\d*\.?\d+$/.test(word) && !Object.values(specs).some(({ short }) => short === word[1])
  const found = new Set(
    tokens.flatMap(({ kind, index }) => (kind === 'option' && isNumber(args[index]!) ? [index] : [])),
  )
  const positionalCount = tokens.filter(({ kind }) => kind === 'positional').length
  return command?.passThrough === undefined && positionalCount + found.size <= maxPositionals(command)
    ? found
    : new Set()
}

interface OptionToken {
  readonly name: string
  readonly rawName: string
  readonly value?: string | undefined
  readonly inlineValue?: boolean | undefined
}

function takeOption(
  specs: Readonly<Record<string, OptionSpec>>,
  values: Map<string, OptionValue>,
  token: OptionToken,
  passThrough: string | undefined,
): void {
  const spec = Object.hasOwn(specs, token.name) ? specs[token.name] : undefined
  if (spec === undefined) {
    const known = Object.keys(specs).map(name => `--${name}`)
    const hint = didYouMean(token.rawName, known)
    const asArgument = token.rawName.startsWith('--')
      ? ''
      : '; write -- before an argument that begins with a dash'
    throw new UsageError(
      `there is no option ${token.rawName}`,
      passThrough === undefined
        ? hint + asArgument
        : `write -- before ${passThrough} if it belongs there; ${hint}`,
    )
  }
  if (spec.type === 'flag') {
    if (token.value !== undefined) throw new UsageError(`${token.rawName} takes no value`)
    values.set(token.name, true)
    return
  }
  const text = token.value
  const wanted = `${token.rawName} ${spec.value ?? 'VALUE'}`
  const looksLikeOption = text?.startsWith('-') && text !== '-' && !/^-[0-9.]/.test(text)
  if (text === undefined || (looksLikeOption && token.inlineValue !== true))
    throw new UsageError(`${token.rawName} needs a value`, `write ${wanted}`)
  if (spec.repeat === true) {
    values.set(token.name, [...((values.get(token.name) as readonly string[] | undefined) ?? []), text])
    return
  }
  if (values.has(token.name)) throw new UsageError(`${token.rawName} is given twice`)
  values.set(token.name, readValue(token.rawName, spec, text))
}

/** Parses `500ms`, `2s`, `1m`, or a bare number of seconds. @returns milliseconds, or null if the text is invalid */
export function parseDuration(text: string): number | null {
  const ms = parseTimeMs(/\d$/.test(text) ? `${text}s` : text)
  return Number.isNaN(ms) ? null : ms
}

function readNumber({ type }: OptionSpec, text: string): number | null {
  if (type === 'duration') return parseDuration(text)
  if (type === 'size') return parseBytes(/^\d+$/.test(text) ? `${text}MiB` : text)
  return text.trim() === '' ? null : Number(text)
}

function readValue(name: string, spec: OptionSpec, text: string): OptionValue {
  if (spec.choices !== undefined && !spec.choices.includes(text))
    throw new UsageError(`${name}: "${text}" is none of ${spec.choices.join(', ')}`)
  if (spec.type === 'string') return text
  const number = readNumber(spec, text)
  if (
    number === null ||
    !Number.isFinite(number) ||
    (spec.type === 'integer' && !Number.isSafeInteger(number))
  ) {
    const kind =
      spec.type === 'duration'
        ? 'a duration such as 500ms, 2s or 1m'
        : spec.type === 'size'
          ? 'a size such as 8GiB or 512M'
          : spec.type === 'integer'
            ? 'a whole number'
            : 'a number'
    throw new UsageError(`${name}: "${text}" is not ${kind}`)
  }
  if (number < (spec.min ?? -Infinity) || number > (spec.max ?? Infinity)) {
    const unit = spec.type === 'duration' ? ' ms' : spec.type === 'size' ? ' bytes' : ''
    throw new UsageError(`${name}: ${text} is out of range`, boundsText(spec, unit))
  }
  return number
}

function boundsText(spec: OptionSpec, unit: string): string {
  if (spec.max === undefined) return `at least ${spec.min}${unit}`
  if (spec.min === undefined) return `at most ${spec.max}${unit}`
  return `from ${spec.min} to ${spec.max}${unit}`
}

function missingArgument(
  command: Syntax,
  name: string,
  summary: string,
  given: readonly string[],
): UsageError {
  const message = `${name} is missing: ${withPackagePaths(summary)}`
  if (given.length === 0) return new UsageError(message)
  // The word that was left out may be an earlier one.
  const first = command.arguments!.find(({ optional }) => optional !== true)!.name
  return new UsageError(message, `"${given[0]}" was read as ${first}; see "putnext ${command.name} --help"`)
}

/**
 * The error for a word too many. A proposed line keeps all options.
 * @param at - the word's index in `args`
 * @param positions - the indexes of all words that are not options
 */
function extraWord(
  command: Syntax | null,
  args: readonly string[],
  at: number,
  positions: readonly number[],
): UsageError {
  const message = `"${args[at]}" is one argument too many`
  for (const [name, { extraWordHint }] of Object.entries(command?.options ?? {}))
    if (extraWordHint !== undefined && args.includes(`--${name}`))
      return new UsageError(message, extraWordHint)
  if (command?.optionForExtraWords !== undefined) {
    const extra = positions.filter(position => position >= at)
    const value = extra.map(position => args[position]).join(' ')
    const remaining = args.filter((word, position) => !extra.includes(position) && word !== '--')
    const line = [...remaining, `--${command.optionForExtraWords}`, value].map(quoteIfNeeded).join(' ')
    return new UsageError(message, `write: putnext ${command.name} ${line}`)
  }
  if (command?.passThrough === undefined) return new UsageError(message)
  if (args.includes('--') || /^\w+=/.test(args[at]!))
    return new UsageError(
      message,
      `put quotes around a value that has spaces, and write ${command.passThrough} after --`,
    )
  const program = command.isPassThroughAlone ? positions[0]! : at
  const line = args.toSpliced(program, 0, '--').map(quoteIfNeeded).join(' ')
  return new UsageError(
    `-- is missing before the program "${args[program]}"`,
    `write: putnext ${command.name} ${line}`,
  )
}

function namePositionals(
  command: Syntax | null,
  given: readonly string[],
  tooMany: (at: number) => UsageError,
): Map<string, string | readonly string[]> {
  const named = new Map<string, string | readonly string[]>()
  const specs = command?.arguments ?? []
  let at = 0
  for (const spec of specs) {
    if (at >= given.length) {
      if (spec.optional !== true) throw missingArgument(command!, spec.name, spec.summary, given)
      continue
    }
    const specsAfter = specs.length - 1 - specs.indexOf(spec)
    // An optional argument leaves its word to a required one behind it, as in `[LAB] SEED`.
    const required = specs.slice(specs.length - specsAfter).filter(({ optional }) => optional !== true).length
    if (spec.optional === true && given.length - at <= required) continue
    const end = Math.max(at + 1, spec.repeat === true ? given.length - specsAfter : 0)
    named.set(spec.name, spec.repeat === true ? given.slice(at, end) : given[at]!)
    at = end
  }
  if (at < given.length) throw tooMany(at)
  return named
}
