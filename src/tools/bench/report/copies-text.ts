/** Renders the report of `putnext bench copies` for a terminal. */
import type { CopiesResult } from '../copies/copies-result.ts'
import { moduleCost } from '../copies/module-cost.ts'
import { armsTable, beforeAndAfter, missingTexts, workFigures } from './copies-figures.ts'
import { openingOf, SLOWDOWNS_TITLE, slowdownsOf } from './copies-opening.ts'
import { runOf } from './run.ts'
import { ratioCell, runText, textTable } from './tables.ts'

const BAR_CHARACTERS = 40

export function copiesText(result: CopiesResult): string {
  const slowdowns = slowdownsOf(result)
  const most = Math.max(...slowdowns.map(({ ratio }) => ratio.medianOfRatios || 0))
  const rows = slowdowns.map(({ label, ratio }) => {
    const bar = '█'.repeat(Math.ceil((ratio.medianOfRatios / most) * BAR_CHARACTERS))
    return [label, ratioCell(ratio), bar.padEnd(BAR_CHARACTERS)]
  })
  const run = runOf(result)
  const scenarios = run.scenarios.filter(({ name }) => name === 'modules' || name === 'calls')
  // These ratios measure only sending. A user's arm may change receiving, so it gets a table with all workloads.
  const ratios = run.ratios.filter(({ arm }) => !result.arms.some(({ id, against }) => id === arm && against))
  const tables = [...workFigures(result).flatMap(figure => figure.tables), ...beforeAndAfter(result)]
  // The user's own results come last, where the terminal stops.
  const parts = [
    openingOf(result).join('\n'),
    SLOWDOWNS_TITLE + textTable({ head: ['', '', ''], rows }),
    runText({ ...run, scenarios, ratios }, [armsTable(result)]),
    missingTexts(result).join('\n'),
    ...tables.map(table => `${table.caption}\n${textTable(table)}`),
    moduleCost(result),
  ]
  return parts.filter(Boolean).join('\n\n')
}
