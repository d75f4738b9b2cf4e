/**
 * A command's output: data on stdout, messages on stderr. With `--json`, stdout gets exactly one document when the
 * command ends: an envelope that holds the outcome.
 */

import { styleText } from 'node:util'
import type { Features } from '../../node/features.ts'
import { printableLines } from '../../stack/base/text/printable.ts'
import { withPackagePaths } from '../../stack/host/package-path.ts'
import type { LogLevel } from '../../stack/host/process/process-log.ts'
import { EXIT_CHECK_FAILED, EXIT_CODES, EXIT_INTERRUPTED } from './exit-codes.ts'

export type MessageLog = (level: LogLevel, text: string) => void

/** The input and output of a command: the real process, or a test's substitute. */
export interface CommandHost {
  readonly stdin: NodeJS.ReadableStream
  readonly stdout: NodeJS.WritableStream & { readonly isTTY?: boolean; readonly columns?: number }
  readonly stderr: NodeJS.WritableStream & { readonly isTTY?: boolean }
  readonly env: Readonly<Record<string, string | undefined>>
  /** Loads the list of features. A command that starts often calls it only when it needs the list. */
  features(): Promise<Features>
  /** See `Output.beginDaemon`. @returns with `isJson`, the log for the command's messages */
  beginDaemon?(isJson: boolean, hasProgram: boolean): Promise<MessageLog | null>
  /** Leaves signals to a user's program, which a failed write does not end either. @returns a function that sets how this process ends */
  yieldToProgram?(): (exit: () => never) => void
}

/** Version of the JSON envelope and of the documents in it. */
const JSON_VERSION = 1

interface OutputSettings {
  readonly json: boolean
  readonly quiet: boolean
  readonly verbose: boolean
  readonly noColor: boolean
}

/** A format of `util.styleText`. */
type Style = Parameters<typeof styleText>[0]

/** A command's error, as it appears in JSON documents and on the control port. */
export interface ErrorDocument {
  readonly code: string
  readonly message: string
  readonly hint?: string
  /** Whether the call that failed may have had its effect. */
  readonly mayHaveRun?: boolean
}

/** Whether a stream gets colours: flag, then environment, then whether it is a terminal. */
function wantsColor(
  stream: { readonly isTTY?: boolean },
  env: Readonly<Record<string, string | undefined>>,
  noColor: boolean,
): boolean {
  if (noColor || (env['NO_COLOR'] ?? '') !== '') return false
  const force = env['FORCE_COLOR']
  if (force !== undefined) return force !== '0' && force !== 'false'
  return stream.isTTY === true && env['TERM'] !== 'dumb'
}

