/**
 * Drives a stack outside Node's socket callbacks. Work that programs start runs after all pending promises but before
 * the next turn of the event loop, so that their writes are batched.
 */
import { HostRandom } from '../base/host-random.ts'
import { CheckedRuntime } from '../checks/runtime.ts'
import type { Arena } from '../streams/mblk/arena.ts'
import type { Runtime } from '../streams/runtime.ts'
import { Deadline } from './deadline.ts'
import type { Machine } from './machine.ts'

/** Maximum turns before yielding to the event loop. */
const TURNS_MAX = 64
/** Maximum consecutive runs from ticks. Ticks that schedule more ticks would otherwise starve the event loop. */
export const TICKS_MAX = 32

export class TickLoop {
  readonly runtime: Runtime
  protected running = false
  protected closed = false
  /** Number of runs from ticks since the event loop last ran. */
  protected ticks = 0
  protected readonly deadline: Deadline
  private readonly machine: Machine
  private scheduled = false
  private readonly onMicrotask = (): void => this.machine.soon(this.onTick, undefined)
  private readonly onTick = (): void => {
    // A program is waiting for the event loop to deliver an event.
    if (this.runtime.scheduler.programEvents > 0) this.machine.nextTurn(this.onTurn, undefined)
    else {
      this.scheduled = false
      this.go()
    }
  }
  private readonly onTurn = (): void => {
    this.scheduled = false
    this.run()
  }

  constructor(machine: Machine, arena: Arena) {
    this.machine = machine
    this.runtime = new CheckedRuntime({
      arena,
      clock: machine.clock,
      random: new HostRandom(),
      processorUsage: machine.processorUsage,
      wake: () => this.wake(),
    })
    this.deadline = new Deadline(machine, this.runtime.timers, () => this.run())
  }

  protected wake(): void {
    if (this.scheduled || this.running || this.closed) return
    this.scheduled = true
    if (this.ticks >= TICKS_MAX) this.machine.nextTurn(this.onTurn, undefined)
    else {
      this.ticks++
      queueMicrotask(this.onMicrotask)
    }
  }

  /** Runs the run queue now. Call it from event loop callbacks. */
  run(): void {
    this.ticks = 0
    this.go()
  }

  protected go(): void {
    if (this.running || this.closed) return
    this.running = true
    const { runtime } = this
    const { scheduler } = runtime
    try {
      for (let i = 0; i < TURNS_MAX && scheduler.programEvents === 0; i++) if (!runtime.turn()) break
      this.turned()
    } finally {
      // Also after a timer has thrown, in case the process survives that.
      this.running = false
      if (!scheduler.idle) this.wake()
      this.deadline.set()
    }
  }

  /** Hook called after the run queue has run. */
  protected turned(): void {}

  close(): void {
    for (const ends of [...this.runtime.ends]) ends()
    this.closed = true
    this.deadline.close()
  }
}
