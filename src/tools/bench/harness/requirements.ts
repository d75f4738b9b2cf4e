/** Requirements of a measurement, and whether they were met. */
import {
  type ConfidenceInterval,
  type DemandOutcome,
  intervalOf,
  judge,
  type Limit,
  median,
  ROUNDS_MIN,
  summarizeSamples,
} from './statistics.ts'

export interface BenchRequirement {
  readonly name: string
  readonly limit: Limit
  readonly unit: string
  /** The median of the rounds. */
  readonly measured: number
  /** Minimum and maximum over the rounds. Null if there is only one measurement. */
  readonly range: readonly [number, number] | null
  /** The interval of the median, if that decides. */
  readonly interval?: ConfidenceInterval | null
  readonly verdict: DemandOutcome
}

/** A requirement on a quantity measured once per round. */
export function overRounds(
  name: string,
  limit: Limit,
  unit: string,
  samples: readonly number[],
  measured: number,
): BenchRequirement {
  const { min, max } = summarizeSamples(samples)
  const interval = intervalOf(samples)
  return { name, limit, unit, measured, range: [min, max], interval, verdict: judge(samples, limit) }
}

/** A requirement on a count, which the worst round decides. */
export function inEveryRound(name: string, limit: Limit, samples: readonly number[]): BenchRequirement {
  const { min, max } = summarizeSamples(samples)
  return { ...once(name, limit, '', 'atLeast' in limit ? min : max), range: [min, max] }
}

/** A requirement decided by a single measurement. */
export function once(name: string, limit: Limit, unit: string, measured: number): BenchRequirement {
  return { name, limit, unit, measured, range: null, verdict: judge([measured], limit, 1) }
}

/**
 * A requirement decided by the median. For quantities with outliers, such as heap growth during compilation.
 * @param samples - one per round
 */
export function byMedian(
  name: string,
  limit: Limit,
  unit: string,
  samples: readonly number[],
): BenchRequirement {
  const measured = median(samples)
  const range = [Math.min(...samples), Math.max(...samples)] as const
  const verdict = samples.length < ROUNDS_MIN ? 'unclear' : judge([measured], limit, 1)
  return { name, limit, unit, measured, range, verdict }
}
