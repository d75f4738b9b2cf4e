/**
 * Runs a client that adds to a server's initial data. The client runs in real time, so the server's clock moves only
 * while the client waits for the server and the server waits for a timer. Those points are the same on every machine.
 */
import { readFileSync } from 'node:fs'
import { setImmediate, setTimeout as sleep } from 'node:timers/promises'
import type { ServerChild } from './child.ts'
import type { LoadCommand, ServerOwner } from './description.ts'
import type { ServerProcess } from './server-process.ts'
import { ServerThreads, unlessHidden } from './server-threads.ts'

/** Saved, since a simulation replaces it. */
const realNowMs = performance.now.bind(performance)

/** Longest wait of one statement, in µs of the server's time. */
const WAIT_MAX_US = 3_600e6
/**
 * The preloaded library makes a thread sleep this long after many polls. The number of polls depends on the client's
 * speed, so such a step must not show in timestamps: it moves only the monotonic clock.
 */
const SHORT_STEP_US = 1_000
/** After this many short steps a statement is taken to wait for the wall clock, which then moves too. */
const SHORT_STEPS_MAX = 100
/** In a longer wait, background timers fire late, so that an hour needs few turns. */
const LONG_WAIT_US = 1e6
const REPORT_EVERY_MS = 10_000
/** Real time in which a client must notice the end of its server, and print its position. */
const CLIENT_EXIT_MS = 5_000
/** Places in the kernel at which a thread waits for real time or for a FUSE file system, and not for the server. */
const OTHER_WAITS = /nanosleep|request_wait_answer/

const readProc = (path: string): string => unlessHidden(() => readFileSync(`/proc/${path}`, 'latin1')) ?? ''

type Deadlines = ReadonlyMap<number, number>

export interface DataLoadContext {
  readonly server: ServerProcess
  readonly client: ServerChild
  readonly command: LoadCommand
  /** The client's user. */
  readonly owner: ServerOwner | undefined
  /** Longest real time without progress, in ms. */
  readonly limitMs: number
}

export class DataLoad {
  private readonly context: DataLoadContext
  private readonly name: string
  private readonly threads: ServerThreads
  private readonly startMs = realNowMs()
  private reportedMs = this.startMs
  private turns = 0
  /** The threads' deadlines before the client began, and before the clock last moved. */
  private readonly background: Deadlines
  private deadlines: Deadlines
  /** The client's last progress, and the server's waits since then. */
  private statement = { mark: '', sinceMs: this.startMs, waitedUs: 0, shortSteps: 0 }

  constructor(parts: DataLoadContext) {
    this.context = parts
    this.name = parts.command.name ?? parts.command.program
    this.threads = new ServerThreads(parts.owner)
    this.threads.add(parts.client.pid)
    this.background = parts.server.clock.idleDeadlines() ?? new Map()
    this.deadlines = this.background
  }

  /** Resolves when the client has ended. */
  async run(): Promise<void> {
    const { server, client } = this.context
    try {
      while (client.isAlive) {
        await this.step()
        await setImmediate()
      }
      await server.turn()
    } catch (error) {
      throw await this.withPosition(error as Error)
    } finally {
      this.threads.close()
    }
  }

  private async step(): Promise<void> {
    const { server, client, limitMs } = this.context
    const turns = server.clock.serveNewest(this.statement.waitedUs === 0)
    this.turns += turns
    const sleepMark = turns === 0 ? this.sleepMark() : undefined
    const deadlines = turns === 0 ? server.clock.idleDeadlines() : undefined
    this.noteProgress()
    if (turns > 0) return
    if (realNowMs() - this.statement.sinceMs > limitMs)
      throw new Error(
        `one statement has run for ${limitMs / 1_000} real seconds. If it is only slow, raise the option "realLimit".`,
      )
    if (deadlines) {
      if (sleepMark === undefined || sleepMark !== this.sleepMark() || !client.isAlive) return
      this.moveClock(deadlines)
    }
    // A turn ends only when the server has no more input.
    client.signal('SIGSTOP')
    await server.turn().finally(() => client.signal('SIGCONT'))
  }

  /** @returns a text that changes whenever the client runs; undefined unless it may be waiting for the server */
  private sleepMark(): string | undefined {
    if (!this.threads.areAsleep()) return undefined
    const all = [...this.threads.all]
    if (all.some(([tid]) => OTHER_WAITS.test(readProc(`${tid}/wchan`)))) return undefined
    return all.map(([tid, { switches }]) => tid + switches).join()
  }

  private noteProgress(): void {
    const [read = 0, written = 0] = readProc(`${this.context.client.pid}/io`).match(/\d+/g) ?? []
    const mark = `${read} ${written} ${this.turns}`
    const nowMs = realNowMs()
    if (mark !== this.statement.mark) this.statement = { mark, sinceMs: nowMs, waitedUs: 0, shortSteps: 0 }
    if (nowMs - this.reportedMs < REPORT_EVERY_MS) return
    this.reportedMs = nowMs
    const seconds = Math.round((nowMs - this.startMs) / 1_000)
    console.error(`simulate: loading ${this.name}: ${(Number(read) / 1e6).toFixed(1)} MB after ${seconds} s`)
  }

  /** @returns the monotonic time to which the clock moves */
  private nextStop(deadlines: Deadlines, nowUs: number): number {
    const { waitedUs } = this.statement
    const earliestUs = Math.min(...deadlines.values())
    const own = [...deadlines].flatMap(([serial, atUs]) => (this.background.has(serial) ? [] : atUs))
    if (own.length === 0 || waitedUs < LONG_WAIT_US) return earliestUs
    return Math.min(...own, Math.max(earliestUs, nowUs + waitedUs))
  }

  private moveClock(deadlines: Deadlines): void {
    const { server } = this.context
    const { statement } = this
    const { wallUs, monotonicUs } = server.time
    const stepUs = this.nextStop(deadlines, monotonicUs) - monotonicUs
    const isShort = [...deadlines].some(
      ([serial, atUs]) => atUs === monotonicUs + SHORT_STEP_US && atUs !== this.deadlines.get(serial),
    )
    const wallStepUs = isShort && ++statement.shortSteps <= SHORT_STEPS_MAX ? 0 : stepUs
    this.deadlines = deadlines
    statement.waitedUs += wallStepUs
    if (statement.waitedUs > WAIT_MAX_US)
      throw new Error(
        'a statement waits for more than an hour of virtual time. ' +
          `Remove its sleep, or release the lock that it needs. The server is idle. ${server.logEnd()}`,
      )
    server.setTime({ wallUs: wallUs + wallStepUs, monotonicUs: monotonicUs + stepUs })
  }

  /** Ends the server, so that the client prints the statement that it has reached. */
  private async withPosition(error: Error): Promise<Error> {
    const { server, client, command } = this.context
    await server.kill()
    for (const endMs = realNowMs() + CLIENT_EXIT_MS; client.isAlive && realNowMs() < endMs;) await sleep(1)
    const position = command.positionIn?.(client.takeOutput())
    return new Error(`loading ${this.name} stopped${position ? ` at ${position}` : ''}: ${error.message}`)
  }
}
