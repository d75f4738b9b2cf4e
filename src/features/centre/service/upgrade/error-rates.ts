/**
 * Compares error rates before and after an upgrade. Both are estimates from counts, so a rate is only higher if chance
 * does not explain it: one failed call of two proves nothing, and three of three do.
 * Errors are RPC calls that threw, were malformed, named an unknown procedure or were refused for overload; status 500
 * and refused connections of `files`; a balancer's 502, 504 and traffic without a backend; overload of `dns`, `echo`,
 * `discard` and `chargen`; DNS queries that could not be forwarded; exceptions in modules; and a service's `errors`.
 */
import { type CallCounts, sumOf } from './upgrade.ts'

/** Fewest calls from which a node's own rate is its baseline. */
export const BASELINE_CALLS_MIN = 20
/** A rate may grow by this factor, plus this share of all calls: the load of a service changes by itself. */
const TOLERATED_FACTOR = 1.2
const TOLERATED_SHARE = 0.005
/** Fewest errors that can prove a higher rate. */
export const ERRORS_MIN = 3
/** Probability of a false verdict. Thousands of nodes are tested every second, but a batch ends only once. */
const P_VALUE_INTERIM = 1e-6
const P_VALUE_FINAL = 1e-3

export interface RateSample extends CallCounts {
  readonly before: CallCounts
}

/** The highest rate that counts as unchanged. It is wider for a baseline of few calls. */
function toleratedRate({ calls, errors }: CallCounts): number {
  const upperBound =
    (errors + 2 * Math.sqrt(errors)) / Math.max(calls, 1) + 1 / Math.max(calls, BASELINE_CALLS_MIN)
  return Math.min(1, upperBound * TOLERATED_FACTOR + TOLERATED_SHARE)
}

/**
 * Judges the samples together.
 * @param isLast - no more calls will be waited for, so less evidence is enough
 * @returns `doubtful` if there are too many errors, but too few calls to be sure
 */
export function judgeRates(
  samples: readonly RateSample[],
  isLast = false,
): 'as-before' | 'doubtful' | 'higher' {
  const { calls, errors } = sumOf(samples)
  const tolerated = samples.reduce((sum, sample) => sum + sample.calls * toleratedRate(sample.before), 0)
  if (errors <= tolerated) return 'as-before'
  // Chernoff bound on the chance of this many errors at the tolerated rate. Unlike a normal curve, it suits few calls.
  const term = (seen: number, expected: number): number => (seen <= 0 ? 0 : seen * Math.log(seen / expected))
  const pValue = Math.exp(-term(errors, tolerated) - term(calls - errors, calls - tolerated))
  return errors >= ERRORS_MIN && pValue < (isLast ? P_VALUE_FINAL : P_VALUE_INTERIM) ? 'higher' : 'doubtful'
}
