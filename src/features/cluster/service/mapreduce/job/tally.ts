/** The reports of a job's master to users: progress, skew and failures. */
import { type AttemptReport, type JobProgress, PROBLEMS } from '../mapreduce-types.ts'
import type { JobPlan, Task } from './plan.ts'
import type { Split } from './splits.ts'

const TEXT_SHOWN = 1_000

export class Tally {
  private readonly splits: readonly Split[]
  private readonly total: number
  /** Bytes for each output, by map task. */
  private readonly parts = new Map<number, readonly number[]>()
  private readonly reduces: number
  /** Record counts of the keys that were the most frequent in a map task. */
  private readonly hot = new Map<string, number>()
  private readonly problems: string[] = []

  constructor(splits: readonly Split[], reduces: number) {
    this.splits = splits
    this.reduces = reduces
    this.total = splits.reduce((sum, { start, end }) => sum + end - start, 0)
  }

  done({ isMap, index }: Task, { parts, hottest }: AttemptReport): void {
    if (!isMap || this.parts.has(index)) return
    this.parts.set(index, parts)
    if (hottest.records > 0) this.hot.set(hottest.key, (this.hot.get(hottest.key) ?? 0) + hottest.records)
  }

  problem(text: string): void {
    if (this.problems.at(-1) === text) return
    this.problems.push(text.slice(0, TEXT_SHOWN))
    if (this.problems.length > PROBLEMS) this.problems.shift()
  }

  progress({ maps, running, backups, reruns }: JobPlan): JobProgress {
    const sums = Array.from({ length: this.reduces }, () => 0)
    for (const parts of this.parts.values()) for (const [part, size] of parts.entries()) sums[part]! += size
    const largestBytes = Math.max(0, ...sums)
    let bytes = 0
    for (const { index, made, running: attempts } of maps) {
      const { start, end } = this.splits[index]!
      const read = [...attempts].map(({ progress }) => progress)
      bytes += made === null ? Math.min(end - start, Math.max(0, ...read)) : end - start
    }
    const [key, records] = [...this.hot].reduce((max, one) => (one[1] > max[1] ? one : max), ['', 0])
    return {
      bytes,
      total: this.total,
      running: running.length,
      backups,
      again: reruns,
      largest: Math.max(0, sums.indexOf(largestBytes)),
      largestBytes,
      shuffledBytes: sums.reduce((sum, size) => sum + size, 0),
      hottest: { key, records },
      problems: this.problems,
    }
  }
}
