/** The facts that a sweep reports beside its figures: failures, deviations, unfinished flows, and equal runs. */
import { counted } from '../../stack/base/text/quantities.ts'
import type { DeviationKind, Verdict } from '../../stack/base/verdict.ts'
import { deviationTexts } from '../../stack/base/verdict-rules.ts'
import { CLEAN_VERDICT, uniteVerdicts } from '../../stack/base/verdict-sum.ts'
import { formatCombination, type SweepPlan } from './plan.ts'
import { fieldOf, type SweepRow } from './rows.ts'
import type { EvaluatedRun } from './verdicts.ts'

/** Most failures that are named outside the table. */
const FAILURES_SHOWN = 5
const COMBINATIONS_SHOWN = 3
/** Significant digits in which the figures of equal runs agree. The others depend on the order of additions. */
const DIGITS = 9

const figuresText = (rows: readonly SweepRow[]): string =>
  JSON.stringify(rows, (key, cell) => {
    if (typeof cell !== 'number') return cell
    return key === 'seed' ? undefined : cell.toPrecision(DIGITS)
  })

/** As ` with n=1; n=2`. Empty for the only combination of a sweep without variables. */
function withText(combinations: Iterable<string>): string {
  const all = [...combinations].filter(Boolean)
  const more = all.length - COMBINATIONS_SHOWN
  const named = all.slice(0, COMBINATIONS_SHOWN).join('; ')
  return named && ` with ${named}${more > 0 ? ` and ${counted(more, 'more combination')}` : ''}`
}

export class SweepFindings {
  failed = 0
  deviating = 0
  unfinished = 0
  verdict: Verdict = CLEAN_VERDICT
  readonly failures: string[] = []
  /** The combinations for which all seeds gave the same figures. */
  readonly identical: string[] = []
  private readonly plan: SweepPlan
  private readonly withUnfinished = new Set<string>()
  private flows = 0
  private readonly warnedKinds = new Set<DeviationKind>()
  private unexpected = CLEAN_VERDICT
  /** The latest figures, and the number of runs in a row that had them. They include the values of the variables. */
  private streak = { figures: '', runs: 0 }

  constructor(plan: SweepPlan) {
    this.plan = plan
  }

  /** The runs must come in the order of the plan. */
  add({ rows, warnings, unexpected }: EvaluatedRun, verdict: Verdict | undefined): void {
    const formatVariables = (names: readonly string[]): string =>
      formatCombination(Object.fromEntries(names.map(name => [name, String(rows[0]![name])])))
    const variables = Object.keys(this.plan.values)
    // As parts of one measurement, the runs give the longest stall of all.
    const stalls = (verdict?.stalls ?? []).map(one => ({
      ...one,
      sinceMs: this.verdict.stalls?.[0]?.sinceMs ?? one.sinceMs,
    }))
    this.verdict = uniteVerdicts([this.verdict, { ...verdict, stalls }])
    this.unexpected = uniteVerdicts([this.unexpected, { deviations: unexpected }])
    for (const { kind } of warnings) this.warnedKinds.add(kind)
    if (warnings.length > 0) this.deviating++
    for (const row of rows) {
      if (row['kind'] !== 'flows' || 'failed' in row) continue
      const unfinished = Number(fieldOf(row, 'unfinished'))
      this.flows += Number(fieldOf(row, 'flows'))
      this.unfinished += unfinished
      if (unfinished > 0) this.withUnfinished.add(formatVariables(variables))
    }
    const bad = rows.find(row => 'failed' in row)
    if (bad !== undefined && ++this.failed <= FAILURES_SHOWN)
      this.failures.push(
        [formatVariables([...variables, 'seed']), bad['flow'], bad['failed']].filter(Boolean).join(': '),
      )
    if (rows.every(row => 'failed' in row)) return
    const figures = figuresText(rows)
    const runs = figures === this.streak.figures ? this.streak.runs + 1 : 1
    this.streak = { figures, runs }
    if (runs > 1 && runs === this.plan.seeds.length) this.identical.push(formatVariables(variables))
  }

  /** The warnings that every plot repeats. */
  get warnings(): string[] {
    const warnings: string[] = []
    const kinds = [...this.warnedKinds].join(', ')
    if (this.deviating > 0)
      warnings.push(
        `${this.deviating} of ${counted(this.plan.runs, 'run')} deviated from the lab's settings (${kinds}); see the column verdict of results.csv.`,
      )
    if (this.unfinished > 0)
      warnings.push(
        `${this.unfinished} of ${counted(this.flows, 'flow')} did not finish${withText(this.withUnfinished)}; flows.csv has the reasons.`,
      )
    if (this.identical.length > 0)
      warnings.push(
        `All ${this.plan.seeds.length} seeds gave the same figures${withText(this.identical)}, so they count as one run. ` +
          'Add jitter or loss to a link, or random arrivals to the flows.',
      )
    return warnings
  }

  /** The deviations in full, with their remedies. */
  get details(): string[] {
    return deviationTexts(this.unexpected.deviations)
  }
}
