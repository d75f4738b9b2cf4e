/** The ends of an incarnation's `process`: by `exit`, by a signal, and in a stop by having nothing left to wait for. */
import { constants } from 'node:os'
import { isCalledByTest } from '../caller.ts'
import { activeDriver } from '../driver.ts'
import { type ExitStatus, endingOf, shellCode } from '../ending.ts'
import type { ProgramIncarnation } from '../incarnation.ts'
import type { Untyped } from '../patches.ts'

/** Signals that do not end a process of Node that has no handler. SIGUSR1 would start its inspector. */
const IGNORED = ['SIGCHLD', 'SIGCONT', 'SIGPIPE', 'SIGURG', 'SIGUSR1', 'SIGWINCH', 'SIGXFSZ']

/** Node's exit code for a top-level `await` that nothing can end. */
const UNSETTLED_AWAIT = 13

const signalOf = (signal: unknown): NodeJS.Signals | undefined =>
  Object.entries(constants.signals).find(pair => pair.includes(signal as string))?.[0] as NodeJS.Signals

function exitError(status: ExitStatus): Error {
  const cause = typeof status === 'number' ? '' : `: it sent itself ${status}`
  return new Error(`the program exited with code ${shellCode(status)}${cause}`)
}

/** As in Node, the listeners of `beforeExit` can give the program more to wait for. */
function exitWhenIdle(incarnation: ProgramIncarnation, own: Untyped, exit: () => void): void {
  let hasWarned = false
  let seenActivity = -1
  const check = (isWorldIdle: boolean): boolean => {
    const wasActive = incarnation.activity !== seenActivity
    const isWaiting = incarnation.waits.some(list => list().length > 0)
    seenActivity = incarnation.activity
    if (wasActive || isWaiting) hasWarned = false
    if (isWaiting || incarnation.machine.isPaused || (wasActive && !isWorldIdle)) return false
    incarnation.guard(hasWarned ? exit : () => own.emit('beforeExit', Number(own.exitCode ?? 0)))
    return (hasWarned = true)
  }
  const { idleChecks } = activeDriver!
  idleChecks.set(incarnation, check)
  incarnation.onEnd(() => idleChecks.delete(incarnation))
}

/** Gives `own`, the incarnation's process, the calls that end it, and delivers the signals of `stop` to it. */
export function addExits(incarnation: ProgramIncarnation, own: Untyped): void {
  const ending = endingOf(incarnation)
  let exitCalls = 0
  let isWatched = false
  /** Only an exception stops the program's code. The test's code goes on, so that its `run` resolves. */
  const end = (status: ExitStatus, isByTest = false): void => {
    if (!incarnation.isDead) ending.isEndedByCall = isByTest
    ending.exit(status, () => exitError(status))
    if (isByTest) return
    incarnation.hasExited = true
    throw new Error(`${incarnation.name} has exited`)
  }
  const exit = (code: unknown, isByTest = false): void => {
    own.exitCode = code
    if (exitCalls++ === 0) own.emit('exit', code)
    end(Number(own.exitCode), isByTest)
  }
  const isHandled = (signal: NodeJS.Signals): boolean => signal !== 'SIGKILL' && own.listenerCount(signal) > 0
  const deliver = (signal: NodeJS.Signals, isByTest = false): void => {
    if (isHandled(signal)) own.emit(signal, signal, constants.signals[signal])
    else if (!IGNORED.includes(signal)) end(signal, isByTest)
  }
  ending.onSignal = signal => {
    if (!isWatched)
      exitWhenIdle(incarnation, own, () => exit(own.exitCode ?? (ending.isLoaded ? 0 : UNSETTLED_AWAIT)))
    isWatched = true
    deliver(signal)
  }
  const calls = {
    reallyExit: (code = 0) => end(code),
    abort: () => end(shellCode('SIGABRT')),
    exit(code = own.exitCode ?? 0): void {
      const isRequested = signalOf(Number(code) - 128) !== undefined && isCalledByTest()
      if (isRequested) ending.expectExit(Number(code))
      exit(code, isRequested)
    },
    kill(pid: number, signal: NodeJS.Signals | number = 'SIGTERM'): boolean {
      if (pid !== own.pid) throw Object.assign(new Error('kill ESRCH'), { code: 'ESRCH' })
      if (signal === 0) return true
      const name = signalOf(signal)
      if (name === undefined) throw new TypeError(`Unknown signal: ${signal}`)
      const isRequested = isCalledByTest()
      if (isRequested) ending.expectExit(name)
      if (isHandled(name)) setImmediate(() => own.emit(name, name, constants.signals[name]))
      else deliver(name, isRequested)
      return true
    },
  }
  Object.assign(own, calls)
}