// biome-ignore lint/suspicious/noControlCharactersInRegex: it finds escape sequences
const COLOUR = /(\x1b\[\d+m)/g

/** Interval in ms between progress lines when the output cannot be redrawn in place. */
const PROGRESS_LINE_MS = 20_000
/** Show a waiting message only after this many ms. */
const WAIT_NOTICE_MS = 1_000

export class Output {
  readonly json: boolean
  readonly quiet: boolean
  readonly verbose: boolean
  private readonly host: CommandHost
  private readonly colorStdout: boolean
  private colorStderr: boolean
  /** The escape sequences that {@link style} and {@link styleStderr} have used. */
  private readonly colours = new Set<string>()
  private live: boolean
  private jsonLog: MessageLog | null = null
  private document: { readonly value: unknown } | null = null
  private liveText = ''
  private nextProgressAt = 0
  private handedOver = false
  private isResultEarly = false
  private readonly signal: AbortSignal | undefined
  private failure: ErrorDocument | null = null

  /** @param signal - aborted when the user interrupts */
  constructor(host: CommandHost, settings: OutputSettings, signal?: AbortSignal) {
    this.signal = signal
    this.host = host
    this.json = settings.json
    this.quiet = settings.quiet
    this.verbose = settings.verbose
    this.colorStdout = wantsColor(host.stdout, host.env, settings.noColor)
    this.colorStderr = wantsColor(host.stderr, host.env, settings.noColor)
    this.live = host.stderr.isTTY === true && host.env['TERM'] !== 'dumb' && (host.env['CI'] ?? '') === ''
  }

  /**
   * For a command that serves until it is stopped. From now on neither a failed write ends it, nor SIGHUP without a
   * terminal. If it loses data on stdout, it fails when it ends. With `--json`, each line on stderr is JSON.
   * @param hasProgram - it runs a user's program, to which it passes SIGHUP on
   */
  async beginDaemon(hasProgram = false): Promise<void> {
    this.jsonLog ??= (await this.host.beginDaemon?.(this.json, hasProgram)) ?? null
    if (this.jsonLog !== null) this.live = this.colorStderr = false
  }

  /** Width of the terminal on stdout, in characters; infinite for a pipe or file. */
  get columns(): number {
    const { isTTY, columns = 0 } = this.host.stdout
    return isTTY === true && columns > 0 ? columns : Infinity
  }

  // ---- data

  /** Prints a line of human-readable output. Does nothing with `--json`. */
  line(text = ''): void {
    if (this.json) return
    this.clearLive()
    this.host.stdout.write(`${this.sanitize(text, this.colorStdout)}\n`)
  }

  /**
   * Reports the command's result. A failure keeps its exit code after a later signal, unless it reports again.
   * @param value - the result as a JSON document
   * @param text - the result as human-readable text
   */
  report(value: unknown, text?: string | (() => string)): void {
    this.document = { value }
    this.isResultEarly = this.signal?.aborted !== true
    if (text === undefined) return
    const rendered = typeof text === 'string' ? text : this.json ? '' : text()
    if (rendered !== '') this.line(rendered)
  }

  /** Prints one result of a command that `streams`, as a line of JSON or text. */
  record(value: unknown, text: string): void {
    if (this.json) this.host.stdout.write(`${printableLines(JSON.stringify(value))}\n`)
    else this.line(text)
  }

  /** Writes raw bytes, such as a capture, to stdout. @returns once stdout can accept more */
  bytes(chunk: Uint8Array): Promise<void> {
    return new Promise((resolve, reject) => {
      this.host.stdout.write(chunk, error => (error ? reject(error) : resolve()))
    })
  }

  // ---- talk

  /** Prints a note on stderr, unless `--quiet` is set. */
  note(text: string): void {
    if (!this.quiet) this.writeStderr(text)
  }

  /** Prints a note on stderr, only with `--verbose`. */
  detail(text: string): void {
    if (this.verbose && !this.quiet) this.writeStderr(text)
  }

  warn(text: string): void {
    this.writeStderr(`${this.styleStderr('yellow', 'warning:')} ${text}`, 'warn')
  }

  /**
   * Shows the current activity. On a terminal, each text overwrites the previous text. Otherwise only some texts are
   * printed, or all with `--verbose`. End with {@link progressDone}.
   * @param isImportant - never skip this text
   */
  progress(text: string, isImportant = false): void {
    if (this.quiet) return
    if (!this.live) {
      const now = performance.now()
      if (now < this.nextProgressAt && !this.verbose && !isImportant) return
      this.nextProgressAt = now + PROGRESS_LINE_MS
      this.writeStderr(text)
      return
    }
    this.liveText = text
    this.host.stderr.write(`\r\x1b[K${this.sanitize(text, this.colorStderr)}`)
  }

  /** Clears the progress line, and prints `text`, if given, in its place. */
  progressDone(text?: string): void {
    this.clearLive()
    if (text !== undefined) this.note(text)
  }

  /**
   * Shows what the command is waiting for, if the wait lasts longer than a moment. Only on a terminal.
   * @param pauseMs - an expected delay that does not count as waiting
   * @returns a function that removes the message; call it before writing to stdout directly
   */
  waiting(text: string, pauseMs = 0): () => void {
    if (!this.live || this.quiet) return () => {}
    const timer = setTimeout(() => this.progress(text), pauseMs + WAIT_NOTICE_MS)
    return () => {
      clearTimeout(timer)
      if (this.liveText === text) this.clearLive()
    }
  }

  /** Shows a {@link waiting} message until `work` settles. */
  async waitFor<T>(text: string, work: Promise<T>): Promise<T> {
    const done = this.waiting(text)
    try {
      return await work
    } finally {
      done()
    }
  }

  /** Text for stdout, in colour if stdout has any. */
  style(style: Style, text: string): string {
    return this.colorStdout ? this.paint(style, text) : text
  }

  /** Text for stderr, in colour if stderr has any. */
  styleStderr(style: Style, text: string): string {
    return this.colorStderr ? this.paint(style, text) : text
  }

  private paint(style: Style, text: string): string {
    const painted = (one: string): string => styleText(style, one, { validateStream: false })
    for (const [code] of painted(' ').matchAll(COLOUR)) this.colours.add(code)
    return painted(text)
  }

  /** All text passes here, and may be untrusted. Of its control characters, only this command's own colours stay. */
  private sanitize(text: string, hasColour: boolean): string {
    if (!hasColour) return printableLines(text)
    const parts = text.split(COLOUR)
    return parts.map(part => (this.colours.has(part) ? part : printableLines(part))).join('')
  }

  private writeStderr(text: string, level: LogLevel = 'info'): void {
    this.clearLive()
    if (this.jsonLog === null) this.host.stderr.write(`${this.sanitize(text, this.colorStderr)}\n`)
    else this.jsonLog(level, text)
  }

  private clearLive(): void {
    if (this.liveText === '') return
    this.liveText = ''
    this.host.stderr.write('\r\x1b[K')
  }

  /** Records why a command exits non-zero despite having a result. The JSON document includes both. */
  failed(error: ErrorDocument): void {
    this.failure = error
  }

  /** Suppresses the JSON document, because the command is re-run in another process that writes it. */
  handOver(): void {
    this.handedOver = true
  }

  // ---- the end, by the program

  get isHandedOver(): boolean {
    return this.handedOver
  }

  get hasResult(): boolean {
    return this.document !== null
  }

  /** Whether the last result was reported before any signal. */
  get hadResultBeforeSignal(): boolean {
    return this.isResultEarly
  }

  /** Prints a human-readable error on stderr. */
  error(error: ErrorDocument): void {
    this.writeStderr(`${this.styleStderr('red', 'putnext:')} ${error.message}`, 'error')
    if (error.hint !== undefined)
      this.writeStderr(`  ${this.styleStderr('cyan', 'hint:')} ${withPackagePaths(error.hint)}`)
  }

  /** Writes the JSON document, once, if `--json` was given. */
  finish(command: string, exitCode: number, streams: boolean, error?: ErrorDocument): void {
    this.clearLive()
    const reported = error ?? (exitCode === 0 ? null : (this.failure ?? errorForExitCode(exitCode)))
    if (!this.json || this.handedOver || (streams && error === undefined && this.document === null)) return
    const envelope = {
      version: JSON_VERSION,
      command,
      ok: exitCode === 0,
      exitCode,
      ...(this.document === null ? {} : { result: this.document.value }),
      ...(reported === null ? {} : { error: reported }),
    }
    const spaces = this.host.stdout.isTTY === true && !streams ? 2 : 0
    this.host.stdout.write(`${printableLines(JSON.stringify(envelope, null, spaces))}\n`)
  }
}

/** Builds the error for a command that completed but exits non-zero. */
function errorForExitCode(exitCode: number): ErrorDocument {
  const message = EXIT_CODES.find(([code]) => code === exitCode)?.[1] ?? `exit code ${exitCode}`
  if (exitCode === EXIT_INTERRUPTED) return { code: 'ERR_INTERRUPTED', message }
  return { code: exitCode === EXIT_CHECK_FAILED ? 'ERR_CHECK_FAILED' : 'ERR_FAILED', message }
}
