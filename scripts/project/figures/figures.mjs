// Takes the published figures, saves them, and writes them into the documents. See scripts/figures --help.

import { spawnSync } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import {
  findMissing,
  installBench,
  interruption,
  loadBench,
  runMeasurement,
  waitForQuiet,
} from './machine.mjs'
import {
  DOCUMENTS,
  filled,
  README,
  runsBefore,
  SAVED,
  savedScenarios,
  withHeadlines,
  withTable,
} from './marks.mjs'
import { inOneRound, PLAN } from './plan.mjs'
import { FIGURES_SINCE, LAST_RELEASE } from './releases.mjs'

/**
 * @typedef {import('./plan.mjs').Measurement} Measurement
 * @typedef {import('../build/installed.mjs').Installed} Installed
 */

/** Exit code of a script whose table misses a limit. */
const EXIT_MISSED = 3

const minutesOf = (/** @type {readonly Measurement[]} */ plan) =>
  Math.ceil(plan.reduce((sum, one) => sum + one.minutes, 0))

const HELP = `usage: scripts/figures [--saved | --quick] [--skip-missing] [NAME...]

Takes the figures of the manual and the README, as root, in about ${minutesOf(PLAN)} minutes. It measures this checkout, installed
from its tarball, on the pinned Node 24. First checks that all it needs is there, and waits before each measurement until
the machine is quiet. Saves each report as docs/benchmarks/NAME.json when it ends, and then writes the documents, also
after Ctrl-C. If a measurement fails, its old figures stay and the others go on.

  --saved          only write the documents, from the runs that are there
  --quick          the shortest form of each, without waiting; runs and documents go to build/figures
  --skip-missing   leave out the measurements for which something is missing, and take the others
  NAME             only these: ${PLAN.map(({ save }) => save).join(' ')}
`
const TRIED = 'build/figures'
const PICTURE = 'docs/pictures/copies.png'
/** Longest wait for a quiet machine before one measurement, and before all together, in ms. */
const WAIT_MS = 30_000
const ALL_WAITS_MS = 120_000

const words = process.argv.slice(2)
const unknown = words.find(
  word => !/^--(help|saved|quick|skip-missing)$/.test(word) && !PLAN.some(({ save }) => save === word),
)
if (unknown !== undefined || words.includes('--help')) {
  process.stderr.write(unknown === undefined ? HELP : `figures: what is ${unknown}?\n${HELP}`)
  process.exit(unknown === undefined ? 0 : 2)
}
const isQuick = words.includes('--quick')
const placed = (/** @type {string} */ path) => (isQuick ? join(TRIED, path) : path)
const folder = placed(SAVED)
const say = (/** @type {string} */ text) => console.error(`figures: ${text}`)
/** Faults, which are reported at the end. @type {string[]} */
const faults = []
/** Names of the measurements that should be taken again. @type {string[]} */
const again = []
/** The output of the scripts that print a table. @type {import('./marks.mjs').Printed[]} */
const tables = []

const bench = await loadBench()
// The documents also need the runs that a quick try leaves out.
if (!existsSync(folder)) cpSync(SAVED, folder, { recursive: true })
if (!words.includes('--saved')) await measure()
writeDocuments()
faults.forEach(say)
if (again.length > 0)
  say(`to take these again: scripts/figures ${isQuick ? '--quick ' : ''}${again.join(' ')}`)
if (faults.length > 0) process.exitCode = 1

/** Ends the script if something is missing. @returns {readonly Measurement[]} */
function choose() {
  const named = PLAN.filter(({ save }) => words.includes(save))
  const wanted = named.length > 0 ? named : PLAN
  const missing = findMissing(
    bench,
    wanted.map(({ command }) => command),
  )
  for (const { text } of missing) say(text)
  if (missing.length > 0 && !words.includes('--skip-missing')) {
    say('nothing was measured; --skip-missing takes the others')
    process.exit(1)
  }
  return wanted.filter(({ command }) => !missing.some(({ commands }) => commands.includes(command)))
}

async function measure() {
  const begun = performance.now()
  const chosen = choose()
  say('installing the package')
  const putnext = installBench('.')
  const signal = interruption()
  let waitedMs = 0
  for (const [at, one] of chosen.entries()) {
    const command = isQuick ? (one.quick ?? inOneRound(one.command)) : one.command
    say(
      `[${at + 1}/${chosen.length}] ${command}${isQuick ? '' : ` (about ${minutesOf(chosen.slice(at))} min left)`}`,
    )
    const before = performance.now()
    if (!isQuick && !waitForQuiet(bench, Math.min(WAIT_MS, Math.ceil(Math.max(0, ALL_WAITS_MS - waitedMs)))))
      say('the machine stays busy; measuring anyway')
    waitedMs += performance.now() - before
    const fault = await take(putnext, { ...one, command }, signal).catch(error => `failed, ${error}`)
    if (fault !== null) {
      faults.push(`${one.save}: ${fault}`)
      again.push(one.save)
    }
    const since = (/** @type {number} */ start) => bench.timeText(performance.now() - start)
    say(`${one.save}: ${fault ?? 'saved'}; ${since(before)}, ${since(begun)} in all`)
    if (signal.aborted) return void again.push(...chosen.slice(at + 1).map(({ save }) => save))
  }
}

/** @param {Installed} putnext @param {Measurement} one @param {AbortSignal} signal @returns {Promise<string | null>} the fault */
async function take(putnext, { save, command, minutes, printsTable, warmsUp }, signal) {
  const options = { limitMs: (3 * minutes + 2) * 60_000, signal }
  if (warmsUp) await runMeasurement(putnext, inOneRound(command), { ...options, isSilent: true })
  let machine = printsTable ? bench.describeMachine() : null
  const { code, output, fault } = await runMeasurement(putnext, command, options)
  // A table is published also if its figures miss the script's limits.
  if (fault !== null && !(printsTable && code === EXIT_MISSED)) return `failed, ${fault}`
  let failed
  if (machine !== null) tables.push({ save, command, output, machine })
  else {
    const saved = { ...JSON.parse(output), installed: true }
    const report = bench.reportIn(saved, save)
    machine = report.machine
    failed = bench.runOf(report).gaps.find(({ kind }) => kind === 'failed')
    writeFileSync(join(folder, `${save}.json`), `${JSON.stringify(saved)}\n`)
  }
  if (save === 'copies') drawPicture()
  if (failed !== undefined) return `saved, but ${failed.arm} ${failed.reason}`
  return machine.busy && !isQuick ? 'saved, but the machine was busy when it began' : null
}

function writeDocuments() {
  const saved = savedScenarios(bench, folder)
  /** @param {string} name */
  const lacking = name => {
    faults.push(`no run has ${name}`)
    return '?'
  }
  for (const path of DOCUMENTS)
    rewrite(path, text => filled(bench, saved, tables.reduce(withTable, text), lacking))
  rewrite(README, text => withHeadlines(bench, saved, text))
  const old = runsBefore(saved, FIGURES_SINCE)
  if (old.length > 0) say(`too old for release ${LAST_RELEASE.version}: ${old.join(' ')}`)
}

/** @param {string} path of a document @param {(text: string) => string} change */
function rewrite(path, change) {
  mkdirSync(dirname(placed(path)), { recursive: true })
  writeFileSync(placed(path), change(readFileSync(path, 'utf8')))
  say(`wrote ${placed(path)}`)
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
  if (isDrawn) say(`wrote ${placed(PICTURE)}`)
  else faults.push(`${placed(PICTURE)} could not be drawn, and stays as it was`)
}
