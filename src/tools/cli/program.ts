/** Runs one command line and returns its exit code. `run-process.ts` passes in the real process; tests pass a substitute. */

import { readFileSync } from 'node:fs'
import { StackError } from '../../stack/base/errors.ts'
import { PACKAGE_ROOT } from '../../stack/host/package-path.ts'
import { interruptionOf } from '../../stack/host/process/interruption.ts'
import type { Arguments } from './arguments.ts'
import { type CommandSpec, type GroupSpec, PROGRAM_OPTIONS, type Topic } from './command.ts'
import {
  EXIT_DONE,
  EXIT_INTERRUPTED,
  EXIT_TERMINATED,
  EXIT_USAGE,
  exitCodeOfError,
  UsageError,
} from './exit-codes.ts'
import type { FailedLine } from './hints/typed-line.ts'
import { type CommandHost, type ErrorDocument, Output } from './output.ts'
import { parseArguments, resolveCommand } from './parse.ts'

export interface CliProgram {
  readonly commands: readonly CommandSpec[]
  readonly groups: readonly GroupSpec[]
  /** Commands that are not in the help. */
  readonly internal?: readonly CommandSpec[]
  /** The headings of `--help --all`. */
  readonly topics?: readonly Topic[]
}

/** The package's version. */
export function packageVersion(): string {
  const text = readFileSync(`${PACKAGE_ROOT}package.json`, 'utf8')
  return (JSON.parse(text) as { version: string }).version
}

/** Builds the output from the global flags alone, for use before the command's own options can be parsed. */
function earlyOutput(argv: readonly string[], host: CommandHost, signal: AbortSignal): Output {
  const end = argv.indexOf('--')
  const own = end < 0 ? argv : argv.slice(0, end)
  const has = (...names: string[]): boolean => names.some(name => own.includes(name))
  return new Output(
    host,
    {
      json: has('--json'),
      quiet: has('--quiet', '-q'),
      verbose: has('--verbose', '-v'),
      noColor: has('--no-color'),
    },
    signal,
  )
}

/** Converts an error for JSON documents. */
function errorDocument(error: unknown): ErrorDocument {
  const hint = error instanceof StackError || error instanceof UsageError ? error.hint : undefined
  const message = error instanceof Error ? error.message : String(error)
  const code = codeOf(error)
  // Errors of other calls inherit false, which says nothing about what their command has done.
  const isCall = error instanceof StackError && Object.hasOwn(error, 'mayHaveRun')
  return {
    code,
    message,
    ...(hint === undefined ? {} : { hint }),
    ...(isCall && { mayHaveRun: error.mayHaveRun }),
  }
}

function codeOf(error: unknown): string {
  if (error instanceof UsageError) return 'ERR_USAGE'
  const code = (error as { code?: unknown } | null)?.code
  return typeof code === 'string' ? code : 'ERR_INTERNAL'
}

/**
 * @param argv - arguments without the program's name
 * @param signal - aborted when the user interrupts
 * @returns the exit code; never throws
 */
export async function runCli(
  program: CliProgram,
  argv: readonly string[],
  host: CommandHost,
  signal: AbortSignal,
): Promise<number> {
  const out = earlyOutput(argv, host, signal)
  let command: CommandSpec | null = null
  let words: readonly string[] = []
  let isSignalExpected = false
  try {
    const resolved = resolveCommand(argv, program.commands, program.groups, program.internal)
    if (resolved.kind !== 'command') return await overview(program, resolved, out)
    command = resolved.command
    words = resolved.args
    const args = parseArguments(words, command)
    if (args.flag('help')) {
      const { commandHelp, helpWidth } = await import('./help.ts')
      host.stdout.write(`${commandHelp(command, helpWidth(out.columns))}\n`)
      return EXIT_DONE
    }
    isSignalExpected = expectsSignal(command, args)
    const run = await command.load()
    const returned = (await run({ args, out, signal, host })) ?? undefined
    if (signal.aborted && !keepsCode(returned, out, signal, isSignalExpected))
      return interrupted(command, out, signal, isSignalExpected || out.isHandedOver)
    const code = returned ?? EXIT_DONE
    out.finish(command.name, code, command.streams === true)
    return code
  } catch (thrown) {
    const error = firstError(thrown)
    if (signal.aborted && isCausedBy(signal, error))
      return interrupted(command, out, signal, isSignalExpected)
    const advised = await withLineAdvice(error, { commands: program.commands, command, args: words, host })
    return fail(await explainEndedLab(advised, words, host), command, out)
  }
}

/** If a `using` fails to clean up after an error, JavaScript wraps both in an error that describes neither. */
const firstError = (error: unknown): unknown =>
  error instanceof SuppressedError ? firstError(error.suppressed) : error

async function explainEndedLab(
  error: unknown,
  words: readonly string[],
  host: CommandHost,
): Promise<unknown> {
  if (!(error instanceof StackError) || error.code !== 'ERR_NOT_FOUND') return error
  return await import('./ended-lab.ts')
    .then(({ withEndedLab }) => withEndedLab(error, words, host))
    .catch(() => error)
}

