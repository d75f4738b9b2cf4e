/** The verdicts of a sweep's runs, as its table and its summary show them. */
import { counted } from '../../stack/base/text/quantities.ts'
import type { Deviation, DeviationKind, Verdict } from '../../stack/base/verdict.ts'
import {
  deviationText,
  judgeVerdict,
  type VerdictRules,
  verdictError,
} from '../../stack/base/verdict-rules.ts'
import { type SweepRow, withoutFigures } from './rows.ts'

/** Most deviations in a cell of the table. */
const CELL_MAX = 4

/** The place of a run's single flows in their file, in bytes. */
export type FlowsExtent = readonly [offset: number, length: number]

/** A finished run, as the journal has it. Runs of 0.5.0 have only rows. */
export interface SweepRun {
  readonly rows: readonly SweepRow[]
  readonly links?: readonly SweepRow[]
  readonly totals?: readonly SweepRow[]
  readonly flowsAt?: FlowsExtent | undefined
  readonly verdict?: Verdict | undefined
  /** The hash of a simulation's packets. */
  readonly trace?: string | undefined
  /** The hash of the figures, if they were removed because the run has failed afterwards. */
  readonly figuresHash?: string | undefined
  /** The kinds that the run's lab asks for. */
  readonly expect?: readonly DeviationKind[] | undefined
}

export interface EvaluatedRun {
  readonly rows: readonly SweepRow[]
  readonly links: readonly SweepRow[]
  readonly totals: readonly SweepRow[]
  /** Undefined if the run has no single flows, or its verdict has failed it. */
  readonly flowsAt: FlowsExtent | undefined
  /** Empty for a run that has failed as a whole. */
  readonly warnings: readonly Deviation[]
  /** All deviations that the lab has not asked for, also those of a failed run. */
  readonly unexpected: readonly Deviation[]
}

function formatDeviations(deviations: readonly Deviation[]): string {
  const texts = deviations.slice(0, CELL_MAX).map(one => `${one.kind}: ${deviationText(one)}`)
  const more = deviations.length - texts.length
  return [...texts, ...(more > 0 ? [counted(more, 'more deviation')] : [])].join('; ') || 'ok'
}

/** The rules apply when the table is written, so that a finished sweep can be judged again with other ones. */
export function evaluateRun(
  { rows, links = [], totals = [], flowsAt, verdict, expect = [] }: SweepRun,
  rules: VerdictRules,
  column: string,
): EvaluatedRun {
  if (verdict === undefined) return { rows, links, totals, flowsAt, warnings: [], unexpected: [] }
  const { failures, warnings } = judgeVerdict(verdict, {
    ...rules,
    expect: [...expect, ...(rules.expect ?? [])],
  })
  const unexpected = [...failures, ...warnings]
  const cell = { [column]: formatDeviations(unexpected) }
  const failed = failures.length > 0 && verdictError(failures, verdict).message
  const evaluate = (row: SweepRow): SweepRow => ({
    ...(failed ? { failed, ...withoutFigures(row) } : row),
    ...cell,
  })
  const evaluated = rows.map(evaluate)
  return {
    rows: evaluated,
    links: links.map(evaluate),
    totals: totals.map(evaluate),
    flowsAt: failed ? undefined : flowsAt,
    warnings: evaluated.every(row => 'failed' in row) ? [] : warnings,
    unexpected,
  }
}
