/** Runs all of a sweep that its folder does not have yet. */
import type { VerdictError } from '../../stack/base/verdict-rules.ts'
import type { SweepFolder } from './folder.ts'
import type { SweepInputs } from './inputs.ts'
import { runAt, type SweepPlan } from './plan.ts'
import { flowRows, withRun } from './rows.ts'
import type { LabRunner } from './sim-runner.ts'
import type { SweepRun } from './verdicts.ts'

export interface SweepWork {
  readonly plan: SweepPlan
  readonly inputs: SweepInputs
  readonly folder: SweepFolder
  /** They work in parallel, and are closed at the end. */
  readonly runners: readonly LabRunner[]
  readonly signal: AbortSignal
  onFinished(): void
}

/** An error from a thread keeps its fields, but not its class. */
const failedRun = (error: unknown): SweepRun => ({
  rows: [{ failed: (error instanceof Error && error.message) || String(error) }],
  verdict: (error as Partial<VerdictError> | null)?.verdict,
})

/** A failed run is a result, and an interrupted one is not. @throws StackError if an input changes or a write fails */
export async function runSweep(work: SweepWork): Promise<void> {
  const { plan, inputs, folder } = work
  const broken = new AbortController()
  let next = 0
  const keepBusy = async (runner: LabRunner): Promise<void> => {
    const signal = AbortSignal.any([work.signal, broken.signal])
    try {
      while (next < plan.runs && !signal.aborted) {
        const run = next++
        if (folder.has(run)) continue
        const [combination, seed] = runAt(plan, run)
        const lab = { ...inputs.labOf(combination), seed }
        const { rows: flows, verdict } = await runner
          .run(lab, signal)
          .then(reports => ({ rows: flowRows(reports), verdict: reports.verdict }), failedRun)
        if (signal.aborted) return
        inputs.checkFiles()
        const rows = flows.map(row => withRun(row, combination, seed))
        folder.add(run, { rows, verdict, expect: lab.expect })
        work.onFinished()
      }
    } catch (error) {
      broken.abort(error)
    } finally {
      await runner.close?.()
    }
  }
  await Promise.all(work.runners.map(keepBusy))
  broken.signal.throwIfAborted()
}
