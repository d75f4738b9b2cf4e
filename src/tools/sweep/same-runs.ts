/** Finds the variables of a simulated sweep whose values all gave the same runs. */
import { createHash } from 'node:crypto'
import { type Combination, changesNothing, runAt, type SweepPlan } from './plan.ts'
import type { SweepRun } from './verdicts.ts'

/**
 * The figures count beside the trace, because a variable such as a warm-up changes only what is measured.
 * @param runs - in the order of the plan
 * @returns none unless every run has a trace
 */
export function variablesWithSameRuns(plan: SweepPlan, runs: Iterable<SweepRun>): string[] {
  const variables = Object.keys(plan.values)
  const withoutValues = Object.fromEntries(variables.map(name => [name, null]))
  const hashes = new Map<Combination, string>()
  let count = 0
  for (const { trace, rows, links = [], totals = [] } of runs) {
    if (trace === undefined) return []
    const [combination] = runAt(plan, count++)
    const figures = [...rows, ...links, ...totals].map(row => ({ ...row, ...withoutValues }))
    const text = JSON.stringify([hashes.get(combination), trace, figures])
    hashes.set(combination, createHash('sha256').update(text).digest('hex'))
  }
  if (count < plan.runs) return []
  return variables.filter(name => plan.values[name]!.length > 1 && changesNothing(name, hashes))
}
