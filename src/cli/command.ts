/**
 * Declarations of commands. One table of them drives parsing, usage errors, help, completion and the manual. An entry
 * is data only: a command's code is imported when it runs, so that startup stays fast.
 */

import type { Arguments } from './arguments.ts'
import type { CommandHost } from './command-host.ts'
import type { Output } from './output.ts'

/**
 * How the text of an option's value is read. A duration is `500ms`, `2s` or `1m`, and is given in milliseconds. A size is `8GiB`, `512M`, or a number
 * of MiB, and is given in bytes.
 */
type OptionType = 'flag' | 'string' | 'integer' | 'number' | 'duration' | 'size'

export interface OptionSpec {
  readonly type: OptionType
  readonly summary: string
  /** One letter. */
  readonly short?: string
  /** Placeholder for the value in help: `FILE`, `N`. Not for flags. */
  readonly value?: string
  /** May be given several times; read with `Arguments.strings`. Strings only. */
  readonly repeat?: boolean
  readonly choices?: readonly string[]
  /** Bounds of a number; of a duration in milliseconds, of a size in bytes. */
  readonly min?: number
  readonly max?: number
  /** For people: what happens without it. */
  readonly fallback?: string
}

/** Kinds of running things: nodes; all nodes of labs that have namespaces, including kernel hosts; labs. */
export type NamesKind = 'nodes' | 'lab-nodes' | 'labs'

export interface ArgumentSpec {
  /** Upper case: `NODE`. */
  readonly name: string
  readonly summary: string
  readonly optional?: boolean
  /** One of them may take all that the others leave; read with `Arguments.list`. */
  readonly repeat?: boolean
  /** The names that completion offers, if this is the first argument; files by default. */
  readonly names?: NamesKind
}

interface Example {
  /** Without the `putnext` in front. */
  readonly command: string
  readonly text: string
}

/** The context of a running command. */
export interface Invocation {
  readonly args: Arguments
  readonly out: Output
  /** Aborted by the first SIGINT, SIGTERM or SIGHUP: end in order. The second ends the process. */
  readonly signal: AbortSignal
  readonly host: CommandHost
}

/**
 * @returns an exit code (`EXIT_CODES`); nothing means done, or interrupted if `signal` was aborted
 * @throws StackError or UsageError, which become an exit code and a message with its hint
 */
export type CommandRun = (invocation: Invocation) => Promise<number | undefined> | Promise<void>

export interface CommandSpec {
  /** One or two words: `ping`, `node run`. */
  readonly name: string
  /** Sentence about all commands with this first word. One command of each group has it. */
  readonly groupSummary?: string
  /** One line, no full stop. */
  readonly summary: string
  /** Paragraphs for help and the manual. */
  readonly description?: string
  readonly arguments?: readonly ArgumentSpec[]
  readonly options?: Readonly<Record<string, OptionSpec>>
  readonly examples: readonly Example[]
  /**
   * Name in the usage line, such as `COMMAND...`, for the words after `--`. They belong to another program; read them
   * with `Arguments.rest`.
   */
  readonly passThrough?: string
  /** With `--json` it writes one JSON document a line as it goes, not one at the end. */
  readonly streams?: boolean
  readonly load: () => Promise<CommandRun>
}

/** A first word with commands behind it. */
export interface GroupSpec {
  readonly name: string
  readonly summary: string
}

/** The first argument of most commands. */
export const NODE: ArgumentSpec = {
  name: 'NODE',
  summary: "a node's name, LAB/NODE, or the path of its control socket",
  names: 'nodes',
}

/** In the place of {@link NODE}, for commands that need nothing but the store. */
export const STORE: ArgumentSpec = {
  ...NODE,
  summary:
    'a node that has the store; or, from any machine, ADDRESS[:PORT] of members, with commas between them',
}

/** A port of TCP or UDP. @param fallback - what happens without it */
export function portOption(summary: string, fallback?: string): OptionSpec {
  const more = fallback === undefined ? {} : { fallback }
  return { type: 'integer', short: 'p', value: 'PORT', min: 1, max: 65_535, summary, ...more }
}

/** Options that every command has. */
export const GLOBAL_OPTIONS: Readonly<Record<string, OptionSpec>> = {
  json: { type: 'flag', summary: 'one JSON document on stdout, errors too' },
  quiet: { type: 'flag', short: 'q', summary: 'nothing on stderr but errors' },
  verbose: { type: 'flag', short: 'v', summary: 'more on stderr' },
  'no-color': { type: 'flag', summary: 'no colours (also: NO_COLOR, TERM=dumb)' },
  help: { type: 'flag', short: 'h', summary: 'help, examples first' },
}

/** Options of commands that take {@link STORE}. */
export const STORE_OPTIONS: Readonly<Record<string, OptionSpec>> = {
  port: portOption("the store's port", '7379'),
  node: {
    type: 'string',
    short: 'n',
    value: 'NODE',
    summary: "reach the store's address through this node's own stack",
    fallback: 'the sockets of this machine',
  },
}
