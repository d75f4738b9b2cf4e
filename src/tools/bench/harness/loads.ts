/** Load generators that time calls over any transport, one at a time or several in flight. */
import { quantile } from './statistics.ts'

/** Duration of a load in one round. The warm-up runs first and is not counted. */
export interface LoadSeconds {
  readonly seconds: number
  readonly warmupSeconds: number
  /** The load only tries a benchmark out, so it gets no long warm-up, and any result will do. */
  readonly isTrial?: boolean | undefined
}

export interface LatencyResult {
  readonly p50Us: number
  readonly p99Us: number
}

export interface ThroughputResult {
  readonly perSecond: number
  /** Throughput of results in Gbit/s; 0 if the calls report no bytes. */
  readonly gbitPerSecond: number
}

export const toGbitPerSecond = (bytes: number, seconds: number): number => (bytes * 8e-9) / seconds

/** Makes one call. Resolves with the size of its result in bytes, or with nothing. */
export type OneCall = () => Promise<unknown>

/** An open client. */
export interface Calls {
  readonly call: OneCall
  end(): void
}

/** Longest load of a trial, in seconds. Such a load is a trial unless it says otherwise. */
export const TRIAL_SECONDS = 0.2
const SAMPLES_MIN = 6
const SAMPLES_MAX = 1_000_000
/** Calls between two clock reads. Reading the clock is a noticeable fraction of a call's cost. */
const CALLS_PER_CHECK = 16
/** Calls after which V8 has optimized their path, and the longest time for them, in ms. */
const WARM_CALLS = 20_000
const WARM_MS_MAX = 10_000

/**
 * Warms up by count. On a disturbed machine a warm-up by time makes so few calls that the code stays unoptimized, and
 * then each call takes ten times as long.
 */
export async function warmUp(call: OneCall): Promise<void> {
  const end = performance.now() + WARM_MS_MAX
  for (let left = WARM_CALLS; left > 0 && performance.now() < end; left--) await call()
}

/** Makes the rates and times of a load NaN if it had only a handful of samples, or ran for under half of its time. */
export function unlessStarved<T extends Readonly<Record<string, number>>>(
  result: T,
  planned: LoadSeconds,
): T {
  const { isTrial = planned.seconds <= TRIAL_SECONDS } = planned
  const { count, received, calls, connections, seconds = planned.seconds } = result
  const samples = count ?? received ?? calls ?? connections ?? SAMPLES_MIN
  if (isTrial || (samples >= SAMPLES_MIN && seconds >= planned.seconds / 2)) return result
  const speeds = Object.keys(result).filter(name => /[pP]erSecond$|Us$/.test(name))
  return { ...result, ...Object.fromEntries(speeds.map(name => [name, Number.NaN])) }
}

export type RoundTripTimes = Readonly<Record<'count' | 'p50Us' | 'p99Us' | 'p999Us', number>>

/** Collects the times of round trips, after a warm-up that begins at once. */
export class RoundTrips {
  private readonly samples = new Float64Array(SAMPLES_MAX)
  private readonly times: LoadSeconds
  private readonly begin: number
  private sentAt = performance.now()
  private count = 0

  constructor(times: LoadSeconds) {
    this.times = times
    this.begin = this.sentAt + times.warmupSeconds * 1_000
  }

  /** Ends one round trip and begins the next. @returns false once the time is over and at least one is recorded */
  next(): boolean {
    const now = performance.now()
    if (this.sentAt >= this.begin) this.samples[this.count++] = (now - this.sentAt) * 1_000
    this.sentAt = now
    return this.count === 0 || (now < this.begin + this.times.seconds * 1_000 && this.count < SAMPLES_MAX)
  }

  result(): RoundTripTimes {
    const sorted = this.samples.subarray(0, this.count).sort()
    const at = (part: number): number => quantile(sorted, part)
    return unlessStarved(
      { count: this.count, p50Us: at(0.5), p99Us: at(0.99), p999Us: at(0.999) },
      this.times,
    )
  }
}

/** Times calls made one at a time. @throws any error from a call */
export async function measureLatency(call: OneCall, times: LoadSeconds): Promise<LatencyResult> {
  const trips = new RoundTrips(times)
  do await call()
  while (trips.next())
  return trips.result()
}

/** Runs `inFlight` callers, each calling again as soon as it gets a reply. @throws any error from a call */
export async function measureThroughput(
  call: OneCall,
  inFlight: number,
  times: LoadSeconds,
): Promise<ThroughputResult> {
  const first = performance.now()
  const begin = first + times.warmupSeconds * 1_000
  const end = begin + times.seconds * 1_000
  let [calls, bytes, startedAt, now] = [0, 0, first, 0]
  let isWarm = false
  const caller = async (): Promise<void> => {
    while (now < end) {
      const size = await call()
      calls++
      if (typeof size === 'number') bytes += size
      else if (calls % CALLS_PER_CHECK !== 0) continue
      now = performance.now()
      // If the first clock read after the warm-up is already past the end, keep the warm-up's calls in the count.
      if (!isWarm && now >= begin && now < end) {
        isWarm = true
        ;[calls, bytes, startedAt] = [0, 0, now]
      }
    }
  }
  await Promise.all(Array.from({ length: inFlight }, caller))
  const elapsed = (performance.now() - startedAt) / 1_000
  return unlessStarved(
    { calls, seconds: elapsed, perSecond: calls / elapsed, gbitPerSecond: (bytes * 8e-9) / elapsed },
    times,
  )
}

/** Times a plain function call, in batches long enough for the clock. The JIT must not optimize the call away. */
export function measureLocalCall({ seconds }: LoadSeconds): LatencyResult {
  const BATCH = 10_000
  const serve = [(value: number) => value + 1, (value: number) => value - 1]
  const samples: number[] = []
  let value = 0
  for (const end = performance.now() + seconds * 1_000; performance.now() < end || samples.length === 0;) {
    const start = performance.now()
    for (let i = 0; i < BATCH; i++) value = serve[value & 1]!(value)
    samples.push(((performance.now() - start) * 1_000) / BATCH)
  }
  if (!Number.isInteger(value)) throw new Error('a local call lost its value')
  samples.sort((a, b) => a - b)
  return { p50Us: quantile(samples, 0.5), p99Us: quantile(samples, 0.99) }
}
