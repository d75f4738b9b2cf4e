/**
 * Distinguishes a leak from a process's warm-up growth: a leak goes on, and far beyond the old version's memory. A
 * node that reports no memory size, as in an in-process lab, is not checked.
 */
import type { NodeBaseline, PackageUser } from './upgrade.ts'

const MIB = 1024 * 1024
/** A period is half of the watch, and at least this long, in ms. */
const PERIOD_MS_MIN = 2_000
/** Growth in one period that counts, as a share of the old version's memory. */
const RISE_SHARE = 0.02
/** A leak grows for this many periods in a row, to this multiple of the old version's memory plus these bytes. */
const LEAK = { periods: 6, factor: 1.5, bytes: 64 * MIB }

export class MemoryTrend {
  /** False until the memory was seen not to grow, after the watch. */
  hasSettled = false
  private firstMs: number | null = null
  private period: { readonly atMs: number; readonly bytes: number } | null = null
  private rises = 0

  /** Takes the node's last report. @returns the reason to go back, or null */
  observe(
    { name, health, reportedAtMs: atMs }: PackageUser,
    baseline: NodeBaseline,
    watchMs: number,
  ): string | null {
    const [bytes, before] = [health.memoryBytes, baseline.memoryBytes]
    this.hasSettled ||= bytes === undefined || before === undefined
    if (bytes === undefined || before === undefined) return null
    this.firstMs ??= atMs
    this.period ??= { atMs, bytes }
    const hasRisen = bytes - this.period.bytes > before * RISE_SHARE
    if (atMs - this.period.atMs >= Math.max(watchMs / 2, PERIOD_MS_MIN)) {
      this.rises = hasRisen ? this.rises + 1 : 0
      this.period = { atMs, bytes }
    }
    const isGrowing = bytes > before && (hasRisen || this.rises > 0)
    this.hasSettled ||= !isGrowing && atMs - this.firstMs >= watchMs
    if (this.rises < LEAK.periods || bytes < before * LEAK.factor + LEAK.bytes) return null
    return `the memory of ${name} keeps growing: ${Math.round(bytes / MIB)} MiB; before, ${Math.round(before / MIB)} MiB`
  }
}
