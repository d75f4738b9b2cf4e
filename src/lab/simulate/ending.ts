/**
 * The end of one incarnation's process: the signals that the test sent to it, its status, and whether that is a fault.
 */
import { constants } from 'node:os'
import { outsideIncarnations, type ProgramIncarnation, perIncarnation } from './incarnation.ts'

/**
 * The way in which a host's process has ended. As for a child process of Node, either `code` or `signal` is null.
 *
 * A program without a handler for the signal of `stop` ends at once. A program with a handler ends when it exits,
 * raises the signal again, or has nothing left to wait for. `stop` resolves after an exit with 0 or with 128 plus the
 * signal's number, after an end by that signal, and after a kill. It rejects with `ERR_HANGUP` after any other exit
 * code or signal. An uncaught error fails the test, even with the option `restart`.
 */
export interface HostEnd {
  readonly code: number | null
  /** The signal that ended the process. It is SIGKILL after a crash, a power-off or the end of the grace period. */
  readonly signal: NodeJS.Signals | null
  /** True if the host was killed because the grace period of `stop` ran out. */
  readonly timedOut: boolean
}

/** An exit code, or the signal that ended a process. */
export type ExitStatus = number | NodeJS.Signals

export const hostEnd = (status: ExitStatus, timedOut = false): HostEnd =>
  typeof status === 'number'
    ? { code: status, signal: null, timedOut }
    : { code: null, signal: status, timedOut }

/** Returns a status as a shell shows it. Many programs exit with this code after they have handled a signal. */
export const shellCode = (status: ExitStatus): number =>
  typeof status === 'number' ? status : 128 + constants.signals[status]

export class IncarnationEnding {
  /** The status of a process that has exited, or was ended by a signal that it got. */
  status: ExitStatus | undefined
  /** The error for a status that `stop` did not ask for. */
  stopError: Error | undefined
  isStopping = false
  /** False while the program's top-level `await` is pending. */
  isLoaded = false
  /** Lists the things that keep the process from ending. */
  listWaits = (): string[] => this.incarnation.waits.flatMap(list => list())
  /** A supervisor cannot see who has sent a signal, so it restarts the program after any end but that of `stop`. */
  isSupervised = false
  /** True if a call of the test's own code, in `run`, has ended the process. */
  isEndedByCall = false
  /** Delivers a signal of `stop`. A process that is not loaded yet has no handlers. */
  onSignal = (signal: NodeJS.Signals): void => this.exit(signal, () => new Error(`ended by ${signal}`))
  private readonly expectedCodes = new Set([0])
  private readonly incarnation: ProgramIncarnation

  constructor(incarnation: ProgramIncarnation) {
    this.incarnation = incarnation
  }

  /** Notes that the test has asked for an end with this status. */
  expectExit(status: ExitStatus): void {
    this.expectedCodes.add(shellCode(status))
  }

  isExpected(status: ExitStatus): boolean {
    return this.expectedCodes.has(shellCode(status))
  }

  /** Ends the incarnation, as its process has ended. @param describe - returns the error, if the status is a fault */
  exit(status: ExitStatus, describe: () => Error): void {
    const { incarnation } = this
    if (incarnation.isDead) return
    this.status = status
    if (this.isStopping) this.stopError = this.isExpected(status) ? undefined : describe()
    else if (this.isSupervised ? status !== 0 : !this.isExpected(status))
      outsideIncarnations(() => incarnation.onFatal(describe()))
    incarnation.end('exit')
  }
}

export const endingOf = perIncarnation(incarnation => new IncarnationEnding(incarnation))
