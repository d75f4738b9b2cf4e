/** The processor of a virtual machine. Computing takes no time, unless a simulation assigns it a cost. */
import { assert } from '../../stack/base/errors.ts'
import { type Instant, instant } from '../../stack/base/time.ts'
import type { Machine } from '../../stack/machine/machine.ts'
import type { AnyQueue } from '../../stack/streams/module.ts'
import { qenable } from '../../stack/streams/queue.ts'

/** Runs work items one at a time, in order of submission. */
export class VirtualProcessor {
  /**
   * Processing cost of each received packet, in µs. The stack gets the packet after that time. May be changed at any
   * time.
   */
  packetUs = 0
  private readonly machine: Pick<Machine, 'clock' | 'setAlarm'>
  /** Total work submitted, in µs, and the time at which all of it will be done. */
  private submittedUs = 0
  private freeAt = 0
  /** Links with a pending packet, and whether its processing is finished. */
  private readonly links = new Map<AnyQueue, boolean>()

  constructor(machine: Pick<Machine, 'clock' | 'setAlarm'>) {
    this.machine = machine
  }

  /** Busy time since the start, in µs. */
  get busyUs(): number {
    return this.submittedUs - Math.max(0, this.freeAt - this.machine.clock.now())
  }

  /** For programs: resolves after `us` of work, queued behind all earlier work. */
  work(us: number): Promise<void> {
    assert(us >= 0, 'work takes 0 µs or more')
    return new Promise(resolve => this.after(us, resolve))
  }

  private after(us: number, callback: () => void): void {
    this.submittedUs += us
    this.freeAt = Math.max(this.freeAt, this.machine.clock.now()) + us
    this.machine.setAlarm(instant(this.freeAt) as Instant, callback)
  }

  /**
   * @param q - a link's queue, with a packet to pass up
   * @returns whether the packet may be passed up now; if not, the queue is enabled once the packet is processed
   */
  takes(q: AnyQueue): boolean {
    if (this.packetUs === 0 || this.links.get(q) === true) {
      this.links.delete(q)
      return true
    }
    if (this.links.has(q)) return false
    this.links.set(q, false)
    this.after(this.packetUs, () => {
      if (q.removed) this.links.delete(q)
      else {
        this.links.set(q, true)
        qenable(q)
      }
    })
    return false
  }
}
