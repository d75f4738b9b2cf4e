/**
 * Drives the run queue from Node's callbacks for kernel sockets. Input is passed up, answered and written before the
 * callback returns. Work that programs start elsewhere runs after the pending promises.
 */
import { HostMachine } from '../machine/host.ts'
import { TICKS_MAX, TickLoop } from '../machine/tick-loop.ts'
import type { Arena } from '../streams/mblk/arena.ts'

/** Batches the writes of one turn. */
export interface WriteBatcher {
  /** Called at the end of the turn. */
  flush(): void
}

/** The part of the loop that the kernel's sockets need. */
export type SocketLoop = Pick<KernelLoop, 'runtime' | 'enter' | 'leave' | 'within' | 'gathers'>

export class KernelLoop extends TickLoop {
  private readonly batchers: WriteBatcher[] = []
  /** Nesting depth of Node callbacks, counted by {@link enter} and {@link leave}. */
  private depth = 0

  constructor(arena: Arena) {
    super(new HostMachine(null), arena)
  }

  /**
   * Marks the start of a Node callback. {@link leave} then runs the run queue.
   * @param isTick - the callback comes from a tick, not from the event loop
   */
  enter(isTick = false): void {
    this.depth++
    if (isTick) this.ticks++
    else this.ticks = 0
  }

  leave(): void {
    if (--this.depth > 0) return
    // Most callbacks only report a completed write, and nothing waits for that.
    if (this.runtime.scheduler.idle && this.batchers.length === 0) this.deadline.set()
    else if (this.ticks > TICKS_MAX) this.wake()
    else this.go()
  }

  /** Runs `action` between `enter` and `leave`. For events that are not performance-critical. */
  within(action: () => void): void {
    this.enter()
    try {
      action()
    } finally {
      this.leave()
    }
  }

  /** Schedules one flush of `batcher` at the end of the turn. */
  gathers(batcher: WriteBatcher): void {
    this.batchers.push(batcher)
    this.wake()
  }

  protected override wake(): void {
    if (this.depth === 0) super.wake()
  }

  protected override turned(): void {
    const { batchers: gatherers } = this
    for (let i = 0; i < gatherers.length; i++) gatherers[i]!.flush()
    gatherers.length = 0
  }
}
