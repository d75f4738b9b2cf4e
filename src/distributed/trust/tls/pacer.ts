/**
 * Lets one connection at a time work on its handshake, until the run queue is empty. A step takes about a millisecond.
 * In a batch, no answer would leave before the last step is done, and open connections would wait as long.
 */
import type { Instant } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import type { AnyQueue } from '../../../stack/streams/module.ts'
import { qenable } from '../../../stack/streams/queue.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'

export class HandshakePacer {
  private readonly runtime: Runtime
  private readonly timer = new Timer(now => this.next(now))
  /** Read queues that wait, the oldest first. Bounded by the number of connections. */
  private readonly waiting = new Set<AnyQueue>()
  private active: AnyQueue | null = null

  constructor(runtime: Runtime) {
    this.runtime = runtime
  }

  /** @returns whether the queue may work now. If not, it is enabled when it may */
  admits(q: AnyQueue): boolean {
    if (this.active === null) this.begin(q, this.runtime.recent[0] as Instant)
    else if (this.active !== q) this.waiting.add(q)
    return this.active === q
  }

  /** Timers fire after the run queue, and so after the devices have sent the answer. */
  private begin(q: AnyQueue, at: Instant): void {
    this.active = q
    this.runtime.timers.arm(this.timer, at)
  }

  private next(now: Instant): void {
    this.active = null
    for (const q of this.waiting) {
      this.waiting.delete(q)
      if (q.removed) continue
      this.begin(q, now)
      return qenable(q)
    }
  }
}
