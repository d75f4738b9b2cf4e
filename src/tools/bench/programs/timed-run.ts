/** Runs a shell command once, and measures all its processes. A run that cannot be trusted throws. */
import { closeSync, readSync, writeSync } from 'node:fs'
import { finished } from 'node:stream/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { StackError } from '../../../stack/base/errors.ts'
import { GuestHelper, guestShim } from '../../../stack/host/guest/helper.ts'
import { type GuestExit, startInGuest } from '../../../stack/host/guest/program.ts'
import { hostError, orThrow } from '../../../stack/host/host-error.ts'
import { formatDuration } from '../harness/progress.ts'
import { endedChildrenMs, ProcessWatch, TICK_MS } from './process-watch.ts'

/** Time that processes get to finish their work after the command has ended. */
const SETTLE_MS = 5_000
/** The samples of a shorter run show a process that is still starting, and not its peak. */
const SAMPLED_MIN_MS = 100
/** The total is a difference of two readings, each of two rounded times. */
const ROUNDING_MS = 4 * TICK_MS
const STDERR_CHARACTERS = 2_000
const STDERR_LINES = 20
/** Only a process that could not be ended keeps stderr open for so long. */
const STDERR_WAIT_MS = 1_000
/** Node's last line after an uncaught exception. A shell ignores the exit code of a process in the background. */
const CRASH = /^Node\.js v\d+\.\d+\.\d+\S*$/m

export interface TimedRun {
  /** In user space and in the kernel, of all processes, in steps of 10 ms. */
  readonly cpuMs: number
  /** Until the command itself ended. */
  readonly elapsedMs: number
  /**
   * The largest sum of the resident peaks of processes that were alive together, sampled every 20 ms. NaN, or null in
   * JSON, if the run was too short to sample.
   */
  readonly peakBytes: number
  /** Sampled, so it lacks the end of each process. */
  readonly cpuMsByProcess: Readonly<Record<string, number>>
  /** Idle processes that outlived the command, and were ended. */
  readonly leftRunning: readonly string[]
}

export interface RunSettings {
  readonly env: NodeJS.ProcessEnv
  readonly timeoutMs: number
  readonly signal: AbortSignal
  /** For errors, such as "in round 3". */
  readonly phase: string
}

/** What became of a run. */
interface RunOutcome {
  /** Null if its time ran out. */
  readonly exit: GuestExit | null
  readonly hasReadInput: boolean
  readonly hasCrashed: boolean
  readonly isSettled: boolean
  readonly leftRunning: readonly string[]
  readonly sigchldIgnorer: string | null
  /** The samples showed more CPU time than the total, as under a parent with SA_NOCLDWAIT. */
  readonly hasLostTime: boolean
}

/** @returns why a run gives no figure, or null */
function findRunFault(end: RunOutcome, timeoutMs: number): { message: string; hint: string } | null {
  const { exit, hasReadInput, hasCrashed, isSettled, leftRunning, sigchldIgnorer, hasLostTime } = end
  if (hasReadInput)
    return {
      message: 'read its standard input',
      hint: "each run needs the same input: redirect it within the quotes, as in 'node app.js < input', or from /dev/null",
    }
  if (exit === null)
    return {
      message: `did not end within ${formatDuration(timeoutMs)}`,
      hint: 'for a server, compare a script that starts it with "&" and then sends the load; for a long run, raise --timeout',
    }
  if (exit.status !== 0)
    return {
      message: `ended with ${exit.signal ?? `exit code ${exit.status}`}`,
      hint: 'both commands must succeed in every run',
    }
  if (hasCrashed)
    return {
      message: 'started a Node.js process that crashed',
      hint: 'if a server from elsewhere holds the port, stop it; if the crash is intended, add 2>/dev/null',
    }
  if (sigchldIgnorer !== null || (hasLostTime && isSettled))
    return {
      message: `hid the CPU time of child processes${sigchldIgnorer === null ? '' : ` (${sigchldIgnorer} ignores SIGCHLD)`}`,
      hint: 'Linux reports the time of a child only if its parent waits for it: start the program without that parent',
    }
  if (isSettled) return null
  return {
    message: `left ${leftRunning.join(', ')} still working ${formatDuration(SETTLE_MS)} after its end`,
    hint: 'let the command wait for that work, or end the process itself',
  }
}

