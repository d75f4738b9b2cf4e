/** Renders the report of `copies --compare`, for a terminal and as a page. */
import { counted, decimalBytesText } from '../../../stack/base/text/quantities.ts'
import { formatPlace } from '../../copies/profile-text.ts'
import { gapsInTotal } from '../../copies/unseen.ts'
import { compare } from '../harness/statistics.ts'
import { amountIn } from '../programs/changed-places.ts'
import type { RunFigure } from '../programs/changes.ts'
import { type ProgramComparison, SIDES } from '../programs/comparison.ts'
import { dotPlot } from './dot-plot.ts'
import { commandsBlock, list, pageMarkup, paragraph, tableMarkup } from './page.ts'
import { changeText, intervalText, secondsText, signed, summarizePrograms } from './programs-summary.ts'
import { type Cell, type ResultTable, textTable, verdictText } from './tables.ts'

const PLACES_SHOWN = 10
const memoryText = (bytes: number): string => (bytes > 0 ? decimalBytesText(bytes) : 'unknown')
const ROWS: readonly (readonly [RunFigure, string, (value: number) => string])[] = [
  ['cpuMs', 'CPU time', secondsText],
  ['elapsedMs', 'elapsed time', secondsText],
  ['peakBytes', 'peak memory', memoryText],
]
const METHOD = [
  'Each command ran once under the copy profiler, and once to warm up. Neither run was timed.',
  'Each round ran both commands without the profiler. They took turns to go first.',
  "A change is the median of the rounds' ratios. Its interval comes from the sign test.",
  'The three intervals hold together with a confidence of at least 95 %.',
]

const numberCell = (value: string): Cell => ({ value, range: '' })

function buildTables(comparison: ProgramComparison, cwd: string): ResultTable[] {
  const { before, after, changes, places, rounds } = comparison
  const amount = amountIn(before.profile, after.profile)
  const isPerByte = before.profile.payload !== null && after.profile.payload !== null
  const amountText = (value: number): string => (isPerByte ? value.toFixed(2) : decimalBytesText(value))
  const cells = (old: number, now: number): Cell[] =>
    [
      amountText(old),
      amountText(now),
      signed(`${now < old ? '-' : ''}${amountText(Math.abs(now - old))}`),
    ].map(numberCell)
  const [old = 0, now = 0] = SIDES.map(side => comparison[side].profile).map(({ copiedBytes, perByte }) =>
    amount({ bytes: copiedBytes, perByte }),
  )
  const isLow = SIDES.map(side => gapsInTotal(comparison[side].profile).length > 0)
  const totals = cells(old, now)
  for (const [at, value] of [old, now].entries())
    if (isLow[at]) totals[at] = numberCell(`at least ${amountText(value)}`)
  if (isLow.includes(true)) totals[2] = numberCell(verdictText('unclear'))
  const unit = isPerByte ? 'copies per byte' : 'copied'
  const figures: ResultTable = {
    caption: `Medians of ${counted(rounds, 'round')}, with the confidence interval of each change`,
    head: ['', 'before', 'after', 'change'],
    rows: [
      [unit, ...totals],
      ...ROWS.map(([figure, name, text]) => {
        const { ratio, interval, verdict, ...medians } = changes[figure]
        const unclear = interval === null && medians.before > 0 ? 'too few rounds' : verdictText(verdict)
        const value = verdict === 'unclear' ? unclear : `${changeText(ratio)} %`
        const range = interval === null ? '' : intervalText(interval)
        return [name, ...SIDES.map(side => numberCell(text(medians[side]))), { value, range }]
      }),
    ],
  }
  const hidden = places.length - PLACES_SHOWN
  const changed: ResultTable = {
    caption: `Places that changed (${unit})`,
    head: ['', 'before', 'after', 'change'],
    rows: places
      .slice(0, PLACES_SHOWN)
      .map(pair => [
        formatPlace((pair.after ?? pair.before)!, cwd),
        ...cells(amount(pair.before), amount(pair.after)),
      ]),
    notes: hidden > 0 ? [`--json lists ${counted(hidden, 'smaller change')}.`] : [],
  }
  return places.length === 0 ? [figures] : [figures, changed]
}

/** @param cwd - paths below this folder are shortened */
export function programsText(comparison: ProgramComparison, cwd: string, width = Infinity): string {
  const { sentence, advice, notes } = summarizePrograms(comparison, cwd)
  return [
    advice === null ? sentence : `${sentence}\n${advice}`,
    ...buildTables(comparison, cwd).map(table => `${table.caption}\n${textTable(table, width)}`),
    notes.join('\n'),
  ].join('\n\n')
}

/** One self-contained HTML file. */
export function programsPage(comparison: ProgramComparison, cwd: string): string {
  const { before, after, machine, rounds } = comparison
  const { sentence, advice, notes } = summarizePrograms(comparison, cwd)
  const day = machine.startedAt.slice(0, 10)
  const secondsOf = (side: (typeof SIDES)[number]): number[] =>
    comparison[side].runs.map(run => run.cpuMs / 1_000)
  const cpu = dotPlot({
    id: 'cpu',
    title: 'The CPU time of each run',
    axis: 'CPU time of a run, in seconds',
    better: 'less',
    rows: SIDES.map(side => ({ label: `${side}: ${comparison[side].command}`, rounds: secondsOf(side) })),
  })
  const ratios = dotPlot({
    id: 'ratios',
    title: 'The ratios of each round',
    axis: 'after, divided by before',
    baseline: 'before',
    better: 'less',
    rows: ROWS.map(([figure, label]) => ({
      label,
      rounds: compare(
        after.runs.map(run => run[figure]),
        before.runs.map(run => run[figure]),
      ).samples,
      ...(comparison.changes[figure].verdict === 'unclear' && { verdict: verdictText('unclear') }),
    })),
  })
  return pageMarkup({
    title: 'Two programs compared',
    subtitle: `${counted(rounds, 'round')} on ${machine.processor}, ${day}.`,
    intro: [
      paragraph(sentence),
      advice === null ? '' : paragraph(advice),
      `<figure>${cpu}</figure>`,
      ...buildTables(comparison, cwd).map(tableMarkup),
      `<div class="notice fine">${list(notes)}</div>`,
    ].join('\n'),
    sections: [
      { id: 'rounds', title: 'Each round', body: `<figure>${ratios}</figure>` },
      {
        id: 'method',
        title: 'How it was measured',
        body: commandsBlock([before.command, after.command]) + list(METHOD),
      },
    ],
    document: comparison,
    fileName: `putnext-comparison-${day}.json`,
  })
}
