/** Runs all of a sweep that its folder does not have yet. */
import type { VerdictError } from '../../stack/base/verdict-rules.ts'
import type { SweepFolder } from './folder.ts'
import type { SweepInputs } from './inputs.ts'
import { runAt, type SweepPlan } from './plan.ts'
import {
  type FlowReports,
  flowRows,
  linkRows,
  type SingleFlows,
  type SweepRow,
  singleFlows,
  totalRows,
  withRun,
} from './rows.ts'
import type { SavedInputs } from './saved-inputs.ts'
import type { LabRunner } from './sim-runner.ts'
import type { SweepRun } from './verdicts.ts'

export interface SweepWork {
  readonly plan: SweepPlan
  readonly inputs: SweepInputs
  readonly folder: SweepFolder
  readonly saved?: SavedInputs
  /** They work in parallel, and are closed at the end. */
  readonly runners: readonly LabRunner[]
  readonly signal: AbortSignal
  onFinished(): void
}

type MeasuredRun = SweepRun & { readonly flows?: readonly SingleFlows[] }

const measuredRun = (reports: FlowReports): MeasuredRun => ({
  rows: flowRows(reports),
  links: linkRows(reports),
  totals: totalRows(reports),
  flows: singleFlows(reports),
  verdict: reports.verdict,
  trace: reports.trace,
})

/** An error from a thread keeps its fields, but not its class. */
const failedRun = (error: unknown): MeasuredRun => ({
  rows: [{ failed: (error instanceof Error && error.message) || String(error) }],
  verdict: (error as Partial<VerdictError> | null)?.verdict,
})

/** A failed run is a result, and an interrupted one is not. @throws StackError if an input changes or a write fails */
export async function runSweep(work: SweepWork): Promise<void> {
  const { plan, inputs, folder } = work
  const broken = new AbortController()
  let next = 0
  const runWorker = async (runner: LabRunner): Promise<void> => {
    const signal = AbortSignal.any([work.signal, broken.signal])
    try {
      while (next < plan.runs && !signal.aborted) {
        const run = next++
        if (folder.has(run)) continue
        const [combination, seed] = runAt(plan, run)
        const lab = { ...inputs.labOf(combination), seed }
        const { rows, links, totals, flows, verdict, trace } = await runner
          .run(lab, signal)
          .then(measuredRun, failedRun)
        if (signal.aborted) return
        inputs.checkFiles()
        work.saved?.add(runner.takeInputs?.() ?? [])
        const named = (some: readonly SweepRow[] = []): SweepRow[] =>
          some.map(row => withRun(row, combination, seed))
        const tables = { rows: named(rows), links: named(links), totals: named(totals) }
        folder.add(run, { ...tables, verdict, trace, expect: lab.expect }, flows)
        work.onFinished()
      }
    } catch (error) {
      broken.abort(error)
    } finally {
      await runner.close?.()
    }
  }
  await Promise.all(work.runners.map(runWorker))
  broken.signal.throwIfAborted()
}
