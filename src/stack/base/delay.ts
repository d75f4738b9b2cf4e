/**
 * Waits for a time, a signal or a turn, and retries. They use a node's own timers, so that a simulation runs them in
 * virtual time. None leaves a listener behind.
 */
import { after, type Clock, milliseconds } from './time.ts'
import { Timer, type Timers } from './timers.ts'

/** A node's `runtime`, or anything else with a clock and timers. */
export interface TimeSource {
  readonly clock: Clock
  readonly timers: Timers
}

/** @param ms - delay; with 0, the promise resolves the next time the timers run */
export const delay = ({ clock, timers }: TimeSource, ms: number): Promise<void> =>
  new Promise(resolve => timers.arm(new Timer(() => resolve()), after(clock.now(), milliseconds(ms))))

/**
 * Resolves when an alarm rings, or at the signal's abort event.
 * @param setAlarm - returns a function that cancels the alarm
 */
export const alarmOrAbort = (
  setAlarm: (ring: () => void) => () => void,
  signal?: AbortSignal,
): Promise<void> =>
  new Promise(resolve => {
    const done = (): void => {
      cancel()
      signal?.removeEventListener('abort', done)
      resolve()
    }
    const cancel = setAlarm(done)
    signal?.addEventListener('abort', done)
  })

/** Resolves after `ms`, or as soon as the signal is aborted. It never rejects. */
export function pause({ clock, timers }: TimeSource, ms: number, signal?: AbortSignal): Promise<void> {
  if (signal?.aborted) return Promise.resolve()
  return alarmOrAbort(ring => {
    const timer = new Timer(ring)
    timers.arm(timer, after(clock.now(), milliseconds(ms)))
    return () => timers.cancel(timer)
  }, signal)
}

/** Exponential backoff: `first`, doubled for each earlier failure, and at most `max`. The caller adds any jitter. */
export const backoff = (first: number, max: number, earlierFailures: number): number =>
  Math.min(max, first * 2 ** earlierFailures)

/**
 * Repeats a call until it succeeds, with a pause after each failure.
 * @param act - must be safe to run twice
 * @param mayRepeat - bounds the loop: an error for which it returns false is thrown
 */
export async function retryUntilSuccess<T>(
  time: TimeSource,
  pauseMs: number,
  act: () => Promise<T>,
  mayRepeat: (error: unknown) => boolean,
): Promise<T> {
  for (;;)
    try {
      return await act()
    } catch (error) {
      if (!mayRepeat(error)) throw error
      await delay(time, pauseMs)
    }
}

/** @returns the result of the work, which goes on in any case. @throws the reason of a signal that is aborted first */
export async function unlessAborted<T>(
  work: T | PromiseLike<T>,
  ...signals: readonly (AbortSignal | undefined)[]
): Promise<T> {
  let onAbort = (): void => {}
  const aborted = new Promise<never>((_, reject) => {
    onAbort = () => reject(signals.find(signal => signal?.aborted)?.reason)
  })
  for (const signal of signals)
    if (signal?.aborted) onAbort()
    else signal?.addEventListener('abort', onAbort)
  try {
    return await Promise.race([aborted, work])
  } finally {
    for (const signal of signals) signal?.removeEventListener('abort', onAbort)
  }
}

/** @returns once any of the signals is aborted */
export async function anyAborted(...signals: readonly AbortSignal[]): Promise<void> {
  const done = new AbortController()
  await new Promise<void>(resolve => {
    for (const signal of signals) {
      if (signal.aborted) resolve()
      signal.addEventListener('abort', () => resolve(), { signal: done.signal })
    }
  })
  done.abort()
}

/** Limits how many tasks run at once. The others wait in a queue. */
export class Semaphore {
  private free: number
  private readonly queue: (() => void)[] = []

  constructor(count: number) {
    this.free = count
  }

  async take<T>(work: () => Promise<T>): Promise<T> {
    if (this.free > 0) this.free--
    else await new Promise<void>(resolve => this.queue.push(resolve))
    try {
      return await work()
    } finally {
      const next = this.queue.shift()
      if (next === undefined) this.free++
      else next()
    }
  }
}
