/** Why a command must end early. */
import { shellExitCode } from './processes.ts'

/** The reason of a command's abort signal. Like the reason of any other, it is an `AbortError`. */
export class Interruption extends DOMException {
  /** The signal that the process got. A closed pipe counts as SIGPIPE, and any other failed write as none. */
  readonly signal: NodeJS.Signals | null

  constructor(signal: NodeJS.Signals | null, message = 'interrupted') {
    super(message, 'AbortError')
    this.signal = signal
  }

  /** Whether the command cannot write its output. That is never a regular end. */
  get isOutputError(): boolean {
    return this.signal === null || this.signal === 'SIGPIPE'
  }

  /** The code that a shell reports for a process that this signal has killed, or 1. */
  get exitCode(): number {
    return this.signal === null ? 1 : shellExitCode(null, this.signal)
  }
}

/** @param aborted - any reason other than an {@link Interruption} counts as Ctrl-C */
export const interruptionOf = ({ reason }: AbortSignal): Interruption =>
  reason instanceof Interruption ? reason : new Interruption('SIGINT')
