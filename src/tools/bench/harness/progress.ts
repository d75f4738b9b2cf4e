/** Tracks a long measurement and reports the current step and the estimated time left. */

/** @param isFirstStep - true until a step is done */
export type OnProgress = (text: string, isFirstStep?: boolean) => void

export interface PlannedStep {
  /** Steps of one kind are expected to miss their estimates by the same factor. */
  readonly kind: string
  readonly ms: number
  /** Left out once the run's time is over. */
  readonly isOptional?: boolean
}

export class BenchProgress {
  private readonly steps: readonly PlannedStep[]
  private readonly onProgress: OnProgress
  private readonly now: () => number
  private readonly deadline: number
  /** Sums over the finished steps of each kind. */
  private readonly finished = new Map<string, { plannedMs: number; tookMs: number }>()
  private stepStartedAt: number
  private done = 0

  /** @param totalMs - the run's time */
  constructor(
    steps: readonly PlannedStep[],
    totalMs: number,
    onProgress: OnProgress = () => {},
    now: () => number = () => performance.now(),
  ) {
    this.steps = steps
    this.onProgress = onProgress
    this.now = now
    this.stepStartedAt = now()
    this.deadline = this.stepStartedAt + totalMs
  }

  /** Reports the next step and the estimated time left. */
  report(text: string): void {
    let endAt = this.stepStartedAt
    for (const { kind, ms, isOptional } of this.steps.slice(this.done)) {
      const { plannedMs = 1, tookMs = 1 } = this.finished.get(kind) ?? {}
      if (!isOptional || endAt <= this.deadline) endAt += (ms * tookMs) / plannedMs
    }
    const leftMs = Math.max(0, endAt - this.now())
    this.onProgress(
      `[${this.done}/${this.steps.length}] ${text} (about ${formatDuration(leftMs)} left)`,
      this.done === 0,
    )
  }

  /** Marks a step as done. */
  step(): void {
    const { kind, ms } = this.steps[this.done++]!
    const { plannedMs = 0, tookMs = 0 } = this.finished.get(kind) ?? {}
    this.finished.set(kind, { plannedMs: plannedMs + ms, tookMs: tookMs + this.now() - this.stepStartedAt })
    this.stepStartedAt = this.now()
  }

  /** Passes over the next step if it is optional and the time is over. */
  skips(): boolean {
    const isSkipped = this.steps[this.done]!.isOptional === true && this.now() > this.deadline
    if (isSkipped) this.done++
    return isSkipped
  }
}

/** Formats a duration as `8 s` or `2 min 5 s`. */
export function formatDuration(ms: number): string {
  const seconds = Math.round(ms / 1_000)
  const minutes = Math.floor(seconds / 60)
  return minutes === 0 ? `${seconds} s` : `${minutes} min ${seconds % 60} s`
}
