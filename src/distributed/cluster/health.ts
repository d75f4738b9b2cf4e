/** Detects slow but live members by their heartbeat latency. */
import type { Cluster, RegisteredMember } from './cluster.ts'

/** A member is slow only if its latency is this many times that of the median member. */
const SLOW_FACTOR = 4
/** A slow member's latency must also be at least this fraction of the heartbeat interval. */
const SLOW_FRACTION = 0.1
/** Latency changes below this fraction of the heartbeat interval are noise. */
const NOISE_FRACTION = 0.01
/** Smoothing factor of the moving average, in which later heartbeats count more. */
const SMOOTHING = 8
/** Heartbeats before a worse latency is reported, and before a better one: a few fast heartbeats are not a recovery. */
const WORSE_AFTER = 8
const BETTER_AFTER = 64

/** A member's heartbeat latency, as measured and as last reported. */
export interface Latency {
  readonly meanUs: number
  readonly lastUs: number
  readonly reportedUs: number
  /** Number of consecutive heartbeats far from the reported latency: positive if slower, negative if faster. */
  readonly outlierStreak: number
}

export const UNKNOWN: Latency = { meanUs: 0, lastUs: 0, reportedUs: 0, outlierStreak: 0 }

/**
 * Records an answered heartbeat. Each change of `reportedUs` is sent to the other members, so it changes only when the
 * latency has doubled or halved.
 */
export function updateLatency(
  { meanUs, lastUs, reportedUs, outlierStreak: outliers }: Latency,
  us: number,
  heartbeatMs: number,
): Latency {
  const mean = meanUs === 0 ? us : meanUs + (us - meanUs) / SMOOTHING
  const noiseUs = heartbeatMs * 1_000 * NOISE_FRACTION
  const times = Math.max(mean, noiseUs) / Math.max(reportedUs, noiseUs)
  const next =
    reportedUs === 0 || times >= 2 ? Math.max(outliers, 0) + 1 : times <= 0.5 ? Math.min(outliers, 0) - 1 : 0
  if (next < WORSE_AFTER && next > -BETTER_AFTER)
    return { meanUs: mean, lastUs: us, reportedUs, outlierStreak: next }
  // The mean still lags behind a sudden rise, and a figure that is less than half too low would never be corrected.
  const currentUs = Math.max(mean, Math.min(us, lastUs))
  return { meanUs: currentUs, lastUs: us, reportedUs: Math.max(1, Math.round(currentUs)), outlierStreak: 0 }
}

/** Incarnations that are much slower than the others. If all are slow, the store or the network is at fault. */
export function slowMembers({ registered: present }: Cluster): ReadonlySet<bigint> {
  const known = [...present.values()].filter(({ latencyUs }) => latencyUs > 0)
  const sorted = known.map(({ latencyUs }) => latencyUs).sort((a, b) => a - b)
  const middle = sorted[(sorted.length - 1) >> 1] ?? 0
  const isSlow = ({ latencyUs, heartbeatMs }: RegisteredMember): boolean =>
    latencyUs >= Math.max(middle * SLOW_FACTOR, heartbeatMs * 1_000 * SLOW_FRACTION)
  return new Set(known.filter(isSlow).map(({ incarnation }) => incarnation))
}
