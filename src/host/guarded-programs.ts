/** Programs that never outlive the right to run them; see `program-guard.ts`, the process that sees to that. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { StackError } from '../base/errors.ts'
import { PACKAGE_ROOT } from './package-path.ts'
import { descendantsOf, sendSignal, withholdDescriptors } from './processes.ts'
import type { EndedBy, GuardedProgram, GuardNews, GuardOrder } from './program-guard.ts'
import { sharedNowUs } from './shared-clock.ts'

export interface ProgramLeash {
  /** Aborted: it is asked to end. */
  readonly stop: AbortSignal
  /** Aborted: it ends at once. */
  readonly kill: AbortSignal
  /** It ends before this time is over, unless it was prolonged. */
  readonly remainingMs: () => number
  /** Aborted: it gets SIGINT. */
  readonly interrupt?: AbortSignal
  readonly onBegan?: (pid: number) => void
}

export type ProgramEnd =
  | { readonly kind: 'failed'; readonly errno: string }
  | {
      readonly kind: 'ended'
      readonly exitCode: number
      readonly by: EndedBy
      readonly outputTrouble: string | null
    }

interface Known {
  readonly leash: ProgramLeash
  pid: number | null
  readonly end: (end: ProgramEnd) => void
}

const GUARD = `${PACKAGE_ROOT}dist/host/program-guard.js`

export class GuardedPrograms {
  private readonly earlyMs: number
  private readonly streams: readonly number[] | null
  private readonly known = new Map<number, Known>()
  private guard: ChildProcess | null = null
  private reporting: NodeJS.Timeout | null = null
  private last = 0

  /**
   * @param earlyMs - programs are ended this long before their time is over; the guard is sent the remaining time twice
   * per `earlyMs`
   * @param streams - standard input, output and error of the only program, which runs in the foreground
   */
  constructor(earlyMs: number, streams: readonly number[] | null = null) {
    this.earlyMs = earlyMs
    this.streams = streams
  }

  /** Starts the guard, so that its start does not use up the time of the first program. */
  async ready(): Promise<void> {
    const guard = this.start()
    await Promise.race([once(guard, 'message'), once(guard, 'exit')])
  }

  /** @returns when nothing of it runs any more */
  run(program: GuardedProgram, leash: ProgramLeash): Promise<ProgramEnd> {
    const id = ++this.last
    return new Promise((resolve, reject) => {
      const { kill, stop, interrupt } = leash
      const over = new AbortController()
      const end = (ended: ProgramEnd): void => {
        over.abort()
        this.known.delete(id)
        this.rest()
        resolve(ended)
      }
      if (kill.aborted || stop.aborted) return resolve(KILLED)
      try {
        this.start()
      } catch (error) {
        return reject(error)
      }
      this.known.set(id, { leash, pid: null, end })
      kill.addEventListener('abort', () => this.kill(id), { signal: over.signal })
      stop.addEventListener('abort', () => this.order({ kind: 'stop', id }), { signal: over.signal })
      interrupt?.addEventListener('abort', () => this.order({ kind: 'interrupt', id }), {
        signal: over.signal,
      })
      this.order({ kind: 'run', id, program, untilUs: this.untilUs(leash) })
    })
  }

  /**
   * A reader follows an output, and has everything before `from`. The program pauses rather than lose any later output.
   */
  asked(path: string, reader: number, from: number): void {
    this.order({ kind: 'asked', path, reader, from })
  }

  /** The clock is read first: if this process stands still between the two, the time comes out too short. */
  private untilUs({ remainingMs }: ProgramLeash): number {
    const now = sharedNowUs()
    return now + (remainingMs() - this.earlyMs) * 1_000
  }

  private start(): ChildProcess {
    this.reporting ??= setInterval(() => this.sendTimes(), this.earlyMs / 2)
    if (this.guard !== null) return this.guard
    // It needs none of the options that Node was given.
    const env = { ...process.env }
    delete env['NODE_OPTIONS']
    const { streams } = this
    if (streams === null) withholdDescriptors()
    // Ctrl-C is not for the guard. The guard of a foreground program leaves our process group once it has started the
    // program.
    const guard = spawn(process.execPath, [GUARD], {
      env,
      detached: streams === null,
      stdio: ['ignore', 'ignore', 'ignore', 'ipc', ...(streams ?? [])],
    })
    if (guard.pid === undefined) {
      guard.once('error', () => {})
      throw new StackError('ERR_HOST', 'the process that watches programs cannot be started')
    }
    this.guard = guard
    // An idle node keeps no program running.
    guard.unref()
    guard.channel?.unref()
    guard.on('message', news => this.onNews(news as GuardNews))
    guard.on('error', () => {})
    guard.once('exit', () => this.lost(guard))
    return guard
  }

  private sendTimes(): void {
    for (const [id, { leash }] of this.known)
      if (leash.remainingMs() <= this.earlyMs) this.kill(id)
      else this.order({ kind: 'until', id, untilUs: this.untilUs(leash) })
  }

  /** Without the guard, too: that may stand still itself. */
  private kill(id: number): void {
    this.order({ kind: 'kill', id })
    this.killFamily(this.known.get(id)?.pid ?? null)
  }

  private killFamily(pid: number | null): void {
    if (pid === null) return
    // The guard of a foreground program has adopted its orphans.
    const root = this.streams === null ? pid : (this.guard?.pid ?? pid)
    for (const one of [-pid, ...descendantsOf(root), ...(root === pid ? [pid] : [])])
      sendSignal(one, 'SIGKILL')
  }

  private order(order: GuardOrder): void {
    if (this.guard?.connected === true) this.guard.send(order, () => {})
  }

  private onNews(news: GuardNews): void {
    if (news.kind === 'ready') return
    const known = this.known.get(news.id)
    if (known === undefined) return
    if (news.kind !== 'began') return known.end(news)
    known.pid = news.pid
    known.leash.onBegan?.(news.pid)
  }

  /** The guard was killed, so the programs would not be ended in time. */
  private lost(guard: ChildProcess): void {
    if (this.guard !== guard) return
    this.guard = null
    for (const { pid, end } of [...this.known.values()]) {
      this.killFamily(pid)
      end(KILLED)
    }
  }

  /** Nothing runs: the timer need not. */
  private rest(): void {
    if (this.known.size > 0 || this.reporting === null) return
    clearInterval(this.reporting)
    this.reporting = null
  }

  /** Ends all that runs. */
  close(): void {
    const { guard } = this
    this.rest()
    // The guard ends its programs when the channel closes.
    if (guard?.connected === true) guard.disconnect()
  }
}

const KILLED: ProgramEnd = { kind: 'ended', exitCode: -1, by: 'kill', outputTrouble: null }
