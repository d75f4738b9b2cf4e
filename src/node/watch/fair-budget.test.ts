import { expect, it } from 'vitest'
import { FairBudget } from './fair-budget.ts'

it('node/watch: a flood gets fewer items than a flow that is merely busy, and a quiet flow all', () => {
  const admittedOf = (perTenth: number): number[] => {
    const budget = new FairBudget({ burst: 400, perSecond: 200 }, 2, 0)
    const admitted = [0, 0]
    for (let tenth = 1; tenth <= 200; tenth++) {
      for (const [flow, count] of [perTenth, 1].entries())
        for (let item = 0; item < count; item++) if (budget.admits(flow) && tenth > 100) admitted[flow]!++
      budget.refill(tenth * 100_000)
    }
    return admitted
  }
  const [[busy, quiet], [flood, quietInFlood]] = [admittedOf(100), admittedOf(300)]
  expect([quiet, quietInFlood]).toEqual([100, 100])
  expect(busy).toBeGreaterThan(850)
  expect(busy! / flood!).toBeCloseTo(5, 0)
})
