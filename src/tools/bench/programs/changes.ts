/** Decides from the rounds whether CPU time, elapsed time and memory have changed. */
import { type ConfidenceInterval, compare, intervalOf, median } from '../harness/statistics.ts'
import { TICK_MS } from './process-watch.ts'
import type { TimedRun } from './timed-run.ts'

/** Even, so that each program goes first equally often. A change of CPU time then shows if 13 rounds agree. */
export const ROUNDS_DEFAULT = 16
/** With fewer rounds, even the agreement of all is more likely by chance than the risk of `cpuMs` allows. */
export const ROUNDS_DECISIVE = 6

/**
 * `risk` is the chance of claiming a change that does not exist. The three add up to 5 %, and the answer's figure gets
 * most of that. A difference below `resolution` may come from the way of measuring.
 */
const FIGURES = {
  cpuMs: { risk: 0.04, resolution: 2 * TICK_MS },
  elapsedMs: { risk: 0.005, resolution: 5 },
  peakBytes: { risk: 0.005, resolution: 2_000_000 },
} as const

export type RunFigure = keyof typeof FIGURES
type Runs = readonly Pick<TimedRun, RunFigure>[]

export interface FigureChange {
  /** Medians of the rounds. */
  readonly before: number
  readonly after: number
  /** The median of each round's after / before. */
  readonly ratio: number
  /** Null with too few rounds. */
  readonly interval: ConfidenceInterval | null
  /** A difference below 20 ms of CPU time, 5 ms of elapsed time or 2 MB is always `unclear`. */
  readonly verdict: 'less' | 'more' | 'unclear'
}

export function computeChange(figure: RunFigure, beforeRuns: Runs, afterRuns: Runs): FigureChange {
  const { risk, resolution } = FIGURES[figure]
  const [olds, update] = [beforeRuns.map(run => run[figure]), afterRuns.map(run => run[figure])]
  const { medianOfRatios: ratio, samples } = compare(update, olds)
  const interval = intervalOf(samples, risk)
  const [low, high] = interval ?? [1, 1]
  const isResolved = Math.abs(median(update.map((value, round) => value - olds[round]!))) >= resolution
  const verdict = !isResolved ? 'unclear' : high < 1 ? 'less' : low > 1 ? 'more' : 'unclear'
  return { before: median(olds), after: median(update), ratio, interval, verdict }
}
