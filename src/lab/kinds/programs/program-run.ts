/** One run of a program in a lab, from its start to its exit. */
import { constants } from 'node:os'
import { setTimeout as delay } from 'node:timers/promises'
import { type ErrorCode, StackError } from '../../../stack/base/errors.ts'
import { describeEnd } from '../../netns/node-process.ts'
import type { ProcessRecord } from '../../state/journal.ts'
import { isAlive, recordOf } from '../../state/marks.ts'
import type { LabExecResult } from './lab-program.ts'
import type { LabProgramOptions } from './program-options.ts'
import type { OutputMark, ProgramOutputs } from './program-output.ts'
import type { LabExit, StartedProgram } from './started-program.ts'

/** Time between two polls of a program, in ms. */
const POLL_MS = 20
/** Most characters of output in an error's message. */
const TAIL_LENGTH = 1_000

export const ENDING_SIGNALS: readonly string[] = ['SIGTERM', 'SIGINT', 'SIGQUIT', 'SIGKILL']

export class ProgramRun {
  /** Resolves after the exit, once the output has been read. */
  readonly exited: Promise<LabExit>
  /** Resolves after that, once the program's network has delivered its data: with an error if it has not. */
  readonly finished: Promise<unknown>
  readonly started: StartedProgram
  /** Null if the process was gone at once. */
  readonly process: ProcessRecord | null
  /** Where its output begins. */
  readonly mark: OutputMark
  exit: LabExit | null = null
  /** The caller knows of the exit, or has caused it. */
  isExitKnown = false
  private readonly title: string
  private readonly outputs: ProgramOutputs
  private ending: Promise<void> | null = null

  /** @param title - names the program and its node in messages */
  constructor(started: StartedProgram, title: string, outputs: ProgramOutputs, { input }: LabProgramOptions) {
    this.started = started
    this.process = recordOf(started.pid)
    this.title = title
    this.outputs = outputs
    this.mark = outputs.mark()
    const drain = outputs.follow(started)
    // A program need not read its input.
    started.stdin.on('error', () => {}).end(input ?? '')
    this.exited = started.exited.then(async exit => {
      this.isExitKnown ||= started.wasKilledByFault()
      started.stdin.destroy()
      await drain()
      this.exit = exit
      return exit
    })
    this.finished = this.exited.then(() => this.ending ?? started.finish()).catch(error => error)
  }

  /** This is known before {@link exited} resolves. */
  get isGone(): boolean {
    return this.process === null || !isAlive(this.process)
  }

  async wait({ signal }: { readonly signal?: AbortSignal } = {}): Promise<LabExecResult> {
    if (signal !== undefined) while (this.exit === null) await pause(signal)
    const [exit, lost] = await Promise.all([this.exited, this.finished])
    this.isExitKnown = true
    if (lost !== undefined && exit.exitCode === 0) throw lost
    const [stdout, stderr] = this.outputs.since(this.mark)
    const result = { ...exit, stdout: stdout.toString(), stderr: stderr.toString() }
    // A test that compares or prints the result needs the output only once.
    return Object.defineProperty(result, 'stdoutBytes', { value: stdout }) as LabExecResult
  }

  kill(signal: NodeJS.Signals = 'SIGTERM'): void {
    if (!(signal in constants.signals))
      throw new StackError('ERR_BAD_ARGUMENT', `there is no signal ${signal}`)
    if (this.exit !== null) return
    // Other signals ask a server to reload or to pause, and it may fail later.
    this.isExitKnown ||= ENDING_SIGNALS.includes(signal)
    this.started.kill(signal)
  }

  /** As {@link close}, and never rejects. */
  end(): Promise<void> {
    this.isExitKnown ||= this.exit === null
    this.ending ??= this.started.end().then(async () => {
      await this.exited
      for (const pipe of [this.started.stdout, this.started.stderr]) pipe.destroy()
    })
    return this.ending
  }

  async close(): Promise<void> {
    await this.end()
    const lost = await this.finished
    if (this.isExitKnown) return
    this.isExitKnown = true
    if (this.exit!.exitCode !== 0) throw this.failure('if that is intended, call its wait()')
    if (lost !== undefined) throw lost
  }

  /** The error for a program that has exited with a failure. */
  failure(hint: string): StackError {
    return this.error('ERR_HOST', formatExit(this.exit!), hint)
  }

  /** As in node:child_process, the error has the program's output. */
  error(code: ErrorCode, problem: string, given?: string): StackError {
    const [stdout = '', stderr = ''] = this.outputs.since(this.mark).map(String)
    const tail = (stderr.trim() || stdout.trim()).slice(-TAIL_LENGTH)
    const hint = this.started.wasKilledByFault()
      ? ['a fault has ended its node', given ?? []].flat().join('; ')
      : (this.started.advice ?? given)
    const error = new StackError(code, `${this.title} ${problem}${tail && `\n${tail}`}`, hint ? { hint } : {})
    return Object.assign(error, this.exit, { stdout, stderr })
  }
}

export const formatExit = ({ exitCode, signal }: LabExit): string =>
  `ended with ${describeEnd(exitCode, signal)}`

export async function pause(signal: AbortSignal | undefined): Promise<void> {
  signal?.throwIfAborted()
  await delay(POLL_MS)
}
