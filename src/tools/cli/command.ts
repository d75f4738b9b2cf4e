/**
 * Types for declaring commands. A single command table drives parsing, usage errors, help, completion and the manual.
 * An entry is data only: a command's code is imported when the command runs, so that startup stays fast.
 */

import type { Features } from '../../node/features.ts'
import type { Arguments } from './arguments.ts'
import type { CommandHost, Output } from './output.ts'

/**
 * How an option's value is parsed. A duration (`500ms`, `2s`, `1m`) yields milliseconds. A size (`8GiB`, `512M`, or a
 * bare number of MiB) yields bytes.
 */
type OptionType = 'flag' | 'string' | 'integer' | 'number' | 'duration' | 'size'

/** What the user has typed so far of a command that is being completed. */
export interface TypedLine {
  readonly positionals: readonly string[]
  /** Values of options, by name. */
  readonly options: Readonly<Record<string, string | undefined>>
  /** The beginning of the value to complete. */
  readonly current: string
  readonly env: CommandHost['env']
}

/** The words that completion offers for an argument or for the value of an option. The command checks them itself. */
export interface Completable {
  /** Loads the fixed values from the code that declares them. */
  readonly values?: (features: Features) => Promise<readonly string[]>
  /** Finds names that depend on the rest of the line, such as the links of its node. If it fails, none is offered. */
  readonly related?: (line: TypedLine, features: Features) => Promise<readonly string[]>
  /** A path is valid too, so files are offered beside the {@link values}. */
  readonly orFile?: boolean
}

export interface OptionSpec extends Completable {
  readonly type: OptionType
  readonly summary: string
  /** One-letter alias. */
  readonly short?: string
  /** Placeholder for the value in help: `FILE`, `N`. Not for flags. */
  readonly value?: string
  /** May be given several times; read with `Arguments.strings`. Strings only. */
  readonly repeat?: boolean
  /** The only valid values. The parser checks them, help lists them, and completion offers them. */
  readonly choices?: readonly string[]
  /** Bounds of a numeric value. Durations are in milliseconds, sizes in bytes. */
  readonly min?: number
  readonly max?: number
  /** Description of the default, shown in help. */
  readonly fallback?: string
  /** Marks an option whose second value is the command's argument. The hint for a word too many, or one before it. */
  readonly extraWordHint?: string
}

/** Kinds of names that completion offers: running nodes; nodes and kernel hosts of labs with namespaces; labs. */
export type NamesKind = 'nodes' | 'lab-nodes' | 'labs'

export interface ArgumentSpec extends Completable {
  /** Name in upper case, such as `NODE`. */
  readonly name: string
  readonly summary: string
  readonly optional?: boolean
  /** Collects all remaining arguments; read them with `Arguments.list`. At most one argument may repeat. */
  readonly repeat?: boolean
  /** The names of running things that completion offers. */
  readonly names?: NamesKind
}

interface Example {
  /** The command line without the leading `putnext`. */
  readonly command: string
  readonly text: string
}

/** The context of a running command. */
export interface Invocation {
  readonly args: Arguments
  readonly out: Output
  /**
   * Aborted by the first SIGINT, SIGTERM or SIGHUP, or by a failed write to stdout or stderr. The command must then end
   * its waits and clean up. A second signal ends the process.
   */
  readonly signal: AbortSignal
  readonly host: CommandHost
}

/**
 * @returns an exit code (`EXIT_CODES`); undefined means success. After a signal the code is that of the
 * signal, unless the command had reported a failure by then, or declares `runsUntilStopped` or `runsProgram` and returns
 * a code. So such a command returns undefined if it has not done all that it was asked.
 * @throws StackError or UsageError, which become an exit code and a message with a hint
 */
export type CommandRun = (invocation: Invocation) => Promise<number | undefined> | Promise<void>

