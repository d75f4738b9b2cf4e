/** The comparisons and limits of a scenario, and their verdicts on the rounds so far. */
import { type BenchFigure, roundsOf } from './figures.ts'
import {
  type BenchRequirement,
  compareCommon,
  inEveryRound,
  type Limit,
  median,
  overRounds,
  type Ratio,
  ROUNDS_MIN,
} from './statistics.ts'

/** A comparison or a limit of an arm's figure. Times and rates are compared with another arm in the same round. */
export interface Demand {
  readonly figure: string
  readonly arm: string
  /** The arm to compare with. If unset, the limit is absolute. */
  readonly against?: string
  /** That arm's figure, if it has another name. */
  readonly theirFigure?: string
  /** If unset, the ratio is only reported. docs/contributing.md has the rule for choosing a limit. */
  readonly limit?: Limit
  /** The figure is a count that must hold in every round. So is any figure with a limit of at most 0. */
  readonly isCount?: boolean
}

/** @returns a requirement if the demand has a limit, and a ratio if it compares two arms */
export function evaluateDemand(
  scenario: string,
  { figure, arm, against, theirFigure, limit, isCount }: Demand,
  figures: readonly BenchFigure[],
): { requirement?: BenchRequirement; ratio?: Ratio } {
  const rounds = (of: string, figureName = figure): readonly number[] =>
    roundsOf(figures, scenario, of, figureName) ?? [Number.NaN]
  const name = `${scenario}: ${arm}, ${figure}`
  const own = rounds(arm)
  const ratio = against === undefined ? undefined : compareCommon(own, rounds(against, theirFigure))
  if (limit === undefined) return { ...(ratio && { ratio }) }
  const requirement = ratio
    ? overRounds(`${name}, against ${against}`, limit, 'times', ratio.samples, ratio.medianOfRatios)
    : (isCount ?? ('atMost' in limit && limit.atMost === 0))
      ? inEveryRound(name, limit, own)
      : overRounds(name, limit, '', own, median(own))
  // Starved rounds yield no value, so an arm that gets nothing through would otherwise never miss a limit.
  const starves = own.length >= ROUNDS_MIN && own.filter(Number.isNaN).length > own.length / 2
  return {
    requirement: starves ? { ...requirement, verdict: 'missed' } : requirement,
    ...(ratio && { ratio }),
  }
}

/** Names the arms that need more rounds. A figure that is missing in all rounds would stay so. */
export function undecidedArms(
  scenario: string,
  demands: readonly Demand[],
  figures: readonly BenchFigure[],
): string[] {
  return demands.flatMap(demand => {
    const { verdict, measured } = evaluateDemand(scenario, demand, figures).requirement ?? {}
    return verdict === 'unclear' && !Number.isNaN(measured) ? [demand.arm, demand.against ?? demand.arm] : []
  })
}
