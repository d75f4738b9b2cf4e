/** Programs that never outlive their permission to run. The guard process in `program-guard.ts` enforces this. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { StackError } from '../../base/errors.ts'
import { distFile } from '../package-path.ts'
import { sharedNowUs } from '../shared-clock.ts'
import { descendantsOf, sendSignal, shellExitCode, statFields, withholdDescriptors } from './processes.ts'
import type { EndedBy, GuardCommand, GuardedProgram, GuardMessage } from './program-guard.ts'

export interface ProgramControl {
  /** When aborted, the program is asked to exit. */
  readonly stop: AbortSignal
  /** When aborted, the program is killed immediately. */
  readonly kill: AbortSignal
  /** Returns the ms until the program's deadline, which may be extended. */
  readonly remainingMs: () => number
  /** When aborted, the program gets SIGINT. */
  readonly interrupt?: AbortSignal
  readonly onStarted?: (pid: number) => void
}

export type ProgramEnd =
  | { readonly kind: 'failed'; readonly errno: string }
  | {
      readonly kind: 'ended'
      readonly exitCode: number
      readonly by: EndedBy
      readonly outputTrouble: string | null
    }

interface TrackedProgram {
  readonly control: ProgramControl
  began: Extract<GuardMessage, { kind: 'began' }> | null
  /** The reason for which this process has killed the program. The guard may see the exit before the order. */
  killedBy?: EndedBy
  readonly end: (end: ProgramEnd) => void
}

const GUARD = 'host/program-guard.js'
/** Longest wait for a reaper whose guard has died, and the interval of the checks, in ms. */
const REAPER_MS = 5_000
const POLL_MS = 10

export function isProgramGuard(pid: number): boolean {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'latin1').endsWith(`/${GUARD}\0`)
  } catch {
    return false
  }
}

export class GuardedPrograms {
  /** Called when the rest of an output is discarded, while its program runs. */
  onTruncated: (path: string, trouble: string) => void = () => {}
  private readonly earlyMs: number
  private readonly streams: readonly number[] | null
  private readonly programs = new Map<number, TrackedProgram>()
  private guard: ChildProcess | null = null
  private deadlineTimer: NodeJS.Timeout | null = null
  private lastId = 0

  /**
   * @param earlyMs - programs are ended this many ms before their deadline; the guard gets an update every
   * `earlyMs / 2`
   * @param streams - stdin, stdout and stderr; if given, only one program runs, in the foreground
   */
  constructor(earlyMs: number, streams: readonly number[] | null = null) {
    this.earlyMs = earlyMs
    this.streams = streams
  }

  /** Starts the guard early, so that its startup does not count against the first program's time. */
  async ready(): Promise<void> {
    const guard = this.start()
    // The timer also keeps this process alive while it waits.
    this.deadlineTimer ??= setInterval(() => this.sendDeadlines(), this.earlyMs / 2)
    await Promise.race([once(guard, 'message'), once(guard, 'exit')])
  }

  /** @returns once all of the program's processes have exited */
  run(program: GuardedProgram, leash: ProgramControl): Promise<ProgramEnd> {
    const id = ++this.lastId
    return new Promise((resolve, reject) => {
      const { kill, stop, interrupt } = leash
      const finished = new AbortController()
      const end = (ended: ProgramEnd): void => {
        finished.abort()
        this.programs.delete(id)
        this.stopTimerIfIdle()
        resolve(ended)
      }
      if (kill.aborted || stop.aborted) return resolve(KILLED)
      try {
        this.start()
      } catch (error) {
        return reject(error)
      }
      this.deadlineTimer ??= setInterval(() => this.sendDeadlines(), this.earlyMs / 2)
      this.programs.set(id, { control: leash, began: null, end })
      kill.addEventListener('abort', () => this.kill(id, 'kill'), { signal: finished.signal })
      stop.addEventListener('abort', () => this.sendCommand({ kind: 'stop', id }), {
        signal: finished.signal,
      })
      interrupt?.addEventListener('abort', () => this.sendCommand({ kind: 'interrupt', id }), {
        signal: finished.signal,
      })
      this.sendCommand({ kind: 'run', id, program, untilUs: this.deadlineUs(leash) })
    })
  }

  /**
   * Notifies the guard that a reader follows an output and has everything before `from`. The program is paused if later
   * output would otherwise be lost.
   */
  asked(path: string, reader: number, from: number): void {
    this.sendCommand({ kind: 'asked', path, reader, from })
  }