export interface CommandSpec {
  /** One or two words: `ping`, `node run`. */
  readonly name: string
  /** Summary of the group of commands that share this first word. Set on one command per group. */
  readonly groupSummary?: string
  /**
   * Other tools and usual terms for its job, separated by spaces. A user who types one of them as a command is sent
   * here.
   */
  readonly knownAs?: string
  /** The same for the group. Set beside {@link groupSummary}. */
  readonly groupKnownAs?: string
  /** The page of the manual to which such a user is sent too, if the command does only a part of the job. */
  readonly guide?: string
  /** One line, no full stop. */
  readonly summary: string
  /** Paragraphs for help and the manual. */
  readonly description?: string
  readonly arguments?: readonly ArgumentSpec[]
  readonly options?: Readonly<Record<string, OptionSpec>>
  readonly examples: readonly Example[]
  /**
   * Placeholder in the usage line, such as `COMMAND...`, for the words after `--`. Those words belong to another
   * program; read them with `Arguments.rest`.
   */
  readonly passThrough?: string
  /** The option that a user probably meant with words after the last argument. The error proposes it. */
  readonly optionForExtraWords?: string
  /** The words after `--` stand in place of the arguments. */
  readonly isPassThroughAlone?: boolean
  /** With `--json`, the command streams one JSON document per line instead of writing one at the end. */
  readonly streams?: boolean
  /** Ctrl-C is its normal end, so it chooses its exit code. Any other command fails if a signal cuts it short. */
  readonly runsUntilStopped?: true | ((args: Arguments) => boolean)
  /** It passes a signal on to a user's program, whose end decides the exit code. */
  readonly runsProgram?: true | ((args: Arguments) => boolean)
  /** Only other commands use it: it is not in help, completion or the manual. */
  readonly isInternal?: boolean
  /** For the command of a feature: the name of the command before which it is listed. By default it is the last. */
  readonly before?: string
  /** Imports the command's code. The core's entries are in core-commands.ts, and a feature's in its `commands`. */
  readonly load: () => Promise<CommandRun>
}

/** A group of commands that share their first word. */
export interface GroupSpec {
  readonly name: string
  readonly summary: string
}

/** A heading under which the help and the manual list commands. */
export interface Topic {
  readonly title: string
  /** First words of its commands. Each word belongs to one topic. */
  readonly words: readonly string[]
}

/** The first argument of most commands. */
export const NODE: ArgumentSpec = {
  name: 'NODE',
  summary: 'a running node: its name, LAB/NODE, or the path of its control socket',
  names: 'nodes',
}

export const STRICT_OPTION: OptionSpec = {
  type: 'flag',
  summary:
    'exit with code 3 if the verdict has a warning, such as late packets; see docs/guides/experiments.md#the-verdict',
}

/** An option for a TCP or UDP port. @param fallback - description of the default */
export function portOption(summary: string, fallback?: string): OptionSpec {
  const more = fallback === undefined ? {} : { fallback }
  return { type: 'integer', short: 'p', value: 'PORT', min: 1, max: 65_535, summary, ...more }
}

/** Options that every command has. */
export const GLOBAL_OPTIONS: Readonly<Record<string, OptionSpec>> = {
  json: { type: 'flag', summary: 'print the result, or the error, as one JSON document on stdout' },
  quiet: { type: 'flag', short: 'q', summary: 'print only warnings and errors on stderr' },
  verbose: { type: 'flag', short: 'v', summary: 'print more details on stderr' },
  'no-color': { type: 'flag', summary: 'do not use colours; NO_COLOR=1 and TERM=dumb have the same effect' },
  help: { type: 'flag', short: 'h', summary: 'show the examples and options of the command' },
}

/** Options of a command line without a command, besides the global ones. */
export const PROGRAM_OPTIONS: Readonly<Record<string, OptionSpec>> = {
  all: { type: 'flag', summary: 'with --help, list every command' },
  version: { type: 'flag', summary: 'print the version of Putnext' },
}
