/** One start of a real server. It runs only while it is given a turn, and its clock shows the time that it is given. */
import { dirname, join } from 'node:path'
import { LineSplitter } from '../../../stack/base/text/lines.ts'
import type { ExitStatus } from '../ending.ts'
import { ServerChild } from './child.ts'
import type { InstalledServer, ServerPlace } from './description.ts'
import { ServerClock } from './server-clock.ts'
import type { ServerPace } from './server-table.ts'
import { removeFolder } from './workspace.ts'

/** Longest start or clean stop, in µs of the server's own time. */
const TIMEOUT_US = 300e6
const LAST_LINES = 20

export interface ServerTime {
  readonly wallUs: number
  readonly monotonicUs: number
}

interface ServerStart {
  readonly server: InstalledServer
  readonly location: ServerPlace
  readonly seed: string
  readonly time: ServerTime
  /** Given if the work of the server's processes overlaps. */
  readonly pace?: ServerPace | undefined
  /** Longest turn, in real ms. */
  readonly limitMs: number
  readonly log: (line: string) => void
  /** Returns true if an end with this status, at this moment, is no death. */
  readonly mayEnd?: (status: ExitStatus) => boolean
}

export class ServerProcess {
  isReady = false
  /** The status of an end that `mayEnd` has allowed. */
  status: ExitStatus | undefined
  /** Resolves to the error for a server that has ended by itself. Stays pending after `stop` or `kill`. */
  readonly death: Promise<Error>
  readonly clock: ServerClock
  /** The time of the last `setTime`. */
  time: ServerTime
  private readonly start: ServerStart
  private readonly child: ServerChild
  private lastLines: string[] = []
  private readonly splitter = new LineSplitter(65_536)
  private isEnding = false
  private isSignalled = false

  constructor(start: ServerStart) {
    const { server, location } = start
    const folder = join(dirname(location.data), 'clock')
    const args = server.description.args(location)
    for (const stale of [folder, location.socket]) removeFolder(stale)
    this.start = start
    this.time = start.time
    this.clock = new ServerClock(folder, start.seed, server.owner)
    if (start.pace) this.clock.overlap(start.pace)
    this.setTime(start.time)
    this.child = new ServerChild(server, [server.program, ...args], {
      cwd: location.data,
      env: this.clock.env,
    })
    this.death = new Promise(resolve => {
      this.child.exit.then(code => {
        if (this.isEnding) return
        if (start.mayEnd?.(code as ExitStatus)) this.status = code as ExitStatus
        else resolve(this.failure(`ended by itself (${code})`))
      })
    })
  }

  /** Time of the server's next timer on its monotonic clock, in µs; infinite if it has none. */
  get nextDeadlineUs(): number {
    return this.clock.nextDeadlineUs
  }

  setTime(time: ServerTime): void {
    this.time = time
    this.clock.set(time.wallUs, time.monotonicUs)
  }

  /** Lets the server run until all its threads wait. */
  async turn(): Promise<void> {
    if (this.status !== undefined) return
    try {
      await this.clock.runUntilIdle(this.child.pid, this.start.limitMs)
    } catch (error) {
      if (this.child.isAlive) throw this.failure(`failed: ${(error as Error).message}`)
    } finally {
      this.child.track(this.clock.pids)
    }
    if (!this.isEnding && !this.child.isAlive) {
      await this.child.exit
      if (this.status === undefined && !this.isEnding) throw await this.death
    }
    for (const line of this.takeLines()) {
      this.start.server.description.checkLine?.(line)
      this.isReady ||= line.search(this.start.server.description.ready) >= 0
    }
    if (this.isSignalled || this.status !== undefined) return
    if (!this.isReady && this.nextDeadlineUs > this.start.time.monotonicUs + TIMEOUT_US)
      throw this.failure(`waits, and has printed no line that matches ${this.start.server.description.ready}`)
  }

  /** Moves the clock from timer to timer until `isDone`. It is for a server that no simulation sees any more, or yet. */
  async fastForward(isDone: () => boolean): Promise<void> {
    const latestUs = this.time.monotonicUs + TIMEOUT_US
    for (await this.turn(); !isDone(); await this.turn()) {
      const { wallUs, monotonicUs } = this.time
      const atUs = this.nextDeadlineUs
      if (atUs > latestUs) throw this.failure('does not end on its "stopSignal"')
      this.setTime({ wallUs: wallUs + atUs - monotonicUs, monotonicUs: atUs })
    }
  }

  /** Sends a signal to the server's first process. The server acts on it in its next turn. */
  signal(name: NodeJS.Signals): void {
    this.isSignalled = true
    this.child.signal(name)
  }

  /** Lets the server save its data and end. */
  async stop(): Promise<void> {
    this.isEnding = true
    this.child.signal(this.start.server.description.stopSignal ?? 'SIGTERM')
    await this.fastForward(() => !this.child.isAlive)
    const code = await this.child.exit
    if (typeof code === 'number' && code !== 0) throw this.failure(`failed to stop (${code})`)
    await this.kill()
  }

  kill(): Promise<void> {
    this.isEnding = true
    this.child.track(this.clock.pids)
    const killed = this.child.kill()
    this.clock.close()
    return killed
  }

  private takeLines(): string[] {
    const output = this.child.takeOutput()
    if (output === '') return []
    const lines = this.splitter.fragments(output)
    this.lastLines = [...this.lastLines, ...lines].slice(-LAST_LINES)
    const { hiddenLines } = this.start.server.description
    for (const line of lines) if (!hiddenLines || line.search(hiddenLines) < 0) this.start.log(line)
    return lines
  }

  /** Returns an error that ends with the server's log. */
  failure(problem: string): Error {
    return new Error(`${this.start.server.program} ${problem.replace(/\.$/, '')}. ${this.logEnd()}`)
  }

  logEnd(): string {
    this.takeLines()
    const log = [...this.lastLines, this.splitter.partialLine].join('\n').trim()
    return log ? `Its log ends:\n${log}` : 'Its log is empty.'
  }
}
