/** Renders the report of `putnext bench copies` for a terminal. */
import type { CopiesResult } from '../copies/copies-result.ts'
import { isUsers } from '../copies/copies-steps.ts'
import { answerOf } from './copies-answer.ts'
import { armsTable, missingTexts, workFigures } from './copies-figures.ts'
import { SLOWDOWNS_TITLE, type Slowdown } from './copies-opening.ts'
import { runOf } from './run.ts'
import { type ResultTable, ratioCell, runText, textTable } from './tables.ts'

const BAR_CHARACTERS = 40
const LEGEND = '░ the time without it   █ the time that it adds'

export function copiesText(result: CopiesResult, width = Infinity): string {
  const captioned = (table: ResultTable): string => `${table.caption}\n${textTable(table, width)}`
  const { sentences, slowdowns, tables, notes } = answerOf(result)
  const run = runOf(result)
  const scenarios = run.scenarios.filter(({ name }) => name === 'modules' || name === 'calls')
  // These ratios measure only sending. A user's arm may change receiving, so the answer has all its workloads.
  const ratios = run.ratios.filter(({ arm }) => !result.arms.some(({ id }) => id === arm && isUsers(id)))
  const isAllInAnswer = tables.length > 0 && result.arms.length === 2
  const parts = [
    sentences.join('\n'),
    chartText(slowdowns, width),
    ...tables.map(captioned),
    notes.join('\n'),
    runText({ ...run, scenarios, ratios }, width, [armsTable(result)]),
    missingTexts(result).join('\n'),
    ...(isAllInAnswer ? [] : workFigures(result).flatMap(figure => figure.tables.map(captioned))),
  ]
  return parts.filter(Boolean).join('\n\n')
}

function chartText(slowdowns: readonly Slowdown[], columns: number): string {
  if (slowdowns.length === 0) return ''
  const most = Math.max(1, ...slowdowns.map(({ ratio }) => ratio.medianOfRatios || 0))
  const width = (times: number): number => Math.ceil((times / most) * BAR_CHARACTERS)
  const rows = slowdowns.map(({ label, ratio }) => {
    const bar = '░'.repeat(width(Math.min(1, ratio.medianOfRatios))).padEnd(width(ratio.medianOfRatios), '█')
    return [label, ratioCell(ratio), bar.padEnd(BAR_CHARACTERS)]
  })
  const isRange = slowdowns.some(({ ratio }) => ratio.interval == null)
  const brackets = `( ) ${isRange ? 'the range of the rounds' : 'the 95 % confidence interval'}`
  return `${SLOWDOWNS_TITLE}${textTable({ head: ['', '', ''], rows }, columns)}\n${LEGEND}   ${brackets}`
}
