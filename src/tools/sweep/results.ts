/** Writes the tables, the plots and their page from the runs in a sweep's folder. */

import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { type IgnoredSetting, ignoredSetting } from '../../stack/base/ignored-setting.ts'
import { counted } from '../../stack/base/text/quantities.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import type { VerdictRules } from '../../stack/base/verdict-rules.ts'
import { replaceFile } from '../../stack/host/file/write-file.ts'
import { CDF_NAME, CompletionCurves, cdfSvg } from './cdf.ts'
import { SECTIONS } from './figures.ts'
import { SweepFindings } from './findings.ts'
import type { SweepFolder, SweepRecord } from './folder.ts'
import { type PagePlot, renderPage } from './page.ts'
import type { SweepPlan } from './plan.ts'
import { plotSvg } from './plot-svg.ts'
import { SweepPlots } from './plots.ts'
import { columnOf, type SingleFlows, type SweepRow } from './rows.ts'
import { figuresHashOf, variablesWithSameRuns } from './same-runs.ts'
import { SeriesNames } from './series-names.ts'
import { writeFlows, writeTable } from './tables.ts'
import { type EvaluatedRun, evaluateRun, type SweepRun } from './verdicts.ts'

export interface SweepSummary {
  readonly runs: number
  readonly finished: number
  /** Number of runs that failed as a whole or in a flow. */
  readonly failed: number
  readonly failures: readonly string[]
  /** Number of flows that did not finish, in all runs. */
  readonly unfinished: number
  /** The combinations for which all seeds gave the same figures, as `n=8 queue=droptail`. */
  readonly identical: readonly string[]
  /** Names of the CSV files. */
  readonly tables: readonly string[]
  /** Names of the SVG files. */
  readonly plots: readonly string[]
  readonly warnings: readonly string[]
  /** Number of runs that have results, and warnings in their verdict. */
  readonly deviating: number
  /** The sum of the verdicts of all runs. */
  readonly verdict: Verdict
}

/** Everything that is gathered from the runs for the plots. */
interface PlotData {
  readonly names: SeriesNames
  readonly plots: SweepPlots
  readonly curves: CompletionCurves
}

function overlayNotes(file: string, rows: readonly SweepRow[], ofVerdict: string): string[] {
  const notes: string[] = []
  const lost = rows.filter(row => 'failed' in row).length
  if (lost > 0) notes.push(`Left out of ${file}: ${counted(lost, 'failed row')}.`)
  const marked = rows.filter(row => !('failed' in row) && (row[ofVerdict] ?? 'ok') !== 'ok').length
  if (marked > 0) notes.push(`${file} has ${counted(marked, 'row')} that deviated from the lab's settings.`)
  return notes
}

/** Reads the single flows of each run once, for flows.csv, and adds their completion times to the curves. */
function* readWorkloads(
  folder: SweepFolder,
  runs: Iterable<EvaluatedRun>,
  { names, plots, curves }: PlotData,
): Generator<readonly [SweepRow, SingleFlows]> {
  for (const { rows, flowsAt } of runs)
    for (const workload of flowsAt === undefined ? [] : folder.flowsAt(flowsAt)) {
      const [row, name] = [rows[0]!, names.workload(workload.name)]
      const timesMs = workload.each.filter(flow => flow.sizeBytes !== null).map(flow => flow.completionMs)
      if (timesMs.length > 0) {
        plots.sized.add(name)
        curves.add(...plots.labelsOf(row), name, timesMs)
      }
      yield [row, workload]
    }
}

/** @param notes - sentences for every plot @returns the plots in the order of the page */
function drawPlots(
  { names, plots, curves }: PlotData,
  record: SweepRecord,
  notes: readonly string[],
): PagePlot[] {
  const { seeds } = plots
  const method =
    seeds > 1
      ? `Means of ${seeds} runs in mode ${record.mode}, with 95 % confidence intervals.`
      : `One run for each point in mode ${record.mode}, so no confidence intervals.`
  const ofLinks = names.omittedLinks > 0 ? ['Only the busiest links are plotted; links.csv has all.'] : []
  const rendered = [...plots.plots].map(([name, plot]): PagePlot => {
    const svg = plotSvg(plots, plot, [method, ...notes, ...(plot.kind === 'link' ? ofLinks : [])])
    const section = plots.isRedundant(plot) ? null : plot.style.section
    return { ...plot.style, section, file: `${name}.svg`, svg, isZero: plots.isZero(plot) }
  })
  if (curves.curves.size > 0) {
    const pooled = `Each curve has the flows of ${counted(seeds, 'run')} in mode ${record.mode}.`
    const svg = cdfSvg(curves, [pooled, ...notes])
    rendered.push({
      title: 'CDF',
      section: SECTIONS[0],
      rank: 2,
      file: `${CDF_NAME}.svg`,
      svg,
      isZero: false,
    })
  }
  const sectionRank = ({ section }: PagePlot): number =>
    section ? SECTIONS.indexOf(section) : SECTIONS.length
  return rendered.sort((a, b) => sectionRank(a) - sectionRank(b) || a.rank - b.rank)
}

function withIgnored(run: SweepRun, settings: readonly IgnoredSetting[]): SweepRun {
  if (run.verdict === undefined) return run
  const added = settings.map(one => ({ ...ignoredSetting(one), lastMs: 0 }))
  return { ...run, verdict: { ...run.verdict, deviations: [...run.verdict.deviations, ...added] } }
}

