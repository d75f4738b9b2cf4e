/** Generates help text from the command table, with examples first. */
import { withPackagePaths } from '../../stack/host/package-path.ts'
import {
  type CommandSpec,
  GLOBAL_OPTIONS,
  type GroupSpec,
  type OptionSpec,
  PROGRAM_OPTIONS,
  type Topic,
} from './command.ts'
import { EXIT_CODES } from './exit-codes.ts'
import { columns, paragraphs, type Row, wrap } from './text-layout.ts'
import { commandsOf, WAYS_TO_RUN } from './topics.ts'

/** Width of help in a pipe or file, in characters. */
const PIPE_WIDTH = 80
/** Longer lines are hard to read, however wide the terminal is. */
const WIDTH_MAX = 110

/** The commands of the first screen. Each text must fit into one line of 80 columns. */
const MAIN_COMMANDS: readonly Row[] = [
  ['lab', 'start a network of nodes from a file, and inject faults'],
  ['exec', 'run any Linux program with delay, packet loss or an allowlist'],
  ['node', 'run a single node, show its status, or stop it'],
  ['view', 'watch a lab in the web UI'],
  ['module', 'create and check a protocol module of your own'],
  ['plumb', 'show and change the modules of a running node'],
  ['capture', "record a node's packets for Wireshark or tcpdump"],
  ['copies', 'find where a Node.js program or a node copies its data'],
  ['bench', 'measure throughput, latency and the cost of copies'],
  ['sim', 'run simulations in virtual time'],
  ['doctor', 'check what this machine supports'],
]

/** @param terminalWidth - in characters; infinite for a pipe or file */
export const helpWidth = (terminalWidth: number): number =>
  Number.isFinite(terminalWidth) ? Math.min(terminalWidth, WIDTH_MAX) : PIPE_WIDTH

/** Formats a usage line such as `putnext ping [options] NODE ADDRESS`. */
export function usageLine(command: CommandSpec): string {
  const words = (command.arguments ?? []).map(argument => {
    const name = argument.repeat === true ? `${argument.name}...` : argument.name
    return argument.optional === true ? `[${name}]` : name
  })
  const rest = command.passThrough === undefined ? [] : ['--', command.passThrough]
  if (command.isPassThroughAlone)
    return `putnext ${command.name} [options] ${words.join(' ')} [${rest.join(' ')}]`
  return ['putnext', command.name, '[options]', ...words, ...rest].join(' ')
}

/** Formats an option as `-c, --count N`. */
export function formatOption(name: string, spec: OptionSpec): string {
  const short = spec.short === undefined ? '    ' : `-${spec.short}, `
  const value = spec.type === 'flag' ? '' : ` ${spec.value ?? 'VALUE'}`
  return `${short}--${name}${value}`
}

/** Longest default that is shown in parentheses, in characters. */
const SHORT_DEFAULT = 40

/**
 * An option's description, with its choices and its default. One short note follows a short description in
 * parentheses. Anything more is written as sentences, since stacked parentheses are hard to read.
 */
export function optionText({ summary, choices, repeat = false, fallback }: OptionSpec): string {
  if (choices === undefined && !summary.includes('. ')) {
    if (fallback === undefined) return repeat ? `${summary} (may be repeated)` : summary
    if (!repeat && fallback.length <= SHORT_DEFAULT && !fallback.includes('. '))
      return `${summary} (default: ${fallback})`
  }
  const sentences = [summary]
  if (choices !== undefined) sentences.push(`Values: ${choices.join(', ')}`)
  if (repeat) sentences.push('May be repeated')
  if (fallback !== undefined) sentences.push(`Default: ${fallback}`)
  return sentences.join('. ')
}

// Paths into the package are expanded before a text is wrapped, since they are longer in an installed package.
const prose = (text: string, width: number): string => paragraphs(withPackagePaths(text), width)

function list(heading: string, rows: readonly Row[], width: number): string[] {
  const expanded = rows.map(([term, text]): Row => [term, withPackagePaths(text)])
  return rows.length === 0 ? [] : [`${heading}:\n${columns(expanded, width)}`]
}

const optionRows = (options: Readonly<Record<string, OptionSpec>> = {}): Row[] =>
  Object.entries(options).map(([name, spec]) => [formatOption(name, spec), optionText(spec)])

const summaryRows = (named: readonly { name: string; summary: string }[]): Row[] =>
  named.map(({ name, summary }) => [name, summary])

/** A command line is never wrapped, and its comment is above it, so that it can be pasted. */
function exampleList(examples: CommandSpec['examples'], width: number): string {
  const lines = examples.flatMap(({ command, text }) => [
    wrap(withPackagePaths(text), width, '  # ', '  # '),
    `  putnext ${withPackagePaths(command)}`,
  ])
  return ['Examples:', ...lines].join('\n')
}

export function commandHelp(command: CommandSpec, width: number): string {
  return [
    prose(command.summary, width),
    exampleList(command.examples, width),
    wrap(usageLine(command), width, 'Usage: '),
    ...(command.description === undefined ? [] : [prose(command.description, width)]),
    ...list('Arguments', summaryRows(command.arguments ?? []), width),
    ...list('Options', optionRows(command.options), width),
    ...list('Global options', optionRows(GLOBAL_OPTIONS), width),
  ].join('\n\n')
}

/** Help for a command group, listing its commands. */
export function groupHelp(group: GroupSpec, commands: readonly CommandSpec[], width: number): string {
  const own = commandsOf(group.name, commands)
  const firstExamples = own.flatMap(({ examples }) => examples.slice(0, 1))
  return [
    prose(group.summary, width),
    exampleList(firstExamples, width),
    ...list('Commands', summaryRows(own), width),
    prose(`"putnext ${group.name} COMMAND --help" shows the examples and options of a command.`, width),
  ].join('\n\n')
}

const title = (version: string, width: number): string =>
  wrap(`putnext ${version}: a userspace network stack, plumbed like System V STREAMS`, width)

/** Top-level help. It fits a terminal of 24 lines and 80 columns. */
export function shortHelp(version: string, width: number): string {
  const more: Row[] = [
    ['putnext COMMAND --help', 'examples and options of a command'],
    ['putnext --help --all', 'all commands by job: ping, curl, RPC, stores, ...'],
  ]
  return [
    title(version, width),
    columns(MAIN_COMMANDS, width),
    [
      'Try:',
      '  putnext lab new office && sudo putnext lab up office.yaml',
      '  putnext exec --impair delay=200ms -- curl https://example.org',
    ].join('\n'),
    wrap("To test Node.js programs in virtual time, import 'putnext/simulate'.", width),
    columns(more, width),
  ].join('\n\n')
}

/** Top-level help with `--all`. */
export function fullHelp(
  commands: readonly CommandSpec[],
  topics: readonly Topic[],
  version: string,
  width: number,
): string {
  const sections = topics.flatMap(topic => {
    const own = topic.words.flatMap(word => commandsOf(word, commands))
    return list(topic.title, summaryRows(own), width)
  })
  const exitCodes = EXIT_CODES.map(([code, text]): Row => [String(code), text])
  return [
    title(version, width),
    ...list(WAYS_TO_RUN.title, WAYS_TO_RUN.rows, width),
    ...sections,
    ...list('Options', optionRows({ ...GLOBAL_OPTIONS, ...PROGRAM_OPTIONS }), width),
    ...list('Exit codes', exitCodes, width),
    prose('"putnext COMMAND --help" shows the examples and options of a command.', width),
  ].join('\n\n')
}
