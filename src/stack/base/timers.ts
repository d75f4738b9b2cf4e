/**
 * Timers in a binary heap. An owner creates a timer once and re-arms it as needed. Nothing here blocks: the host's loop
 * calls {@link Timers.pollAt} and {@link Timers.expire}.
 */
import type { Instant } from './time.ts'

/** A reusable timer on the stack's clock. Create it once with `runtime.timer`, and start it with {@link Timers.arm}. */
export class Timer {
  /** Deadline. Valid only while the timer is armed. */
  at = 0 as Instant
  /** Position in the heap, -1 while not armed. @internal */
  index = -1
  /** Arming order. Among timers with the same deadline, the one armed first fires first. @internal */
  sequence = 0
  /** Keeps a count of its armed timers. @internal */
  owner: { armedTimers: number } | null = null
  /** The function that is called at the deadline. */
  readonly callback: (now: Instant) => void

  constructor(callback: (now: Instant) => void) {
    this.callback = callback
  }

  /** True while the timer has a deadline. */
  get armed(): boolean {
    return this.index >= 0
  }
}

/**
 * The armed timers of one stack, available as `runtime.timers`. The host's loop calls {@link Timers.pollAt} to get the
 * next deadline, and {@link Timers.expire} to run the timers that are due.
 */
export class Timers {
  /** Number of owners whose timers must not be rounded to milliseconds. @internal */
  precise = 0
  /** Median time that the process takes to wake, in µs, as precise alarms have measured it. @internal */
  wakeUs = 0
  private readonly heap: Timer[] = []
  private size = 0
  /** Calls of `arm` so far. It must not wrap, since a timer may wait through any number of them. */
  private armed = 0
  /** Called when the next deadline becomes earlier, so that the host can shorten its wait. */
  private readonly wake: () => void

  constructor(wake: () => void) {
    this.wake = wake
  }

  /** No deadline is set, so the clock need not be read. */
  get idle(): boolean {
    return this.size === 0
  }

  /**
   * Whether any timer is due. @param now - microseconds
   * @internal
   */
  isDue(now: number): boolean {
    return this.size !== 0 && this.heap[0]!.at <= now
  }

  /** The earliest deadline, or null. */
  pollAt(): Instant | null {
    return this.size === 0 ? null : this.heap[0]!.at
  }

  /** Sets or moves a timer. @see qtimeout(9F) */
  arm(timer: Timer, at: Instant): void {
    // A deadline that is no number would break the order of all timers.
    if (typeof at !== 'number' || Number.isNaN(at) || !(timer.index >= -1)) throw badDeadlineError(at)
    const earlier = timer.index >= 0 && at < timer.at
    timer.at = at
    timer.sequence = ++this.armed
    if (timer.index < 0) {
      if (timer.owner !== null) timer.owner.armedTimers++
      timer.index = this.size
      this.heap[this.size++] = timer
      this.siftUp(timer)
    } else if (earlier) {
      this.siftUp(timer)
    } else {
      this.siftDown(timer)
    }
    if (timer.index === 0) this.wake()
  }

  /** Disarms a timer. Does nothing if it is not armed. @see quntimeout(9F) */
  cancel(timer: Timer): void {
    const index = timer.index
    if (index === -1) return
    if (!(index >= 0)) throw new TypeError('cancel needs the result of runtime.timer')
    if (timer.owner !== null) timer.owner.armedTimers--
    timer.index = -1
    const last = this.heap[--this.size]!
    this.heap[this.size] = IDLE
    if (last === timer) return
    last.index = index
    this.heap[index] = last
    this.siftUp(last)
    this.siftDown(last)
  }

  /**
   * Calls every timer that is due at `now`, earliest first; one that re-arms for `now` waits for the next call.
   */
  expire(now: Instant): void {
    const before = this.armed
    while (this.size > 0) {
      const timer = this.heap[0]!
      if (timer.at > now || timer.sequence > before) return
      this.cancel(timer)
      try {
        timer.callback(now)
      } catch (error) {
        // The exception interrupts the host's loop, which must come back for the other timers.
        this.wake()
        throw error
      }
    }
  }

  private siftUp(timer: Timer): void {
    while (timer.index > 0) {
      const parent = this.heap[(timer.index - 1) >> 1]!
      if (isEarlier(parent, timer)) return
      this.swap(parent, timer)
    }
  }

  private siftDown(timer: Timer): void {
    for (;;) {
      const left = 2 * timer.index + 1
      if (left >= this.size) return
      const right = left + 1
      let least = this.heap[left]!
      if (right < this.size && isEarlier(this.heap[right]!, least)) least = this.heap[right]!
      if (isEarlier(timer, least)) return
      this.swap(timer, least)
    }
  }

  private swap(upper: Timer, lower: Timer): void {
    const index = upper.index
    upper.index = lower.index
    lower.index = index
    this.heap[upper.index] = upper
    this.heap[index] = lower
  }
}

function isEarlier(a: Timer, b: Timer): boolean {
  return a.at < b.at || (a.at === b.at && a.sequence < b.sequence)
}

/** Placeholder for unused heap slots, so that the array keeps a single element kind. */
const IDLE = new Timer(() => {})

function badDeadlineError(at: unknown): TypeError {
  const example = 'arm(timer, after(runtime.clock.now(), milliseconds(50)))'
  return new TypeError(
    `arm needs the result of runtime.timer and a time, as in ${example}; the time was ${String(at)}`,
  )
}
