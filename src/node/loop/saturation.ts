/** Decides whether a thread is saturated, and whether that keeps a link below its rate. */
import type { PacedLink } from '../../stack/streams/health/pace.ts'

/** Share of the time in which a saturated thread works or waits for a CPU. */
const SATURATED_SHARE = 0.85
/** Time for which a shortage must last before it is reported, in µs. Slow start and compiling take less. */
export const SHORTFALL_US_MIN = 900_000
/** Share of its rate from which a link counts as full. */
const FULL_SHARE = 0.9
/** Traffic that can saturate a thread: packets or bytes in a second. */
const [HEAVY_PACKETS, HEAVY_BYTES] = [2_000, 2e6]

/** A thread's times in one period, in µs. */
export interface ThreadTimes {
  readonly ranUs: number
  /** Runnable, but without a CPU. */
  readonly waitedUs: number
  /** The part of `ranUs` in which it only polled. */
  readonly polledUs: number
}

export const between = (a: ThreadTimes, b: ThreadTimes): ThreadTimes => ({
  ranUs: b.ranUs - a.ranUs,
  waitedUs: b.waitedUs - a.waitedUs,
  polledUs: b.polledUs - a.polledUs,
})

/** A link's traffic in one period, where a `PacedLink` has its totals. */
export type LinkLoad = PacedLink

export const isHeavy = (packets: number, bytes: number, us: number): boolean =>
  packets * 1e6 >= HEAVY_PACKETS * us || bytes * 1e6 >= HEAVY_BYTES * us

/** A thread that polls waits for a CPU too, so only the working share of its wait counts. */
export const isSaturated = ({ ranUs, waitedUs, polledUs }: ThreadTimes, us: number): boolean =>
  ranUs > 0 && (1 - polledUs / ranUs) * (ranUs + waitedUs) >= SATURATED_SHARE * us

/** Whether the link itself limits the traffic. */
export const isFull = (link: LinkLoad, us: number): boolean =>
  link.rate > 0 && link.bytes * 8e6 >= FULL_SHARE * link.rate * us

/** The link that comes nearest to its rate among those with heavy traffic; it would be the bottleneck. */
export function bottleneckLink(links: readonly LinkLoad[], us: number): LinkLoad | undefined {
  const heavy = links.filter(({ rate, packets, bytes }) => rate > 0 && isHeavy(packets, bytes, us))
  return heavy.sort((a, b) => b.bytes / b.rate - a.bytes / a.rate)[0]
}
