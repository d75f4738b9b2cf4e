/**
 * Drives the run queue above the kernel's sockets from Node's callbacks for them. A callback's input is handed up,
 * answered and written before it returns; work that programs start elsewhere runs after the pending promises.
 */
import { HostMachine } from '../machine/host.ts'
import { TICKS_MAX, TickLoop } from '../machine/tick-loop.ts'
import type { Arena } from '../streams/mblk/arena.ts'

/** Something that gathers what a turn writes. */
export interface Gatherer {
  /** The turn is over. */
  flush(): void
}

/** The part of the loop that the kernel's sockets need. */
export type SocketLoop = Pick<KernelLoop, 'runtime' | 'enter' | 'leave' | 'within' | 'gathers'>

export class KernelLoop extends TickLoop {
  private readonly gatherers: Gatherer[] = []
  /** Callbacks of Node's on the stack, between {@link enter} and {@link leave}. */
  private depth = 0

  constructor(arena: Arena) {
    super(new HostMachine(null), arena)
  }

  /** A callback of Node's begins: {@link leave} lets the run queue go. @param isTick - it comes from a tick, not from the event loop */
  enter(isTick = false): void {
    this.depth++
    if (isTick) this.ticks++
    else this.ticks = 0
  }

  leave(): void {
    if (--this.depth > 0) return
    // Most callbacks only report a completed write, and nothing waits for that.
    if (this.runtime.scheduler.idle && this.gatherers.length === 0) this.deadline.set()
    else if (this.ticks > TICKS_MAX) this.wake()
    else this.go()
  }

  /** An occasion that is no matter of speed. */
  within(action: () => void): void {
    this.enter()
    try {
      action()
    } finally {
      this.leave()
    }
  }

  /** Once for every time that it has gathered something. */
  gathers(gatherer: Gatherer): void {
    this.gatherers.push(gatherer)
    this.wake()
  }

  protected override wake(): void {
    if (this.depth === 0) super.wake()
  }

  protected override turned(): void {
    const { gatherers } = this
    for (let i = 0; i < gatherers.length; i++) gatherers[i]!.flush()
    gatherers.length = 0
  }
}
