/**
 * The queues that the streams of one driver share. While few streams have queues, all keep them. Once there are many,
 * the idle ones rest: see `idle-streams.ts`.
 */
import type { Instant } from '../base/time.ts'
import { Timer } from '../base/timers.ts'
import type { QueueLender } from './idle-streams.ts'
import type { Queue } from './queue.ts'
import type { Runtime } from './runtime.ts'
import type { Stream } from './stream.ts'
import type { Head } from './stream-head.ts'

/** Number of streams with queues at which the idle ones rest. */
export const AWAKE_STREAMS = 1_024
/** Most spare sets of four queues, of about 1 KB each. With them, waking a stream allocates nothing. */
const SPARES_MAX = 2 * AWAKE_STREAMS

export class QueuePool implements QueueLender {
  readonly headBytes: number
  private readonly runtime: Runtime
  /** The streams that have queues, each at its `poolIndex`. Places from `count` on are null. */
  private readonly active: (Stream | null)[] = []
  private count = 0
  /** The `count` that starts the next sweep: at least twice the busy streams, so that sweeps take linear time in all. */
  private sweepAt = AWAKE_STREAMS
  private readonly spares: (Queue<Head> | undefined)[] = []
  private spareCount = 0
  /** Timer of the sweep. Timers fire between procedures, when no caller has a queue in hand. */
  private readonly timer = new Timer(() => this.sweep())

  constructor(runtime: Runtime, headBytes: number) {
    this.runtime = runtime
    this.headBytes = headBytes
  }

  add(stream: Stream): void {
    stream.poolIndex = this.count
    this.active[this.count++] = stream
    if (this.count >= this.sweepAt && !this.timer.armed)
      this.runtime.timers.arm(this.timer, this.runtime.recent[0] as Instant)
  }

  remove({ poolIndex }: Stream): void {
    const last = this.active[--this.count]!
    last.poolIndex = poolIndex
    this.active[poolIndex] = last
    this.active[this.count] = null
  }

  takeSpare(): Queue<Head> | undefined {
    if (this.spareCount === 0) return undefined
    const top = this.spares[--this.spareCount]
    this.spares[this.spareCount] = undefined
    return top
  }

  private sweep(): void {
    // A program's callback has started a turn within the turn, and its caller has queues in hand.
    if (this.runtime.scheduler.busy) return
    for (let i = this.count - 1; i >= 0; i--) {
      const stream = this.active[i]!
      const top = stream.rest()
      if (top === null) continue
      this.remove(stream)
      if (this.spareCount < SPARES_MAX) this.spares[this.spareCount++] = top
    }
    this.sweepAt = Math.max(AWAKE_STREAMS, 2 * this.count)
  }
}
