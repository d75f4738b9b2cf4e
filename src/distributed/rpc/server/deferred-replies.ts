/**
 * Replies to "aside" calls, whose procedures block by design. One event may complete many such calls at once, and each
 * reply holds a block until its client reads it. So these replies, at most one per call, are held back while blocks are
 * scarce.
 */
import { after, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'

/** Interval between checks for free blocks, in ms. Each check sends at least one reply, so all are sent eventually. */
const POLL_MS = 1
/** Maximum replies sent per turn. */
const REPLIES_PER_TURN = 256

export class DeferredReplies {
  private readonly runtime: Runtime
  private waiting: (() => void)[] = []
  /** Index of the next reply in `waiting`. */
  private at = 0
  private readonly timer = new Timer(() => this.poll())

  constructor(runtime: Runtime) {
    this.runtime = runtime
  }

  /** Whether a reply must wait behind other replies, or for free blocks. */
  get mustWait(): boolean {
    return this.waiting.length > 0 || this.runtime.arena.isLow
  }

  add(sendReply: () => void): void {
    this.waiting.push(sendReply)
    if (!this.timer.armed) this.arm()
  }

  private arm(): void {
    const { clock, timers } = this.runtime
    timers.arm(this.timer, after(clock.now(), milliseconds(POLL_MS)))
  }

  private poll(): void {
    const { waiting } = this
    const end = Math.min(waiting.length, this.at + REPLIES_PER_TURN)
    do waiting[this.at++]!()
    while (this.at < end && !this.runtime.arena.isLow)
    if (this.at < waiting.length) return this.arm()
    this.waiting = []
    this.at = 0
  }

  /** Called when the server has stopped and the replies are no longer awaited. */
  close(): void {
    this.runtime.timers.cancel(this.timer)
  }
}
