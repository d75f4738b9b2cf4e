/** Renders the report of `putnext bench copies` for a terminal. */
import type { CopiesResult } from '../copies/copies-result.ts'
import { isUserArm } from '../copies/copies-steps.ts'
import { armsTable, missingTexts, workFigures } from './copies-figures.ts'
import { summarizeCopies } from './copies-summary.ts'
import { runOf } from './run.ts'
import { slowdownText } from './slowdowns.ts'
import { formatRun, type ResultTable, textTable } from './tables.ts'

export function copiesText(result: CopiesResult, width = Infinity): string {
  const captioned = (table: ResultTable): string => `${table.caption}\n${textTable(table, width)}`
  const { sentences, charts, tables, notes } = summarizeCopies(result)
  const run = runOf(result)
  const scenarios = run.scenarios.filter(({ name }) => name === 'modules' || name === 'calls')
  // These ratios measure only sending. A user's arm may change receiving, so the answer has all its workloads.
  const ratios = run.ratios.filter(({ arm }) => !result.arms.some(({ id }) => id === arm && isUserArm(id)))
  const isAllInSummary = tables.length > 0 && result.arms.length === 2
  const parts = [
    sentences.join('\n'),
    ...charts.map(chart => slowdownText(chart, width)),
    ...tables.map(captioned),
    notes.join('\n'),
    formatRun({ ...run, scenarios, ratios }, width, [armsTable(result)]),
    missingTexts(result).join('\n'),
    ...(isAllInSummary ? [] : workFigures(result).flatMap(figure => figure.tables.map(captioned))),
  ]
  return parts.filter(Boolean).join('\n\n')
}