  /**
   * Computes the deadline. Reads the clock before `remainingMs`, so that a stall in between can only make it earlier.
   */
  private deadlineUs({ remainingMs }: ProgramControl): number {
    const now = sharedNowUs()
    return now + (remainingMs() - this.earlyMs) * 1_000
  }

  private start(): ChildProcess {
    if (this.guard !== null) return this.guard
    // The guard must not inherit our Node options.
    const env = { ...process.env }
    delete env['NODE_OPTIONS']
    const { streams } = this
    if (streams === null) withholdDescriptors()
    // Detach the guard, so that it does not get Ctrl-C. The guard of a foreground program instead leaves our process
    // group after starting the program.
    const guard = spawn(process.execPath, [distFile(GUARD)], {
      env,
      detached: streams === null,
      stdio: ['ignore', 'ignore', 'ignore', 'ipc', ...(streams ?? [])],
    })
    if (guard.pid === undefined) {
      guard.once('error', () => {})
      throw new StackError('ERR_HOST', 'the process that watches programs cannot be started')
    }
    this.guard = guard
    // The guard alone must not keep this process alive.
    guard.unref()
    guard.channel?.unref()
    guard.on('message', update => this.onMessage(update as GuardMessage))
    guard.on('error', () => {})
    guard.once('exit', () => this.onGuardExit(guard))
    return guard
  }

  private sendDeadlines(): void {
    for (const [id, { control: leash }] of this.programs)
      if (leash.remainingMs() <= this.earlyMs) this.kill(id, 'late')
      else this.sendCommand({ kind: 'until', id, untilUs: this.deadlineUs(leash) })
  }

  /** Kills a program directly as well as through the guard, which may itself be stalled. */
  private kill(id: number, by: EndedBy): void {
    const known = this.programs.get(id)
    if (known !== undefined) known.killedBy ??= by
    this.sendCommand({ kind: 'kill', id })
    this.killTree(this.programs.get(id)?.began ?? null)
  }

  private killTree(started: TrackedProgram['began']): void {
    if (started === null) return
    const { pid, adopter } = started
    // A reaper kills its descendants itself. They would get away if it died first.
    if (adopter === pid) return void sendSignal(pid, 'SIGUSR2')
    for (const one of [-pid, ...descendantsOf(adopter ?? pid), ...(adopter === null ? [pid] : [])])
      sendSignal(one, 'SIGKILL')
  }

  private sendCommand(command: GuardCommand): void {
    if (this.guard?.connected === true) this.guard.send(command, () => {})
  }

  private onMessage(update: GuardMessage): void {
    if (update.kind === 'ready') return
    if (update.kind === 'cut') return this.onTruncated(update.path, update.trouble)
    const known = this.programs.get(update.id)
    if (known === undefined) return
    if (update.kind === 'failed') return known.end(update)
    if (update.kind === 'ended') {
      const wasKilledByUs = update.by === 'kill' || update.exitCode === shellExitCode(null, 'SIGKILL')
      return known.end(wasKilledByUs ? { ...update, by: known.killedBy ?? update.by } : update)
    }
    known.began = update
    known.control.onStarted?.(update.pid)
  }

  /** Handles the guard's death: without it, nothing would enforce the programs' deadlines. */
  private onGuardExit(guard: ChildProcess): void {
    if (this.guard !== guard) return
    this.guard = null
    for (const { began, end } of [...this.programs.values()]) {
      // A foreground program has lost its adopter with the guard.
      const isReaped = began !== null && began.adopter === began.pid
      this.killTree(isReaped ? began : began && { ...began, adopter: null })
      if (isReaped) void untilEnded(began.pid).then(() => end(LOST))
      else end(LOST)
    }
  }

  /** Stops the timer if no program is running. */
  private stopTimerIfIdle(): void {
    if (this.programs.size > 0 || this.deadlineTimer === null) return
    clearInterval(this.deadlineTimer)
    this.deadlineTimer = null
  }

  /** Ends all running programs. */
  close(): void {
    const { guard } = this
    this.stopTimerIfIdle()
    // The guard ends its programs when the channel closes.
    if (guard?.connected === true) guard.disconnect()
  }
}

async function untilEnded(pid: number): Promise<void> {
  for (let left = REAPER_MS; left > 0 && (statFields(pid)?.[0] ?? 'Z') !== 'Z'; left -= POLL_MS)
    await delay(POLL_MS)
}

const KILLED: ProgramEnd = { kind: 'ended', exitCode: -1, by: 'kill', outputTrouble: null }
const LOST: ProgramEnd = { ...KILLED, by: 'lost' }
