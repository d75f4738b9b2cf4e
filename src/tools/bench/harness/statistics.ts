/** Statistics over the rounds of a measurement, and whether they meet its requirements. */
import { assert } from '../../../stack/base/errors.ts'

/** Minimum number of rounds for a conclusive comparison. */
export const ROUNDS_MIN = 5

export const tooFewRounds = (rounds: number): string =>
  `${rounds} ${rounds === 1 ? 'round decides' : 'rounds decide'} nothing`

/** Samples of one quantity, a value for each round. */
export interface Summary {
  readonly median: number
  readonly min: number
  readonly max: number
  /** (max - min) / median; 0 if all are equal. */
  readonly spread: number
  readonly samples: readonly number[]
}

/** Sorts a copy, without the missing samples. Those are NaN, or null in a saved run. */
const sortedPresent = (samples: readonly number[]): number[] =>
  samples.filter(Number.isFinite).sort((a, b) => a - b)

/** @param samples - at least one; not modified */
export function median(samples: readonly number[]): number {
  assert(samples.length > 0, 'median of nothing')
  const sorted = sortedPresent(samples)
  const middle = sorted.length >> 1
  return sorted.length % 2 === 1 ? sorted[middle]! : (sorted[middle - 1]! + sorted[middle]!) / 2
}

/** @param samples - at least one */
export function summarizeSamples(samples: readonly number[]): Summary {
  const middle = median(samples)
  const sorted = sortedPresent(samples)
  const min = sorted[0] ?? Number.NaN
  const max = sorted.at(-1) ?? Number.NaN
  return { median: middle, min, max, spread: max === min ? 0 : (max - min) / Math.abs(middle), samples }
}

/**
 * Returns the sample below which the fraction `part` of the samples lie, without interpolation.
 * @param sorted - ascending, at least one
 * @param part - 0 to 1
 */
export function quantile(sorted: ArrayLike<number>, part: number): number {
  assert(sorted.length > 0, 'quantile of nothing')
  return sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * part))]!
}

export type ConfidenceInterval = readonly [low: number, high: number]

/**
 * Returns the sign test's 95 % confidence interval of the median, which assumes no distribution. Five samples give
 * their range, with 94 %; fewer give null.
 * @param risk - the greatest chance that the interval misses the median, in place of 5 %; null if the samples are too few for it
 */
export function intervalOf(samples: readonly number[], risk?: number): ConfidenceInterval | null {
  const sorted = sortedPresent(samples)
  const { length } = sorted
  if (length < ROUNDS_MIN || 2 ** (1 - length) > (risk ?? 1)) return null
  let logProbability = -length * Math.LN2
  let tail = Math.exp(logProbability)
  for (let outside = 0; ; outside++) {
    logProbability += Math.log((length - outside) / (outside + 1))
    tail += Math.exp(logProbability)
    if (tail > (risk ?? 0.05) / 2) return [sorted[outside]!, sorted[length - 1 - outside]!]
  }
}

/** One candidate's values divided by another's from the same rounds. */
export interface Ratio {
  readonly ratioOfMedians: number
  /** The value that decides, because both candidates ran under the same conditions only within a round. */
  readonly medianOfRatios: number
  readonly min: number
  readonly max: number
  /** The interval of `medianOfRatios`. Saved runs of earlier releases have none. */
  readonly interval?: ConfidenceInterval | null
  /** The ratio in each round. */
  readonly samples: readonly number[]
}

/** @param numerators - numerators, one for each value of `denominators` and in the same order */
export function compare(numerators: readonly number[], denominators: readonly number[]): Ratio {
  assert(numerators.length === denominators.length && numerators.length > 0, 'ratios need the same rounds')
  const samples = numerators.map((value, round) => (value ?? Number.NaN) / denominators[round]!)
  const { min, max } = summarizeSamples(samples)
  return {
    ratioOfMedians: median(numerators) / median(denominators),
    medianOfRatios: median(samples),
    min,
    max,
    interval: intervalOf(samples),
    samples,
  }
}

/** Like `compare`, but ignores trailing rounds that only one candidate has. @param numerators - non-empty, as is `denominators` */
export function compareCommon(numerators: readonly number[], denominators: readonly number[]): Ratio {
  const rounds = Math.min(numerators.length, denominators.length)
  return compare(numerators.slice(0, rounds), denominators.slice(0, rounds))
}

/** Whether the rounds meet a limit. `unclear`: too few rounds, or they contradict each other. */
export type DemandOutcome = 'held' | 'missed' | 'unclear'

/** A lower or upper bound. */
export type Limit = { readonly atLeast: number } | { readonly atMost: number }

/**
 * Judges the median: a limit inside its confidence interval gives `unclear`.
 * @param samples - by round
 */
export function judge(samples: readonly number[], limit: Limit, roundsMin = ROUNDS_MIN): DemandOutcome {
  const present = sortedPresent(samples)
  if (present.length < roundsMin) return 'unclear'
  const ends: readonly number[] = intervalOf(present) ?? present
  const holds = (value: number): boolean =>
    'atLeast' in limit ? value >= limit.atLeast : value <= limit.atMost
  return ends.every(holds) ? 'held' : ends.some(holds) ? 'unclear' : 'missed'
}

/** A straight line through points. */
export interface Line {
  readonly slope: number
  readonly intercept: number
}

/** Fits a line by least squares. @param ys - one for each of `xs`, which needs at least two distinct values */
export function fitLine(xs: readonly number[], ys: readonly number[]): Line {
  assert(xs.length === ys.length && xs.length > 1, 'a line needs two points')
  const mean = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0) / values.length
  const meanX = mean(xs)
  const meanY = mean(ys)
  let covariance = 0
  let variance = 0
  for (const [i, x] of xs.entries()) {
    covariance += (x - meanX) * (ys[i]! - meanY)
    variance += (x - meanX) ** 2
  }
  assert(variance > 0, 'a line needs two different x')
  const slope = covariance / variance
  return { slope, intercept: meanY - slope * meanX }
}

/** Rotates the candidates by round, so that each goes first equally often. */
export function rotated<T>(candidates: readonly T[], round: number): T[] {
  const at = round % candidates.length
  return [...candidates.slice(at), ...candidates.slice(0, at)]
}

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