/** An earlier call may have plotted runs that fail now, and a plot without any other run would not be replaced. */
function removePlots(folder: SweepFolder, plan: SweepPlan): void {
  const plots = new SweepPlots(plan)
  for (const { rows, totals = [], links = [] } of folder.runs())
    for (const row of [...rows, ...totals, ...links]) plots.add(row, false)
  for (const name of [...plots.plots.keys(), CDF_NAME])
    rmSync(join(folder.path, `${name}.svg`), { force: true })
}

/** Removes the figures of the runs that these settings fail from the folder, where other programs may read them. */
function withdrawFigures(folder: SweepFolder, plan: SweepPlan, settings: readonly IgnoredSetting[]): void {
  removePlots(folder, plan)
  rmSync(join(folder.path, 'flows.csv'), { force: true })
  folder.rewrite(run => {
    const ofVerdict = columnOf('verdict', Object.keys(plan.values))
    const { rows, links, totals, flowsAt } = evaluateRun(
      withIgnored(run, settings),
      { measures: 'real' },
      ofVerdict,
    )
    return { ...run, rows, links, totals, flowsAt, figuresHash: figuresHashOf(plan, run) }
  })
}

const sameRunsNote = (name: string): string =>
  `All values of ${name} gave the same runs, packet for packet. Either another setting overrides it, or it never comes into play.`

/**
 * @param besides - the rows of other files to draw, by their names
 * @param overridden - by variable. Each counts as ignored if all its values gave the same runs.
 */
export async function writeResults(
  folder: SweepFolder,
  plan: SweepPlan,
  record: SweepRecord,
  besides: ReadonlyMap<string, readonly SweepRow[]>,
  requestedRules: VerdictRules,
  overridden: ReadonlyMap<string, IgnoredSetting> = new Map(),
): Promise<SweepSummary> {
  const variables = Object.keys(plan.values)
  const ofVerdict = columnOf('verdict', variables)
  const same = variablesWithSameRuns(plan, folder.runs())
  const ignored = same.flatMap(name => overridden.get(name) ?? [])
  // Each run was judged when it ended, but an overridden variable shows only in the comparison of all runs.
  const rules: VerdictRules = ignored.length > 0 ? { measures: 'real', ...requestedRules } : requestedRules
  if (ignored.length > 0) withdrawFigures(folder, plan, ignored)
  function* finished(): Generator<SweepRun> {
    for (const run of folder.runs()) yield withIgnored(run, ignored)
  }
  function* evaluated(): Generator<EvaluatedRun> {
    for (const run of finished()) yield evaluateRun(run, rules, ofVerdict)
  }
  const [names, plots, findings] = [new SeriesNames(), new SweepPlots(plan), new SweepFindings(plan)]
  const plotData = { names, plots, curves: new CompletionCurves() }
  const tables = new Set(['results.csv'])
  for (const run of finished()) {
    const one = evaluateRun(run, rules, ofVerdict)
    findings.add(one, run.verdict)
    names.add(one.rows, one.links)
    if (run.flowsAt) tables.add('flows.csv')
    if (run.links?.length) tables.add('links.csv')
    if (run.totals?.length) tables.add('totals.csv')
  }

  const write = async (
    name: string,
    part: 'rows' | 'links' | 'totals',
    first: readonly string[],
  ): Promise<void> => {
    function* rows(): Generator<SweepRow> {
      for (const run of evaluated()) yield* run[part]
    }
    const leading = [...variables, 'seed', 'kind', ...first]
    if (tables.has(name)) await writeTable(folder.path, name, rows, [leading, [ofVerdict, 'failed']])
  }
  await write('results.csv', 'rows', ['flow'])
  await write('links.csv', 'links', [])
  await write('totals.csv', 'totals', [])
  if (tables.has('flows.csv'))
    await writeFlows(folder.path, variables, readWorkloads(folder, evaluated(), plotData))
  for (const { rows, links, totals, warnings } of evaluated())
    for (const row of names.named([...rows, ...totals, ...links])) plots.add(row, warnings.length > 0)

  const { runs } = plan
  const { failed, failures, details, unfinished, identical, deviating, verdict } = findings
  const isExplained = (name: string): boolean =>
    verdict.deviations.some(({ place }) => place === `--set ${name}`)
  const notes = [...findings.warnings, ...same.filter(name => !isExplained(name)).map(sameRunsNote)]
  const warnings = [...notes, ...details]
  if (failed > 0) notes.unshift(`${failed} of ${counted(runs, 'run')} failed; results.csv has the reasons.`)
  if (folder.finished < runs) notes.push(`Incomplete: ${folder.finished} of ${runs} runs have finished.`)
  for (const [file, rows] of besides) {
    if (!plots.addOverlay(file, names.named(rows)) && plots.plots.size > 0)
      warnings.push(`${file} is not plotted: none of its columns is a figure of results.csv`)
    notes.push(...overlayNotes(file, rows, ofVerdict))
  }
  const rendered = drawPlots(plotData, record, notes)
  if (failed > 0) removePlots(folder, plan)
  for (const { file, svg } of rendered) replaceFile(join(folder.path, file), svg)
  replaceFile(
    join(folder.path, 'index.html'),
    renderPage(record, [...notes, ...failures, ...details], rendered),
  )
  const files = { tables: [...tables], plots: rendered.map(({ file }) => file) }
  const counts = { runs, finished: folder.finished, failed, failures, unfinished, identical }
  return { ...counts, ...files, warnings, deviating, verdict }
}
