// Takes the published figures, saves them, and writes them into the documents. See scripts/figures --help.

import { spawnSync } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { compareRow } from './estimates.mjs'
import {
  findMissing,
  installBench,
  interruption,
  loadBench,
  runMeasurement,
  waitForQuiet,
} from './machine.mjs'
import { DOCUMENTS, filled, README, withHeadlines, withTable } from './marks.mjs'
import { digestSource, whyOutdated } from './origin.mjs'
import { inOneRound, LONGER, minutesOf, PARTS, PLAN, withLongerLoads } from './plan.mjs'
import { FIGURES_SINCE, LAST_RELEASE } from './releases.mjs'
import { HELP, readFiguresRequest } from './request.mjs'
import { pathOf, runsBefore, SAVED, savedOrigin, savedScenarios, savedTables } from './saved-runs.mjs'
import { ALL_ROWS, rowsWithoutRun } from './summary.mjs'

/**
 * @typedef {import('./plan.mjs').Measurement} Measurement
 * @typedef {import('../build/installed.mjs').Installed} Installed
 * @typedef {{ putnext: Installed, signal: AbortSignal, source: string }} Measuring
 */

/** Exit code of a script whose table misses a limit, and of this script if longer rounds give other ratios. */
const EXIT_MISSED = 3
const TRIED = 'build/figures'
const PICTURE = 'docs/pictures/copies.png'
/** Longest wait for a quiet machine before one measurement, and before all together, in ms. */
const WAIT_MS = 30_000
const ALL_WAITS_MS = 120_000

const say = (/** @type {string} */ text) => console.error(`figures: ${text}`)
const request = readFiguresRequest(process.argv.slice(2))
if (typeof request === 'string') {
  say(`${request}\nscripts/figures --help lists the choices`)
  process.exit(2)
}
const { flags, wanted } = request
if (flags.has('--help')) {
  process.stdout.write(HELP)
  process.exit(0)
}
const isQuick = flags.has('--quick')
const placed = (/** @type {string} */ path) => (isQuick ? join(TRIED, path) : path)
const folder = placed(SAVED)
const commandOf = (/** @type {Measurement} */ one) =>
  isQuick ? (one.quick ?? inOneRound(one.command)) : one.command
/** Faults, which are reported at the end. @type {string[]} */
const faults = []

const bench = await loadBench()
// The documents also need the runs that a quick try leaves out.
if (!existsSync(folder)) cpSync(SAVED, folder, { recursive: true })
if (flags.has('--longer')) await measure(choose(), compareLengths)
else {
  if (!flags.has('--saved')) await measure(choose(), publish)
  faults.push(...writeDocuments().map(name => `no run has ${name}`))
  sumUp()
}
faults.forEach(say)
if (faults.length > 0) process.exitCode = 1

/** @returns {{ one: Measurement, reason: string }[]} the measurements without a sound run from this source and machine */
function findOutdated() {
  const [machine, source] = [bench.describeMachine(), digestSource()]
  return PLAN.flatMap(one => {
    const now = { machine, installed: true, taken: { command: commandOf(one), source } }
    const reason = whyOutdated(savedOrigin(folder, one), now)
    return reason === null ? [] : [{ one, reason }]
  })
}

/** Ends the script if something is missing. @returns {readonly Measurement[]} */
function choose() {
  const due = flags.has('--rest') ? findOutdated().map(({ one }) => one) : PLAN
  const chosen = wanted.filter(one => due.includes(one))
  const missing = findMissing(
    bench,
    chosen.map(({ command }) => command),
  )
  for (const { text } of missing) say(text)
  if (missing.length > 0 && !flags.has('--skip-missing')) {
    say('nothing was measured; --skip-missing takes the others')
    process.exit(1)
  }
  return chosen.filter(({ command }) => !missing.some(({ commands }) => commands.includes(command)))
}

/**
 * @param {readonly Measurement[]} chosen
 * @param {(measuring: Measuring, one: Measurement) => Promise<string | null>} step resolves to its fault
 */
async function measure(chosen, step) {
  if (chosen.length === 0) return say('nothing is left to measure')
  const begun = performance.now()
  const since = (/** @type {number} */ start) => bench.formatDuration(performance.now() - start)
  say('installing the package')
  const measuring = { source: digestSource(), putnext: installBench('.'), signal: interruption() }
  let waitedMs = 0
  for (const [at, one] of chosen.entries()) {
    // Some scripts install the checkout again, and would then measure other code.
    if (digestSource() !== measuring.source)
      return void faults.push('stopped, because the source code has changed')
    const part = PARTS.findIndex(part => part.includes(one)) + 1
    const left = minutesOf(chosen.slice(at)) * (flags.has('--longer') ? 1 + LONGER : 1)
    say(
      `[${at + 1}/${chosen.length}] part ${part}, ${one.save}: ${commandOf(one)}${isQuick ? '' : ` (about ${left} min left)`}`,
    )
    const before = performance.now()
    if (!isQuick && !waitForQuiet(bench, Math.min(WAIT_MS, Math.ceil(Math.max(0, ALL_WAITS_MS - waitedMs)))))
      say('the machine stays busy; measuring anyway')
    waitedMs += performance.now() - before
    const fault = await step(measuring, one).catch(error => `failed, ${error.message}`)
    if (fault !== null) faults.push(`${one.save}: ${fault}`)
    say(`${one.save}: ${fault ?? 'done'}; ${since(before)}, ${since(begun)} in all`)
    if (measuring.signal.aborted) return
  }
}