/** @returns an error that advises another command line, if this one has a usual mistake; else `error` */
async function withLineAdvice(error: unknown, line: FailedLine): Promise<unknown> {
  const isNotFound = error instanceof StackError && error.code === 'ERR_NOT_FOUND'
  if (!isNotFound && exitCodeOfError(error) !== EXIT_USAGE) return error
  const { adviceFor } = await import('./hints/advice.ts')
  // If the state directory cannot be read, the original error is still worth reporting.
  const advice = await adviceFor(error, line).catch(() => null)
  if (advice === null) return error
  return isNotFound
    ? new StackError(error.code, error.message, { hint: advice.hint, cause: error })
    : new UsageError(advice.message ?? (error as Error).message, advice.hint)
}

const INTERRUPTED_HINT =
  'the command was cut short: results may be incomplete, and changes may have been made'

/** Whether the declaration says that a signal is a normal end of this command line, or is left to its program. */
export function expectsSignal({ runsUntilStopped, runsProgram }: CommandSpec, args: Arguments): boolean {
  return [runsUntilStopped, runsProgram].some(is => (typeof is === 'function' ? is(args) : is === true))
}

/**
 * Whether the code that an interrupted command has returned is its exit code. Success is so only at a regular end.
 * @param isExpected - see {@link expectsSignal}
 */
function keepsCode(code: number | undefined, out: Output, signal: AbortSignal, isExpected: boolean): boolean {
  if (code === undefined) return false
  // The other process has applied this rule itself, but may have got another signal than this one.
  if (out.isHandedOver && (code === EXIT_INTERRUPTED || code === EXIT_TERMINATED)) return false
  const isRegular = (isExpected || out.isHandedOver) && !interruptionOf(signal).isOutputError
  return isRegular || (code !== EXIT_DONE && out.hadResultBeforeSignal)
}

/** A failed write also reaches its writer, as an error of any kind. */
const isCausedBy = (signal: AbortSignal, error: unknown): boolean =>
  error === signal.reason ||
  (error as Error | null)?.name === 'AbortError' ||
  interruptionOf(signal).isOutputError

/** @param isSilent - no message is needed. A failed write has had its own */
function interrupted(
  command: CommandSpec | null,
  out: Output,
  signal: AbortSignal,
  isSilent: boolean,
): number {
  const { exitCode, message, isOutputError: isOfOutput } = interruptionOf(signal)
  const isComplete = isSilent || out.hadResultBeforeSignal
  const document = { code: 'ERR_INTERRUPTED', message, ...(!isComplete && { hint: INTERRUPTED_HINT }) }
  if (!isSilent && !isOfOutput) out.error(document)
  const streams = command?.streams === true
  // A stream of JSON lines that ends as expected gets no document behind it.
  if (isSilent && streams && !out.hasResult) out.progressDone()
  else out.finish(command?.name ?? '', exitCode, streams, document)
  return exitCode
}

function fail(error: unknown, command: CommandSpec | null, out: Output): number {
  const code = exitCodeOfError(error)
  const reported = errorDocument(error)
  const hint =
    reported.hint ??
    (code === EXIT_USAGE ? `see "putnext ${command === null ? '' : `${command.name} `}--help"` : undefined)
  const document = hint === undefined ? reported : { ...reported, hint }
  out.error(document)
  if (out.verbose && error instanceof Error) out.detail(error.stack ?? '')
  out.finish(command?.name ?? '', code, command?.streams === true, document)
  return code
}

/** Handles a command line that names no command: prints top-level help, group help, or the version. */
async function overview(
  program: CliProgram,
  resolved: Extract<ReturnType<typeof resolveCommand>, { kind: 'group' | 'none' }>,
  out: Output,
): Promise<number> {
  const version = packageVersion()
  if (resolved.kind === 'none' && resolved.args.includes('--version')) {
    out.report({ version }, version)
    out.finish('', EXIT_DONE, false)
    return EXIT_DONE
  }
  const { fullHelp, groupHelp, helpWidth, shortHelp } = await import('./help.ts')
  const args = parseArguments(
    resolved.args,
    resolved.kind === 'none' ? { name: '', options: PROGRAM_OPTIONS } : null,
  )
  const width = helpWidth(out.columns)
  const programHelp = (): string =>
    args.flag('all')
      ? fullHelp(program.commands, program.topics ?? [], version, width)
      : shortHelp(version, width)
  const text = resolved.kind === 'none' ? programHelp() : groupHelp(resolved.group, program.commands, width)
  if (args.flag('help')) {
    out.line(text)
    return EXIT_DONE
  }
  const expected = resolved.kind === 'none' ? 'a command' : `a command of "putnext ${resolved.group.name}"`
  if (out.json || out.quiet) throw new UsageError(`${expected} is missing`)
  out.note(text)
  return EXIT_USAGE
}
