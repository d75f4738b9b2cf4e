/** The program of a host, through all its starts. */
import { StackError } from '../../stack/base/errors.ts'
import { endingOf, type HostEnd, hostEnd } from './ending.ts'
import type { ProgramIncarnation } from './incarnation.ts'
import type { LoaderHooks, RestartPolicy } from './options.ts'
import type { Untyped } from './patches.ts'
import { exitCodeOf, loadProgram } from './program/program.ts'
import { ProgramSupervisor } from './supervisor.ts'

const LOG_LINES_MAX = 10_000
const WAITS_SHOWN = 5

/** Starts a program that is no file of Node, and resolves when it is ready. */
type ProgramStarter = (incarnation: ProgramIncarnation, log: (line: string) => void) => Promise<unknown>

export class HostProgram {
  readonly log: string[] = []
  incarnation: ProgramIncarnation | null = null
  /** Settles when the latest start has loaded its file, or has ended. */
  loaded: Promise<unknown> = Promise.resolve()
  supervisor: ProgramSupervisor | undefined
  private exports: Promise<unknown> = this.loaded
  private timedOut = false
  private readonly command:
    | { file: string; env: Record<string, string>; args: string[]; hooks: LoaderHooks }
    | ProgramStarter

  constructor(command: HostProgram['command']) {
    this.command = command
  }

  supervise(policy: RestartPolicy, startAfter: (ms: number, isWanted: () => boolean) => void): void {
    this.supervisor = new ProgramSupervisor(policy, { startAfter, log: line => this.print(line) })
  }

  print(text: string): void {
    if (this.log.push(text) > LOG_LINES_MAX) this.log.shift()
    this.incarnation?.node?.runtime.watcher?.mark({ kind: 'log', text: text.slice(0, 2_000) })
  }

  start(incarnation: ProgramIncarnation): void {
    const log = (_stream: string, text: string): void => this.print(text)
    const { command } = this
    const load = (): unknown =>
      typeof command === 'function'
        ? command(incarnation, line => log('stderr', line))
        : loadProgram(incarnation, command.file, { ...command, log })
    this.incarnation = incarnation
    this.timedOut = false
    endingOf(incarnation).isSupervised = this.supervisor !== undefined
    this.exports = new Promise(resolve =>
      incarnation.machine.soon(() => incarnation.guard(() => resolve(load())), null),
    )
    this.loaded = new Promise(resolve => {
      incarnation.onEnd(resolve)
      const onLoad = (exports: unknown): void => {
        endingOf(incarnation).isLoaded = true
        resolve(exports)
      }
      this.exports.then(onLoad, error => incarnation.onFatal(error))
    })
    this.supervisor?.watch(incarnation, this.exports)
  }

  /** The exit code that the program has set without exiting, unless it is 0 or the test has asked for it. */
  get pendingExitCode(): number | undefined {
    const { incarnation, supervisor } = this
    if (!incarnation || supervisor?.failure) return undefined
    const [ending, code] = [endingOf(incarnation), exitCodeOf(incarnation)]
    return !code || typeof ending.status === 'number' || ending.isExpected(code) ? undefined : code
  }

  /** Sends a signal that asks the program to end. Settles when it has ended, at once if it is down. */
  stop(signal: NodeJS.Signals): Promise<HostEnd> {
    const incarnation = this.incarnation!
    const ending = endingOf(incarnation)
    const end = (): HostEnd =>
      hostEnd(ending.status ?? (this.supervisor?.failure ? 1 : 'SIGKILL'), this.timedOut)
    this.supervisor?.cancel()
    if (incarnation.isDead) return Promise.resolve(end())
    ending.isStopping = true
    ending.expectExit(signal)
    // No restart follows, so a supervisor would only hide the error.
    incarnation.onFatal = error => incarnation.fail(error)
    incarnation.machine.isPaused = false
    incarnation.machine.soon(() => incarnation.guard(() => ending.onSignal(signal)), null)
    return new Promise((resolve, reject) => {
      incarnation.onEnd(() => {
        const error = ending.stopError
        if (!error) return resolve(end())
        reject(new StackError('ERR_HANGUP', `host ${incarnation.name}, after ${signal}: ${error.message}`))
      })
    })
  }

  /** Kills an incarnation whose grace period has run out, unless it has ended. */
  timeOut(incarnation: ProgramIncarnation, reason: string): void {
    if (incarnation.isDead) return
    const waits = [...new Set(endingOf(incarnation).listWaits())].slice(0, WAITS_SHOWN).join('; ')
    this.print(`putnext: killed, since ${reason}${waits && `. It was waiting for ${waits}`}`)
    this.timedOut = true
    incarnation.end('crash')
    incarnation.machine.isPaused = false
  }

  run<T>(work: (exports: Untyped) => T | Promise<T>, isOver: () => boolean): Promise<T> {
    const incarnation = this.incarnation!
    const failure = this.supervisor?.failure
    if (failure)
      return Promise.reject(
        new StackError('ERR_HANGUP', `${incarnation.name} is down after: ${failure.message}`),
      )
    if (incarnation.isDead)
      return Promise.reject(
        new StackError(
          'ERR_HANGUP',
          `${incarnation.name} is down: restart() it. Random faults take hosts down too, unless "hosts" or "kinds" exclude that`,
        ),
      )
    return new Promise<T>((resolve, reject) => {
      const forget = incarnation.onEnd(how => {
        if (isOver()) return
        const error = new StackError('ERR_HANGUP', `${incarnation.name} ended during run(): ${how}`)
        // The function that has ended the program may be about to return.
        if (endingOf(incarnation).isEndedByCall) incarnation.machine.soon(reject, error)
        else reject(error)
      })
      const call = async (exports: unknown): Promise<T> => work(exports)
      this.exports.then(
        all => incarnation.guard(() => call(all).then(resolve, reject).finally(forget)),
        reject,
      )
    })
  }
}
