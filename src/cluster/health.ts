/** Members that are slow but not dead: noticed by how long their heartbeats take. */
import type { Cluster, Present } from './cluster.ts'

/** Slow is who takes so many times as long as the member in the middle... */
const SLOW_TIMES = 4
/** ...and at least this part of the time between two heartbeats. */
const SLOW_SHARE = 0.1
/** A change of less than this part of a heartbeat is noise. */
const NOISE_SHARE = 0.01
/** Of the mean, in which later heartbeats count more. */
const SMOOTHING = 8
/** Heartbeats until a change for the worse is told, and for the better: who is good now and then is not good. */
const WORSE_AFTER = 8
const BETTER_AFTER = 64

/** How long a member's heartbeats take, and what it told of that. */
export interface Latency {
  readonly meanUs: number
  readonly toldUs: number
  /** Heartbeats in a row that were far from what was told: above 0 for worse, below for better. */
  readonly apart: number
}

export const UNKNOWN: Latency = { meanUs: 0, toldUs: 0, apart: 0 }

/** One more heartbeat was answered. `toldUs` changes seldom, since others hear of each change: only to twice or half of what it was. */
export function measured({ meanUs, toldUs, apart }: Latency, us: number, heartbeatMs: number): Latency {
  const mean = meanUs === 0 ? us : meanUs + (us - meanUs) / SMOOTHING
  const noiseUs = heartbeatMs * 1_000 * NOISE_SHARE
  const times = Math.max(mean, noiseUs) / Math.max(toldUs, noiseUs)
  const next = toldUs === 0 || times >= 2 ? Math.max(apart, 0) + 1 : times <= 0.5 ? Math.min(apart, 0) - 1 : 0
  const isTold = next >= WORSE_AFTER || next <= -BETTER_AFTER
  return isTold
    ? { meanUs: mean, toldUs: Math.max(1, Math.round(mean)), apart: 0 }
    : { meanUs: mean, toldUs, apart: next }
}

/** Incarnations that are much slower than the others. If all are slow, the store is, or the way there. */
export function slowOnes({ present }: Cluster): ReadonlySet<bigint> {
  const known = [...present.values()].filter(({ latencyUs }) => latencyUs > 0)
  const sorted = known.map(({ latencyUs }) => latencyUs).sort((a, b) => a - b)
  const middle = sorted[(sorted.length - 1) >> 1] ?? 0
  const isSlow = ({ latencyUs, heartbeatMs }: Present): boolean =>
    latencyUs >= Math.max(middle * SLOW_TIMES, heartbeatMs * 1_000 * SLOW_SHARE)
  return new Set(known.filter(isSlow).map(({ incarnation }) => incarnation))
}
