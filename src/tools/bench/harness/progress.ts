/** Tracks a long measurement and reports the current step and the estimated time left. */

export type OnProgress = (text: string) => void

export class BenchProgress {
  private readonly steps: number
  private readonly onProgress: OnProgress
  private readonly now: () => number
  private readonly startedAt: number
  private plannedMs: number
  private done = 0

  /**
   * @param steps - number of steps, all of about equal length
   * @param plannedMs - estimated total time, replaced by measured time after the first step
   */
  constructor(
    steps: number,
    plannedMs: number,
    onProgress: OnProgress = () => {},
    now: () => number = () => performance.now(),
  ) {
    this.steps = steps
    this.plannedMs = plannedMs
    this.onProgress = onProgress
    this.now = now
    this.startedAt = now()
  }

  /** Reports the next step and the estimated time left. */
  say(text: string): void {
    const spentMs = this.now() - this.startedAt
    const leftMs = Math.max(0, this.plannedMs - spentMs)
    this.onProgress(`[${this.done}/${this.steps}] ${text} (about ${timeText(leftMs)} left)`)
  }

  /** Marks a step as done. */
  step(): void {
    this.done++
    this.plannedMs = ((this.now() - this.startedAt) / this.done) * this.steps
  }
}

/** Formats a duration as `8 s` or `2 min 5 s`. */
export function timeText(ms: number): string {
  const seconds = Math.round(ms / 1_000)
  const minutes = Math.floor(seconds / 60)
  return minutes === 0 ? `${seconds} s` : `${minutes} min ${seconds % 60} s`
}
