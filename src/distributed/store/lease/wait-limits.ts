/** Makes every step of an `acquire` obey its `waitMs` and its `signal`, whether or not the store answers. */
import { pause, type TimeSource, unlessAborted } from '../../../stack/base/delay.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { after, type Instant, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import { within } from '../../base/serial-task.ts'
import type { Awaitable } from '../../rpc/stub-types.ts'

/** Interval between probes of a store whose answer is due, in ms. */
const PROBE_MS = 250
/** Least silence after which a store counts as down, in ms; and the same if nothing says how long an answer may take. */
const REPLY_TIMEOUT_MS_MIN = 500
const REPLY_TIMEOUT_MS = 2_000
/** Additional time for a call to a store that still answers reads, in ms. Its disk may be slow, or hang. */
const WRITE_MS = 5_000
/** Least time that the removal of an entry gets, in ms. */
const LEAVE_MS = 500

/**
 * Returns the time without any answer after which the store counts as down. A `waitMs` of 0 only says not to wait in
 * the queue. A new connection with TLS takes four round trips.
 */
export function replyTimeoutFor(waitMs: number, roundTripMs: number | undefined): number {
  if (roundTripMs === undefined) return REPLY_TIMEOUT_MS
  return Math.max(waitMs > 0 ? REPLY_TIMEOUT_MS_MIN : REPLY_TIMEOUT_MS, PROBE_MS + 4 * roundTripMs)
}

export interface WaitSettings {
  readonly waitMs: number
  readonly signal: AbortSignal | undefined
  /** Time without any answer after which the store counts as down, in ms. It follows the round trip. */
  readonly replyTimeoutMs: () => number
  /** A cheap read. It resolves if the store is up. */
  readonly probe: () => Promise<unknown>
}

export class WaitLimits {
  private readonly time: TimeSource
  private readonly settings: WaitSettings
  private readonly deadline: Instant
  private isUnresponsive = false

  constructor(time: TimeSource, settings: WaitSettings) {
    this.time = time
    this.settings = settings
    this.deadline = (time.clock.now() + settings.waitMs * 1_000) as Instant
  }

  /** Time until `waitMs` has passed. */
  get leftMs(): number {
    return Math.max(0, (this.deadline - this.time.clock.now()) / 1_000)
  }

  get hasEnded(): boolean {
    return this.leftMs === 0 || this.settings.signal?.aborted === true
  }

  /**
   * Awaits a call to the store. `waitMs` limits the time in the queue, and even a free lease takes some round trips and
   * writes. So a call is given up after `waitMs` only if the store is also silent, or the call is long overdue.
   * @param lost - also ends the wait
   */
  async awaitReply<T>(call: Awaitable<T>, lost?: AbortSignal): Promise<T> {
    const { clock, timers } = this.time
    const { signal, replyTimeoutMs: silenceMs, probe } = this.settings
    const unresponsive = new AbortController()
    // Counted in rounds of the timer, so that a stall of this program is not taken for silence of the store.
    let [idleMs, waitedMs, isProbing] = [0, 0, false]
    const onAnswer = (): void => {
      idleMs = 0
    }
    const timer = new Timer(now => {
      idleMs += PROBE_MS
      waitedMs += PROBE_MS
      if (now >= this.deadline && (idleMs >= silenceMs() || waitedMs >= silenceMs() + WRITE_MS)) {
        this.isUnresponsive = true
        return unresponsive.abort(noReplyError())
      }
      if (!isProbing)
        void probe()
          .then(onAnswer, () => {})
          .then(() => (isProbing = false))
      isProbing = true
      timers.arm(timer, after(now, milliseconds(PROBE_MS)))
    })
    if (Number.isFinite(this.leftMs))
      timers.arm(timer, after(clock.now(), milliseconds(Math.max(PROBE_MS, this.leftMs - silenceMs()))))
    try {
      return await unlessAborted(call, signal, lost, unresponsive.signal)
    } finally {
      timers.cancel(timer)
    }
  }

  /** Pauses before another attempt, no longer than the limits allow. @throws the signal's reason */
  async pause(ms: number): Promise<void> {
    const { signal } = this.settings
    await pause(this.time, Math.ceil(Math.min(ms, this.leftMs)), signal)
    signal?.throwIfAborted()
  }

  /** Gives a store that is up a moment to remove the entry. The release goes on in the background afterwards. */
  async leave(release: Promise<void>): Promise<void> {
    if (!this.isUnresponsive)
      await within(this.time, Math.max(LEAVE_MS, this.settings.replyTimeoutMs() / 4), release)
  }
}

const noReplyError = (): StackError =>
  new StackError('ERR_TIMED_OUT', 'the store did not answer in time, so the lease was not acquired', {
    hint: 'start the store, or repair the network or its disk; or wait longer',
  })
