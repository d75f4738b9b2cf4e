import { describe, expect, it } from 'vitest'
import { computeChange, ROUNDS_DECISIVE, ROUNDS_DEFAULT, type RunFigure } from './changes.ts'

const FIGURES: readonly RunFigure[] = ['cpuMs', 'elapsedMs', 'peakBytes']
const runOf = (size: number): Record<RunFigure, number> => ({
  cpuMs: size,
  elapsedMs: size,
  peakBytes: size * 1e6,
})

/** The exact chance of a claim, if each round shows the second program as larger with the chance `larger`. */
function chanceOfClaim(figure: RunFigure, rounds: number, larger: number): number {
  let ways = 1
  let sum = 0
  for (let up = 0; up <= rounds; ways *= (rounds - up) / ++up) {
    const after = Array.from({ length: rounds }, (_, round) => runOf(round < up ? 1_200 : 800))
    const { verdict } = computeChange(figure, Array(rounds).fill(runOf(1_000)), after)
    if (verdict !== 'unclear') sum += ways * larger ** up * (1 - larger) ** (rounds - up)
  }
  return sum
}

describe('changeOf', () => {
  it('claims a change of any figure in at most 5 % of the comparisons of equals, with any number of rounds', () => {
    for (let rounds = 1; rounds <= 60; rounds++)
      expect(FIGURES.reduce((sum, figure) => sum + chanceOfClaim(figure, rounds, 0.5), 0)).toBeLessThan(0.05)
    expect(chanceOfClaim('cpuMs', ROUNDS_DEFAULT, 0.5)).toBeCloseTo(1 / 50, 2)
  })

  it('finds a fifth more CPU time, although runs vary by 8 %', () => {
    // With that noise, ln 1.2 is 1.6 standard deviations of a round's ratio.
    expect(chanceOfClaim('cpuMs', ROUNDS_DEFAULT, 0.945)).toBeGreaterThan(0.98)
  })

  it('needs the rounds that the reference gives', () => {
    const first = (figure: RunFigure): number | undefined =>
      [5, 6, 7, 8, 9].find(rounds => chanceOfClaim(figure, rounds, 1) === 1)
    expect(FIGURES.map(first)).toEqual([ROUNDS_DECISIVE, 9, 9])
  })

  it('names the direction, and does not claim one step of the clock', () => {
    const verdict = (before: number, after: number): string =>
      computeChange('cpuMs', Array(16).fill(runOf(before)), Array(16).fill(runOf(after))).verdict
    expect([verdict(40, 50), verdict(40, 60), verdict(60, 40)]).toEqual(['unclear', 'more', 'less'])
  })
})
