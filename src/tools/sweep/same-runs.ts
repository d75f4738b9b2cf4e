/** Finds the variables of a simulated sweep whose values all gave the same runs. */
import { createHash } from 'node:crypto'
import { type Combination, changesNothing, runAt, type SweepPlan } from './plan.ts'
import type { SweepRun } from './verdicts.ts'

/** The same for runs that differ only in the values of their variables. */
export function figuresHashOf(
  plan: SweepPlan,
  { figuresHash, rows, links = [], totals = [] }: SweepRun,
): string {
  if (figuresHash !== undefined) return figuresHash
  const withoutValues = Object.fromEntries(Object.keys(plan.values).map(name => [name, null]))
  const figures = [...rows, ...links, ...totals].map(row => ({ ...row, ...withoutValues }))
  return createHash('sha256').update(JSON.stringify(figures)).digest('hex')
}

/**
 * The figures count beside the trace, because a variable such as a warm-up changes only what is measured.
 * @param runs - in the order of the plan
 * @returns none unless every run has a trace
 */
export function variablesWithSameRuns(plan: SweepPlan, runs: Iterable<SweepRun>): string[] {
  const variables = Object.keys(plan.values)
  const hashes = new Map<Combination, string>()
  let count = 0
  for (const run of runs) {
    if (run.trace === undefined) return []
    const [combination] = runAt(plan, count++)
    const text = JSON.stringify([hashes.get(combination), run.trace, figuresHashOf(plan, run)])
    hashes.set(combination, createHash('sha256').update(text).digest('hex'))
  }
  if (count < plan.runs) return []
  return variables.filter(name => plan.values[name]!.length > 1 && changesNothing(name, hashes))
}
