/** Writes the table, the plots and their page from the runs in a sweep's folder. */

import { createWriteStream } from 'node:fs'
import { rename } from 'node:fs/promises'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { counted } from '../../stack/base/text/counted.ts'
import { csvLine } from '../../stack/base/text/csv.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import { deviationTexts, type VerdictRules } from '../../stack/base/verdict-rules.ts'
import { CLEAN_VERDICT, uniteVerdicts } from '../../stack/base/verdict-sum.ts'
import { replaceFile } from '../../stack/host/file/replace-file.ts'
import { writeError } from '../../stack/host/file/write-error.ts'
import { escapeText } from '../plot/svg.ts'
import type { SweepFolder, SweepRecord } from './folder.ts'
import { combinationText, type SweepPlan } from './plan.ts'
import { plotSvg } from './plot-svg.ts'
import { SweepPlots } from './plots.ts'
import type { SweepRow } from './rows.ts'
import { judgeRun, type SweepRun } from './verdicts.ts'

/** Most failures that are named outside the table. */
const FAILURES_SHOWN = 5

export interface SweepSummary {
  readonly runs: number
  readonly finished: number
  /** Number of runs that failed as a whole or in a flow. */
  readonly failed: number
  readonly failures: readonly string[]
  /** Names of the SVG files. */
  readonly plots: readonly string[]
  readonly warnings: readonly string[]
  /** Number of runs that have results, and warnings in their verdict. */
  readonly deviating: number
  /** The sum of the verdicts of all runs. */
  readonly verdict: Verdict
}

async function writeTable(
  folder: SweepFolder,
  columns: readonly string[],
  rowsOf: (run: SweepRun) => readonly SweepRow[],
): Promise<void> {
  function* lines(): Generator<string> {
    yield csvLine(columns)
    for (const run of folder.runs())
      for (const row of rowsOf(run)) yield csvLine(columns.map(name => row[name]))
  }
  const [path, draft] = [join(folder.path, 'results.csv'), join(folder.path, '.results.tmp')]
  try {
    await pipeline(lines, createWriteStream(draft))
    await rename(draft, path)
  } catch (error) {
    throw writeError(path, error)
  }
}

function pageOf(record: SweepRecord, notes: readonly string[], svgs: ReadonlyMap<string, string>): string {
  const title = escapeText(`Sweep of ${Object.keys(record.files)[0]}`)
  const settings = record.values.map(([name, values]) => `--set ${name}=${values.join()} `).join('')
  const origin = [
    `${settings}--seeds ${record.seeds} --mode ${record.mode}`,
    `Putnext ${record.putnext}, Node ${record.node}, ${record.kernel}`,
  ]
  const figures = [...svgs].map(([name, svg]) => {
    const link = `<a download="${name}" href="data:image/svg+xml,${encodeURIComponent(svg)}">Save as SVG</a>`
    return `<figure>${svg}<figcaption>${link}</figcaption></figure>`
  })
  return [
    `<!doctype html>\n<html lang="en"><meta charset="utf-8"><title>${title}</title>`,
    '<style>body{font-family:sans-serif;margin:2rem}svg{max-width:100%;height:auto}figure{display:inline-block;margin:1rem;vertical-align:top}</style>',
    `<h1>${title}</h1>`,
    ...[...origin, ...notes].map(line => `<p>${escapeText(line)}</p>`),
    ...figures,
    '</html>\n',
  ].join('\n')
}

function notesOnBeside(file: string, rows: readonly SweepRow[], ofVerdict: string): string[] {
  const notes: string[] = []
  const lost = rows.filter(row => 'failed' in row).length
  if (lost > 0) notes.push(`Left out of ${file}: ${counted(lost, 'failed row')}.`)
  const marked = rows.filter(row => !('failed' in row) && (row[ofVerdict] ?? 'ok') !== 'ok').length
  if (marked > 0) notes.push(`${file} has ${counted(marked, 'row')} that deviated from the lab's settings.`)
  return notes
}

/** The first plots of the page. */
const isMain = (name: string): boolean => /-(bitsPerSecond|p50Ms|p99Ms)$/.test(name)

