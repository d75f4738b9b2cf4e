/** Renders the report of `putnext bench copies` as an HTML page. */

import { counted } from '../../../stack/base/text/quantities.ts'
import { formatBytes } from '../../plot/axis.ts'
import type { CopiesResult } from '../copies/copies-result.ts'
import { armName } from '../copies/copies-steps.ts'
import { formatDuration } from '../harness/progress.ts'
import { copiesFigures, missingTexts } from './copies-figures.ts'
import { type CopiesSummary, summarizeCopies } from './copies-summary.ts'
import { digits } from './numbers.ts'
import { commandsBlock, list, pageMarkup, paragraph, type Section, tableMarkup } from './page.ts'
import { runOf, withArmNames } from './run.ts'
import { slowdownPlot } from './slowdowns.ts'
import { type ResultTable, requirementsTable } from './tables.ts'

/** One self-contained HTML file. */
export function copiesPage(result: CopiesResult): string {
  const { machine, mode, quick, rounds, seconds, method, requirements, warnings } = result
  const where =
    mode === 'tun' ? 'over a TUN device, the kernel as the other end' : 'two stacks in one process, no device'
  const summary = summarizeCopies(result)
  const day = machine.startedAt.slice(0, 10)
  const reasons = requirements.flatMap(({ name, why: reason }) =>
    reason === null ? [] : [`${name}: ${reason}`],
  )
  const figures = copiesFigures(result).map(({ id, title, plots, tables }) => ({
    id: `figure-${id}`,
    title,
    body: [...plots.map(plot => `<figure>${plot}</figure>`), ...tables.map(tableMarkup)].join('\n'),
  }))
  return pageMarkup({
    title: summary.title,
    subtitle: `${quick ? 'A quick run' : 'A run'} of ${counted(rounds, 'round')}, ${seconds} s for each measurement; ${where}. ${machine.processor}, ${day}.`,
    intro: summaryMarkup(summary, warnings),
    sections: [
      armsSection(result),
      ...figures,
      {
        id: 'limits',
        title: `Limits${requirements.some(({ verdict }) => verdict === 'missed') ? ': MISSED' : ''}`,
        body: tableMarkup({
          ...requirementsTable(runOf(result).requirements),
          notes: reasons.map(withArmNames),
        }),
      },
      { id: 'method', title: 'How it was measured', body: list(method) },
      machineSection(result),
    ],
    document: result,
    fileName: `putnext-copies-${day}.json`,
  })
}

function summaryMarkup(
  { sentences, charts, tables, notes }: CopiesSummary,
  warnings: readonly string[],
): string {
  // A picture of one cost would compare nothing.
  const pictures = charts
    .filter(({ rows }) => rows.length > 1)
    .map(
      (chart, i) => `<figure>${slowdownPlot(chart, i === 0 ? 'slowdowns' : `slowdowns-${i + 1}`)}</figure>`,
    )
  const cautions = `<div class="notice fine">${list([...notes, ...warnings])}</div>`
  return [...sentences.map(paragraph), ...pictures, ...tables.map(tableMarkup), cautions].join('\n')
}

function armsSection(result: CopiesResult): Section {
  const table: ResultTable = {
    caption: 'The variants, and the bytes that were sent through each and verified before timing began',
    head: ['variant', 'description', 'test transfer'],
    rows: result.arms.map(({ id, what, check }) => [
      armName(id),
      withArmNames(what),
      check === null ? 'none: it does not use Putnext' : `${formatBytes(check.bytes)} arrived intact`,
    ]),
  }
  const body = [
    paragraph(
      'All variants move the same bytes through the same modules. A description names the variant that it starts from. Every round runs them one after another.',
    ),
    tableMarkup(table),
    list(missingTexts(result)),
  ]
  return { id: 'arms', title: 'The variants', body: body.join('\n') }
}

function machineSection({ machine, commit, commands, elapsedSeconds }: CopiesResult): Section {
  const table: ResultTable = {
    caption: 'The machine',
    head: ['', ''],
    rows: [
      ['processor', `${machine.processor}, ${machine.processors} of them, ${machine.architecture}`],
      ['memory', `${digits(machine.memoryBytes / 1e9)} GB`],
      ['kernel', `Linux ${machine.kernel}`],
      ['Node.js', machine.node],
      ['Putnext', `${machine.putnext}${commit === null ? '' : `, commit ${commit.slice(0, 12)}`}`],
      ['load when it began', `${digits(machine.load)}${machine.busy ? ': others were working' : ''}`],
      ['began', machine.startedAt],
      ['took', formatDuration(elapsedSeconds * 1_000)],
    ],
  }
  const body = [tableMarkup(table), paragraph('To take it again:'), commandsBlock(commands)]
  return { id: 'machine', title: 'The machine and the commands', body: body.join('\n') }
}
