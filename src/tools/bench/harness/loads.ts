/** Load generators that time calls over any transport, one at a time or several in flight. */
import { quantile } from './statistics.ts'

export interface LoadSeconds {
  readonly seconds: number
  readonly warmupSeconds: number
}

export interface TurnsResult {
  readonly p50Us: number
  readonly p99Us: number
}

export interface FlightResult {
  readonly perSecond: number
  /** Throughput of results in Gbit/s; 0 if the calls report no bytes. */
  readonly gbitPerSecond: number
}

/** Makes one call. Resolves with the size of its result in bytes, or with nothing. */
export type OneCall = () => Promise<unknown>

/** An open client. */
export interface Calls {
  readonly call: OneCall
  end(): void
}

const SAMPLES_MAX = 1_000_000
/** Calls between two clock reads. Reading the clock is a noticeable fraction of a call's cost. */
const CALLS_PER_LOOK = 16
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

/** Times calls made one at a time. @throws any error from a call */
export async function turns(call: OneCall, { seconds, warmupSeconds }: LoadSeconds): Promise<TurnsResult> {
  const samples = new Float64Array(SAMPLES_MAX)
  let count = 0
  const begin = performance.now() + warmupSeconds * 1_000
  const end = begin + seconds * 1_000
  // Record at least one call, even if it outlasts the whole period.
  for (let at = performance.now(); (at < end && count < SAMPLES_MAX) || count === 0; ) {
    await call()
    const now = performance.now()
    if (at >= begin) samples[count++] = (now - at) * 1_000
    at = now
  }
  const sorted = samples.subarray(0, count).sort()
  return { p50Us: quantile(sorted, 0.5), p99Us: quantile(sorted, 0.99) }
}

/** Runs `inFlight` callers, each calling again as soon as it gets a reply. @throws any error from a call */
export async function flight(
  call: OneCall,
  inFlight: number,
  { seconds, warmupSeconds }: LoadSeconds,
): Promise<FlightResult> {
  const first = performance.now()
  const begin = first + warmupSeconds * 1_000
  const end = begin + seconds * 1_000
  let [calls, bytes, startedAt, now] = [0, 0, first, 0]
  let isWarm = false
  const caller = async (): Promise<void> => {
    while (now < end) {
      const size = await call()
      calls++
      if (typeof size === 'number') bytes += size
      else if (calls % CALLS_PER_LOOK !== 0) continue
      now = performance.now()
      // If the first clock read after the warm-up is already past the end, keep the warm-up's calls in the count.
      if (!isWarm && now >= begin && now < end) {
        isWarm = true
        ;[calls, bytes, startedAt] = [0, 0, now]
      }
    }
  }
  await Promise.all(Array.from({ length: inFlight }, caller))
  const took = (performance.now() - startedAt) / 1_000
  return { perSecond: calls / took, gbitPerSecond: (bytes * 8e-9) / took }
}

/** Times a plain function call, in batches long enough for the clock. The JIT must not optimize the call away. */
export function localTurns({ seconds }: LoadSeconds): TurnsResult {
  const BATCH = 10_000
  const serve = [(value: number) => value + 1, (value: number) => value - 1]
  const samples: number[] = []
  let value = 0
  for (const end = performance.now() + seconds * 1_000; performance.now() < end || samples.length === 0; ) {
    const start = performance.now()
    for (let i = 0; i < BATCH; i++) value = serve[value & 1]!(value)
    samples.push(((performance.now() - start) * 1_000) / BATCH)
  }
  if (!Number.isInteger(value)) throw new Error('a local call lost its value')
  samples.sort((a, b) => a - b)
  return { p50Us: quantile(samples, 0.5), p99Us: quantile(samples, 0.99) }
}