/** @param besides - the rows of other files to draw, by their names */
export async function writeResults(
  folder: SweepFolder,
  plan: SweepPlan,
  record: SweepRecord,
  besides: ReadonlyMap<string, readonly SweepRow[]>,
  rules: VerdictRules,
): Promise<SweepSummary> {
  // A variable keeps its name, as it does beside a field of a flow.
  const ofVerdict = Object.hasOwn(plan.values, 'verdict') ? 'flow.verdict' : 'verdict'
  const naming = [...Object.keys(plan.values), 'seed']
  const columns = new Set([...naming, 'kind', 'flow'])
  const plots = new SweepPlots(plan)
  const failures: string[] = []
  const capped = new Set<unknown>()
  let [failed, deviating] = [0, 0]
  let [verdict, warned] = [CLEAN_VERDICT, CLEAN_VERDICT]
  for (const one of folder.runs()) {
    const { rows, warnings: deviations } = judgeRun(one, rules, ofVerdict)
    verdict = uniteVerdicts([verdict, one.verdict ?? {}])
    warned = uniteVerdicts([warned, { deviations }])
    if (deviations.length > 0) deviating++
    for (const row of rows) {
      for (const column of Object.keys(row))
        if (column !== 'failed' && column !== ofVerdict) columns.add(column)
      if (row['isCapped'] === 'true') capped.add(row['flow'])
      plots.add(row, deviations.length > 0)
    }
    const bad = rows.find(row => 'failed' in row)
    if (bad === undefined || ++failed > FAILURES_SHOWN) continue
    const run = combinationText(Object.fromEntries(naming.map(name => [name, String(bad[name])])))
    failures.push([run, bad['flow'], bad['failed']].filter(Boolean).join(': '))
  }
  await writeTable(folder, [...columns, ofVerdict, 'failed'], run => judgeRun(run, rules, ofVerdict).rows)

  const { runs, seeds } = plan
  const caption = [
    seeds.length > 1
      ? `Means of ${seeds.length} runs in mode ${record.mode}, with 95 % confidence intervals.`
      : `One run for each point in mode ${record.mode}, so no confidence intervals.`,
  ]
  if (failed > 0) caption.push(`${failed} of ${counted(runs, 'run')} failed; results.csv has the reasons.`)
  const warnings = [...capped].map(
    flow => `The limit of a simulated sender set the throughput of ${flow}: give a link or the event a rate.`,
  )
  const kinds = [...new Set(warned.deviations.map(({ kind }) => kind))].join(', ')
  if (deviating > 0)
    warnings.push(
      `${deviating} of ${counted(runs, 'run')} deviated from the lab's settings (${kinds}); see the column verdict of results.csv.`,
    )
  caption.push(...warnings)
  // A capped flow has its warning above.
  const details = deviationTexts(
    warned.deviations.filter(({ kind, unit }) => kind !== 'cap' || unit !== 'flow'),
  )
  warnings.push(...details)
  if (folder.finished < runs) caption.push(`Incomplete: ${folder.finished} of ${runs} runs have finished.`)
  for (const [file, rows] of besides) {
    if (!plots.addBeside(file, rows) && plots.plots.size > 0)
      warnings.push(`${file} is not plotted: none of its columns is a figure of results.csv`)
    caption.push(...notesOnBeside(file, rows, ofVerdict))
  }
  const ordered = [...plots.plots].sort(([a], [b]) => Number(isMain(b)) - Number(isMain(a)))
  const svgs = new Map(ordered.map(([name, plot]) => [`${name}.svg`, plotSvg(plots, plot, caption)]))
  for (const [name, svg] of svgs) replaceFile(join(folder.path, name), svg)
  replaceFile(
    join(folder.path, 'index.html'),
    pageOf(record, [...caption.slice(1), ...failures, ...details], svgs),
  )
  return {
    runs,
    finished: folder.finished,
    failed,
    failures,
    plots: [...svgs.keys()],
    warnings,
    deviating,
    verdict,
  }
}
