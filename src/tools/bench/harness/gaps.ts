/** The results that a run lacks, each with its reason. */
import { type BenchFigure, figureName } from './figures.ts'

export interface BenchGap {
  readonly scenario: string
  readonly arm: string
  /** Unset if the gap concerns all figures of the arm. */
  readonly figure?: string
  /** The word that a table shows in place of the value. */
  readonly kind: 'failed' | 'starved' | 'not installed'
  readonly reason: string
}

export const gapOf = (
  gaps: readonly BenchGap[],
  scenario: string,
  arm: string,
  figure: string,
): BenchGap | undefined =>
  gaps.find(one => one.scenario === scenario && one.arm === arm && (one.figure ?? figure) === figure)

export const formatGap = ({ scenario, arm, figure, reason }: BenchGap): string =>
  `${scenario}, ${arm}${figure === undefined ? '' : `, ${figureName(figure)}`}: ${reason}`

export const starvedGaps = (figures: readonly BenchFigure[]): BenchGap[] =>
  figures.flatMap(({ rounds, ...place }) => {
    const { length } = rounds.filter(Number.isNaN)
    const reason = `starved in ${length} of ${rounds.length} rounds: too little got through to be measured`
    return length === 0 ? [] : [{ ...place, kind: 'starved', reason }]
  })

/** The gaps of the baselines that a scenario compares with, but that this machine cannot run. */
export function absentGaps(
  scenario: string,
  demands: readonly { readonly against?: string }[],
  arms: readonly { readonly name: string }[],
): BenchGap[] {
  return [...new Set(demands.flatMap(({ against }) => against ?? []))]
    .filter(arm => !arms.some(({ name }) => name === arm))
    .map(arm => ({ scenario, arm, kind: 'not installed', reason: 'not installed' }))
}
