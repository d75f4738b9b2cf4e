// Takes the figures of putnext bench, saves them, and writes them into the documents. See scripts/figures --help.

import { spawnSync } from 'node:child_process'
import { copyFileSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { findMissing, interruption, loadBench, runBench, waitForQuiet } from './machine.mjs'
import { DOCUMENTS, filled, runsBefore, SAVED, savedScenarios } from './marks.mjs'
import { decidingMinutes, inOneRound, PLAN } from './plan.mjs'
import { README, withSpeeds } from './readme.mjs'
import { FIGURES_SINCE, LAST_RELEASE } from './releases.mjs'

/** @typedef {import('./plan.mjs').Measurement} Measurement */

const USUAL = PLAN.filter(({ extra }) => !extra)
const EXTRA = PLAN.filter(({ extra }) => extra)
const minutesOf = (/** @type {readonly Measurement[]} */ plan) =>
  plan.reduce((sum, one) => sum + one.minutes, 0)
const namesOf = (/** @type {readonly Measurement[]} */ plan) => plan.map(({ save }) => save).join(' ')

const HELP = `usage: scripts/figures [--saved | --quick] [--all] [--skip-missing] [NAME...]

Runs the benchmarks of docs/benchmarks.md, as root, in about ${Math.round(minutesOf(USUAL))} minutes. First checks that all they need is installed,
and waits before each until the machine is quiet. Saves each run as docs/benchmarks/NAME.json when it ends, and then
writes the documents from all saved runs, also after Ctrl-C. If a benchmark fails, its old run stays and the others go on.

  --saved          only write the documents, from the runs that are there
  --quick          one round of each, without waiting; runs and documents go to build/figures
  --all            also these, in ${Math.round(minutesOf(EXTRA))} minutes more: ${namesOf(EXTRA)}
  --skip-missing   leave out the benchmarks for which something is missing, and take the others
  NAME             only these: ${namesOf(USUAL)}, or an extra one
`
const TRIED = 'build/figures'
const PICTURE = 'docs/pictures/copies.png'
/** Longest wait for a quiet machine before one benchmark, and before all together, in ms. */
const WAIT_MS = 30_000
const ALL_WAITS_MS = 120_000

const words = process.argv.slice(2)
const unknown = words.find(
  word => !/^--(help|saved|quick|all|skip-missing)$/.test(word) && !PLAN.some(({ save }) => save === word),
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

const bench = await loadBench()
if (!words.includes('--saved')) await measure(choose())
writeDocuments()
faults.forEach(say)
if (again.length > 0)
  say(`to take these again: scripts/figures ${isQuick ? '--quick ' : ''}${again.join(' ')}`)
if (faults.length > 0) process.exitCode = 1

/** @param {string} path of a folder */
function runsIn(path) {
  return readdirSync(path).filter(name => name.endsWith('.json'))
}

/** Ends the script if something is missing. @returns {readonly Measurement[]} */
function choose() {
  const named = PLAN.filter(({ save }) => words.includes(save))
  const chosen = named.length > 0 ? named : words.includes('--all') ? PLAN : USUAL
  const missing = findMissing(bench, chosen)
  for (const { text, saves } of missing) say(`${saves.join(', ')}: ${text}`)
  if (missing.length > 0 && !words.includes('--skip-missing')) {
    say('nothing was measured; --skip-missing takes the others')
    process.exit(1)
  }
  return chosen.filter(({ save }) => !missing.some(({ saves }) => saves.includes(save)))
}

/** @param {readonly Measurement[]} chosen */
async function measure(chosen) {
  const signal = interruption()
  const begun = performance.now()
  mkdirSync(folder, { recursive: true })
  // The documents also need the runs that a quick try leaves out.
  if (isQuick && runsIn(folder).length === 0)
    for (const name of runsIn(SAVED)) copyFileSync(join(SAVED, name), join(folder, name))
  let waitedMs = 0
  for (const [at, one] of chosen.entries()) {
    const command = isQuick ? inOneRound(one.command) : one.command
    const left = Math.ceil(minutesOf(chosen.slice(at)) * (isQuick ? 0.4 : 1))
    say(`[${at + 1}/${chosen.length}] putnext bench ${command} (about ${left} min left in all)`)
    const before = performance.now()
    if (!isQuick && !waitForQuiet(bench, Math.min(WAIT_MS, Math.ceil(Math.max(0, ALL_WAITS_MS - waitedMs)))))
      say('the machine stays busy; measuring anyway')
    waitedMs += performance.now() - before
    const fault = await take(one, command, signal)
    if (fault !== null) {
      faults.push(`${one.save}: ${fault}`)
      again.push(one.save)
    }
    const since = (/** @type {number} */ start) => bench.timeText(performance.now() - start)
    say(`${one.save}: ${fault ?? 'saved'}; ${since(before)}, ${since(begun)} in all`)
    if (signal.aborted) return void again.push(...chosen.slice(at + 1).map(({ save }) => save))
  }
  removeUnplanned()
}

/** @param {Measurement} one @param {string} command @param {AbortSignal} signal @returns {Promise<string | null>} the fault */
async function take({ save, minutes }, command, signal) {
  const { json, fault } = await runBench('.', command, {
    limitMs: (2 * minutes + 1 + decidingMinutes(command)) * 60_000,
    signal,
  })
  if (fault !== null) return `failed, ${fault}`
  try {
    const { machine } = bench.reportIn(JSON.parse(json), save)
    writeFileSync(join(folder, `${save}.json`), json)
    if (save === 'copies') drawPicture()
    return machine.busy && !isQuick ? 'saved, but the machine was busy when it began' : null
  } catch (error) {
    return `failed, ${error}`
  }
}

/** Removes the runs that the plan no longer makes, and the extra ones that were not taken for the last release or since. */
function removeUnplanned() {
  const old = runsBefore(savedScenarios(bench, folder), FIGURES_SINCE)
  for (const name of runsIn(folder)) {
    const planned = PLAN.find(({ save }) => `${save}.json` === name)
    if (planned !== undefined && !(planned.extra && old.includes(name))) continue
    rmSync(join(folder, name))
    say(`removed ${join(folder, name)}`)
  }
}

function writeDocuments() {
  const saved = savedScenarios(bench, folder)
  /** @param {string} name */
  const lacking = name => {
    faults.push(`no run has ${name}`)
    return '?'
  }
  for (const path of DOCUMENTS) rewrite(path, text => filled(bench, saved, text, lacking))
  rewrite(README, text => withSpeeds(bench, saved, text))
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
