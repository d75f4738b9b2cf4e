import { StackError } from './errors.ts'

declare const unit: unique symbol

/** Microseconds on the caller's monotonic clock; origin arbitrary, never wall time. */
export type Instant = number & { readonly [unit]: 'instant-us' }

/** Microseconds between two instants. */
export type Duration = number & { readonly [unit]: 'duration-us' }

/** Returns a {@link Duration} of `n` microseconds. */
export const microseconds = (n: number): Duration => n as Duration
/** Converts milliseconds to a {@link Duration}, which counts microseconds. */
export const milliseconds = (n: number): Duration => (n * 1_000) as Duration
/** Converts seconds to a {@link Duration}, which counts microseconds. */
export const seconds = (n: number): Duration => (n * 1_000_000) as Duration

/** Returns the {@link Instant} at which the monotonic clock reads `us` microseconds. */
export const instant = (us: number): Instant => us as Instant
/** Returns the instant that is `delay` later than `start`. */
export const after = (start: Instant, delay: Duration): Instant => (start + delay) as Instant
/** Returns the time from `start` to `end`. It is negative if `end` is earlier. */
export const between = (start: Instant, end: Instant): Duration => (end - start) as Duration

/** The earlier of two deadlines, where `null` means never. */
export function earlier(a: Instant | null, b: Instant | null): Instant | null {
  if (a === null) return b
  if (b === null) return a
  return a < b ? a : b
}

/** Source of time: the host's monotonic clock or a simulated one. */
export interface Clock {
  now(): Instant
}

/** A clock that moves only when its owner advances it. */
export class ManualClock implements Clock {
  private at: Instant

  constructor(start = 0) {
    requireTime('ManualClock', start, 'instant')
    this.at = start as Instant
  }

  /** Returns the clock's time, in µs. */
  now(): Instant {
    return this.at
  }

  /** Moves the clock forward, and returns the new time. */
  advance(delay: Duration): Instant {
    // A world that runs without a limit ends at infinity.
    if (delay !== Number.POSITIVE_INFINITY) requireTime('advance', delay, 'duration')
    this.at = after(this.at, delay)
    return this.at
  }
}

/** Longest time for one of Node's timers, in ms: 24 days. Above 2^31 ms it would fire at once. */
export const TIMER_MS_MAX = 24 * 86_400_000

const EXAMPLES = {
  ms: 'a number of milliseconds, such as 20',
  seconds: 'a number of seconds, such as 60',
  duration: 'a duration such as milliseconds(20)',
  instant: 'a number of microseconds, such as 0',
  date: 'milliseconds since 1970, such as Date.now()',
}

/**
 * Checks a time that a program in JavaScript gives. No clock ever reaches a text or NaN, so a wait would not end.
 * @param name - the function that the caller has called, or the option that it has set
 */
export function requireTime(name: string, value: unknown, unit: keyof typeof EXAMPLES): void {
  if (typeof value === 'number' && (unit === 'ms' ? !Number.isNaN(value) : Number.isFinite(value))) return
  const given = typeof value === 'string' ? JSON.stringify(value) : String(value)
  throw new StackError('ERR_BAD_ARGUMENT', `${name}: ${given} is not a time`, {
    hint: `pass ${EXAMPLES[unit]}`,
  })
}