/** @param {Measuring} measuring @param {Measurement} one @param {string} command @returns {Promise<string>} its output */
async function outputOf({ putnext, signal }, { minutes, printsTable, warmsUp }, command) {
  const options = { limitMs: (3 * minutes * (flags.has('--longer') ? LONGER : 1) + 2) * 60_000, signal }
  if (warmsUp) await runMeasurement(putnext, inOneRound(command), { ...options, isSilent: true })
  const { code, output, fault } = await runMeasurement(putnext, command, options)
  // A table is published also if its figures miss the script's limits.
  if (fault !== null && !(printsTable && code === EXIT_MISSED)) throw new Error(fault)
  return output
}

/** @param {Measuring} measuring @param {Measurement} one @returns {Promise<string | null>} the fault */
async function publish(measuring, one) {
  const command = commandOf(one)
  const before = one.printsTable ? bench.describeMachine() : null
  const output = await outputOf(measuring, one, command)
  const document = before === null ? JSON.parse(output) : { machine: before, output }
  const { machine, gaps } =
    before === null ? bench.runOf(bench.reportIn(document, one.save)) : { machine: before, gaps: [] }
  const failed = gaps.find(({ kind }) => kind === 'failed')
  const busy = machine.busy && !isQuick ? 'the machine was busy when it began' : undefined
  const fault = failed === undefined ? busy : `${failed.arm} ${failed.reason}`
  const taken = { command, source: measuring.source, fault }
  replaceFile(pathOf(folder, one), `${JSON.stringify({ ...document, installed: true, taken })}\n`)
  if (one.save === 'copies') drawPicture()
  writeDocuments()
  return fault === undefined ? null : `saved, but ${fault}`
}

/** @param {Measuring} measuring @param {Measurement} one @returns {Promise<string | null>} the fault */
async function compareLengths(measuring, one) {
  const runOf = async (/** @type {string} */ command) =>
    bench.runOf(bench.reportIn(JSON.parse(await outputOf(measuring, one, command)), one.save))
  const planned = await runOf(commandOf(one))
  const longer = await runOf(withLongerLoads(commandOf(one)))
  const lines = ALL_ROWS.filter(([, path]) => path.startsWith(`${planned.kind} / `)).flatMap(row =>
    compareRow(bench, row, planned, longer),
  )
  const head = ['job', 'against', `${planned.seconds} s`, `${longer.seconds} s`, '']
  console.log(bench.textTable({ head, rows: lines.map(({ cells }) => cells) }))
  if (lines.some(({ agreement }) => agreement === 'differ')) process.exitCode = EXIT_MISSED
  return lines.length === 0 ? 'the summary has none of its figures' : null
}

/** @returns {string[]} the marks that no run has a figure for */
function writeDocuments() {
  const [saved, tables] = [savedScenarios(bench, folder), savedTables(folder)]
  /** @type {string[]} */
  const lacking = []
  /** @param {string} name */
  const note = name => {
    lacking.push(name)
    return '?'
  }
  /** @param {string} path @param {(text: string) => string} change */
  const rewrite = (path, change) => replaceFile(placed(path), change(readFileSync(path, 'utf8')))
  for (const path of DOCUMENTS)
    rewrite(path, text => filled(bench, saved, tables.reduce(withTable, text), note))
  rewrite(README, text => withHeadlines(bench, saved, text))
  return lacking
}

function sumUp() {
  say(`wrote ${[README, ...DOCUMENTS].map(placed).join(' ')}`)
  const saved = savedScenarios(bench, folder)
  for (const [title] of rowsWithoutRun(bench, saved)) say(`no run has the row "${title}"`)
  const old = runsBefore(saved, FIGURES_SINCE)
  if (old.length > 0) say(`too old for release ${LAST_RELEASE.version}: ${old.join(' ')}`)
  if (flags.has('--saved')) return
  const outdated = findOutdated()
  for (const text of new Set(outdated.map(({ reason }) => reason)))
    say(`${text}: ${outdated.flatMap(({ one, reason }) => (reason === text ? one.save : [])).join(' ')}`)
  if (outdated.length === 0) say('all runs are from this source code and machine')
  else say(`to take these: scripts/figures ${isQuick ? '--quick ' : ''}--rest`)
}

/** A script that is killed leaves the old file or the new one. @param {string} path @param {string} text */
function replaceFile(path, text) {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(`${path}.new`, text)
  renameSync(`${path}.new`, path)
}

/** Draws the picture of the run of `bench copies`, with chromium. */
function drawPicture() {
  const page = 'build/report/copies.html'
  for (const path of [page, placed(PICTURE)]) mkdirSync(dirname(path), { recursive: true })
  const run = (/** @type {string[]} */ ...args) =>
    spawnSync(process.execPath, args, { stdio: 'inherit', timeout: 60_000 }).status === 0
  const isDrawn =
    run('dist/cli/main.js', 'bench', 'report', join(folder, 'copies.json'), '-o', page) &&
    run('scripts/project/figures/picture.mjs', page, placed(PICTURE))
  if (!isDrawn) return void faults.push(`${placed(PICTURE)} could not be drawn, and stays as it was`)
  // The picture ships in the package, whose size has a limit.
  const { status } = spawnSync('pngquant', ['--speed=1', '--strip', '--force', '--ext=.png', placed(PICTURE)])
  say(`wrote ${placed(PICTURE)}${status === 0 ? '' : ', uncompressed: install pngquant to make it smaller'}`)
}
