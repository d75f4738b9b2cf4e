/** Shows a campaign's progress and estimated time left. */
import type { CommandHost, Output } from '../../../../tools/cli/output.ts'

/** Progress intervals in ms. A terminal redraws the line; other outputs get a new line each time. */
const TERMINAL_MS = 500
const NON_TERMINAL_MS = 30_000

export class SeedProgress {
  private readonly out: Output
  private readonly total: number
  private readonly intervalMs: number
  private readonly startedMs = performance.now()
  private shownMs = this.startedMs

  constructor(out: Output, { stderr }: CommandHost, total: number) {
    this.out = out
    this.total = total
    this.intervalMs = stderr.isTTY === true ? TERMINAL_MS : NON_TERMINAL_MS
  }

  show(runs: number, failed: number): void {
    const nowMs = performance.now()
    if (runs === 0 || nowMs - this.shownMs < this.intervalMs) return
    this.shownMs = nowMs
    const leftSeconds = Math.ceil((((nowMs - this.startedMs) / runs) * (this.total - runs)) / 1_000)
    const left = leftSeconds < 120 ? `${leftSeconds} s` : `${Math.ceil(leftSeconds / 60)} min`
    this.out.progress(`${runs} of ${this.total} runs, ${failed} failed, ${left} left`)
  }
}