/** A pipe with one newline. If that is gone after the run, the program wanted an input that no run gets. */
function markedInput(): number {
  const ends = new Int32Array(2)
  orThrow(guestShim().pipeMake(ends), 'make a pipe')
  writeSync(ends[1]!, '\n')
  closeSync(ends[1]!)
  return ends[0]!
}

/** @returns null if the time runs out or the signal is aborted */
function waitForExit(
  exited: Promise<GuestExit>,
  { timeoutMs, signal }: RunSettings,
): Promise<GuestExit | null> {
  return new Promise(resolve => {
    const end = (exit: GuestExit | null): void => {
      clearTimeout(timer)
      signal.removeEventListener('abort', abort)
      resolve(exit)
    }
    const abort = (): void => end(null)
    const timer = setTimeout(abort, timeoutMs)
    signal.addEventListener('abort', abort)
    void exited.then(end)
  })
}

/**
 * `guest-keeper` adopts and waits for every process of the command, so their CPU time reaches this process when
 * `guest-keeper` ends. No other child of this process may end meanwhile.
 */
export async function timedRun(command: string, settings: RunSettings): Promise<TimedRun> {
  const { env, signal, timeoutMs, phase } = settings
  signal.throwIfAborted()
  const holder = new GuestHelper({
    lists: [[], [], [], []],
    explain: (_, errno) => hostError('start a process', errno),
  })
  const input = markedInput()
  try {
    const cpuBeforeMs = endedChildrenMs()
    const startedAt = performance.now()
    const { helper, program } = startInGuest(holder, [], ['/bin/sh', '-c', command], {
      env,
      cwd: '.',
      stdio: [input, 'ignore', 'pipe'],
    })
    let output = ''
    let hasCrashed = false
    const stderr = program.stderr!.setEncoding('utf8')
    stderr.on('data', text => {
      hasCrashed ||= CRASH.test(output + text)
      output = (output + text).slice(-STDERR_CHARACTERS)
    })
    const watch = new ProcessWatch(helper.pid)
    const exit = await waitForExit(program.exited, settings)
    const elapsedMs = performance.now() - startedAt
    const isSettled = exit?.status === 0 && (await watch.waitUntilIdle(SETTLE_MS, signal))
    watch.close()
    const peakBytes = performance.now() - startedAt < SAMPLED_MIN_MS ? Number.NaN : watch.peakBytes
    await helper.close()
    const cpuMs = endedChildrenMs() - cpuBeforeMs
    await Promise.race([finished(stderr).catch(() => {}), delay(STDERR_WAIT_MS, null, { ref: false })])
    stderr.destroy()
    signal.throwIfAborted()

    const hasReadInput = readSync(input, new Uint8Array(1)) === 0
    const leftRunning = watch.names
    const { sigchldIgnorer, cpuMsByName } = watch
    const hasLostTime = Object.values(cpuMsByName).reduce((sum, ms) => sum + ms, 0) > cpuMs + ROUNDING_MS
    const end = {
      exit,
      hasReadInput,
      hasCrashed,
      isSettled,
      leftRunning,
      sigchldIgnorer,
      hasLostTime,
    }
    const fault = findRunFault(end, timeoutMs)
    if (fault !== null) {
      const message = `"${command}" ${fault.message} ${phase}, so nothing is compared${quoteStderr(output)}`
      throw new StackError('ERR_HOST', message, { hint: fault.hint })
    }
    return { cpuMs, elapsedMs, peakBytes, cpuMsByProcess: cpuMsByName, leftRunning }
  } finally {
    closeSync(input)
    await holder.close()
  }
}

function quoteStderr(stderr: string): string {
  if (stderr.trim() === '') return ''
  const lines = stderr.trimEnd().split('\n').slice(-STDERR_LINES)
  return `. Its stderr ends with:\n${lines.map(line => `  | ${line}`).join('\n')}`
}
