/**
 * A program at one end of a connection. It writes its bytes and reads the peer's, with pauses in both, then closes
 * gracefully.
 */

import type { StackError } from '../../../stack/base/errors.ts'
import type { Random } from '../../../stack/base/prng.ts'
import { after, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import { patternByte } from '../../../stack/packet/build.ts'
import type { TcpConnection } from '../../../stack/socket/tcp/connection.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import type { SenderPlan } from './scenario.ts'

/** The stages of one end of a connection. It stays in the last stage that it reaches. */
export type Stage = 'working' | 'closed' | 'failed'

export class SoakEndpoint {
  readonly name: string
  sent = 0
  received = 0
  /** Whether the peer's data has ended. */
  ended = false
  stage: Stage = 'working'
  problem = ''
  private readonly plan: SenderPlan
  private readonly expectedBytes: number
  private readonly connection: TcpConnection
  private readonly runtime: Runtime
  private readonly random: Random
  private readonly readTimer: Timer
  private readonly writeTimer: Timer
  private shut = false
  private readonly offset: number
  private readonly otherOffset: number

  /**
   * @param expects - bytes that the peer sends
   * @param offset - where this direction starts in the test data; each direction has its own offset
   */
  constructor(
    name: string,
    runtime: Runtime,
    connection: TcpConnection,
    part: SenderPlan,
    expects: number,
    offsets: readonly [own: number, other: number],
    random: Random,
  ) {
    this.name = name
    this.runtime = runtime
    this.connection = connection
    this.plan = part
    this.expectedBytes = expects
    this.offset = offsets[0]
    this.otherOffset = offsets[1]
    this.random = random
    this.readTimer = new Timer(() => this.read())
    this.writeTimer = new Timer(() => this.write())
    connection.onReadable = () => {
      if (!this.readTimer.armed) this.read()
    }
    connection.onWritable = () => {
      if (!this.writeTimer.armed) this.write()
    }
    connection.onEnd = () => this.end()
    connection.onClosed = (reason, error) => this.closed(reason, error)
    // Start the first write from the run queue, as any program's write would be.
    this.pause(this.writeTimer, 0)
  }

  private pause(timer: Timer, ms: number): void {
    this.runtime.timers.arm(timer, after(this.runtime.clock.now(), milliseconds(ms)))
  }

  private get shouldPause(): boolean {
    return this.plan.pauses > 0 && this.random.below(1_000) < this.plan.pauses
  }

  private write(): void {
    const { plan: part, connection } = this
    if (this.stage !== 'working' || this.shut || (part.answers && !this.ended)) return
    while (this.sent < part.bytes) {
      const size = Math.min(part.bytes - this.sent, 1 + this.random.below(part.chunk))
      const bytes = new Uint8Array(size)
      for (let i = 0; i < size; i++) bytes[i] = patternByte(this.offset + this.sent + i)
      const taken = this.attempt(() => connection.write(bytes))
      this.sent += taken
      if (taken < size) return
      if (this.shouldPause) return this.pause(this.writeTimer, this.random.below(part.pauseMs))
    }
    this.shut = true
    this.attempt(() => connection.shutdown())
    if (part.readsLate) this.read()
    this.finishIfDone()
  }

  private attempt<T>(call: () => T): T | 0 {
    try {
      return call()
    } catch (error) {
      this.fail(`a call failed: ${(error as Error).message}`)
      return 0
    }
  }

  private read(): void {
    const { plan: part, connection, otherOffset } = this
    if (part.readsLate && !this.shut) return
    const into = new Uint8Array(part.take)
    for (;;) {
      const count = connection.fill(into, 0, into.length)
      if (count === 0) return
      for (let i = 0; i < count; i++) {
        if (into[i] === patternByte(otherOffset + this.received + i)) continue
        return this.fail(`byte ${this.received + i} is wrong`)
      }
      this.received += count
      if (this.shouldPause) return this.pause(this.readTimer, this.random.below(part.pauseMs))
    }
  }

  private end(): void {
    this.ended = true
    if (this.received !== this.expectedBytes)
      this.fail(`the end came after ${this.received} of ${this.expectedBytes} bytes`)
    this.write()
    this.finishIfDone()
  }

  /** Closes the connection once both directions are done. TCP then finishes it by itself. */
  private finishIfDone(): void {
    if (!this.ended || !this.shut || this.stage !== 'working') return
    if (this.plan.lingers && this.connection.closeReason === null) return
    this.stage = 'closed'
    this.release()
  }

  private closed(reason: string, error: StackError | null): void {
    if (this.stage !== 'working') return
    if (reason === 'done' && this.ended && this.shut) return this.finishIfDone()
    this.fail(`it ended by "${reason}" (${error?.message ?? 'no error'})`)
  }

  private fail(problem: string): void {
    if (this.stage === 'failed') return
    this.stage = 'failed'
    this.problem = problem
    this.release()
  }

  private release(): void {
    this.runtime.timers.cancel(this.readTimer)
    this.runtime.timers.cancel(this.writeTimer)
    this.connection.close()
  }

  /** Describes the state, for a stall report. */
  describe(): string {
    const { state } = this.connection
    const info = this.stage === 'working' ? JSON.stringify(this.connection.info()) : ''
    return (
      `${this.name}: ${this.stage} in ${state}, sent ${this.sent} of ${this.plan.bytes}, ` +
      `received ${this.received} of ${this.expectedBytes}${this.ended ? ', ended' : ''} ${this.problem}${info}`
    )
  }
}
