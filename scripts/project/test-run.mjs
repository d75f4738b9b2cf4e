// Runs the stages of scripts/test, several at once, all of them even if one fails, and sums up.

import { spawn } from 'node:child_process'
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, rmSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { resolve } from 'node:path'
import { STAGES } from './stages.mjs'
import { findDoubled, keepTimes, keptTimes, TIMES } from './test-times.mjs'

const FOLDER = 'build/test'

/** A stage that hangs fails, with time left for CI to say so. */
const STAGE_LIMIT_MINUTES = 45

/** Stages at once: one more than processors, since those that use devices and namespaces wait much. */
const AT_ONCE = availableParallelism() + 1

/** Files that the summary names: where time can be won. */
const SLOWEST = 15

/** Lines of a failed stage's output that the summary repeats. */
const REASON_LINES = 8

/** Files of a stage that are tried again: more have a common cause. */
const REPEATED_MAX = 5

/**
 * @typedef {import('./stages.mjs').Stage} Stage
 * @typedef {import('./vitest-counts.mjs').Counts} Counts
 * @typedef {{ stage: Stage, ok: boolean, seconds: number, counts: Counts, disturbed?: readonly string[] }} Outcome
 */

const HELP = `usage: scripts/test [--quick | --nightly] [--keep-times] [STAGE...]

Runs everything that CI runs, or only the stages named. Installs and builds what is missing; asks nothing.
Stages run beside each other. The output of each comes in one piece when it ends, and of those that fail behind all others.
Tests that failed beside other stages run once more, alone. Those that pass then are listed as disturbed.
Ends with the commands that repeat what failed, what was skipped and why, and a line "N passed, N failed, N skipped".

  --quick        leave out the slow stages: ${STAGES.filter(stage => stage.slow)
    .map(stage => stage.name)
    .join(', ')}
  --nightly      all seeds of the campaigns, not a quarter of them; longer fuzzing, all versions of Node, the planted mistakes,
                 WireGuard against Linux in QEMU, and the figures against those of the last release
  --keep-times   write the time of each file to ${TIMES}; later runs name a file whose time has doubled
  --help         this text

Stages:
${STAGES.map(stage => `  ${stage.name.padEnd(9)} ${stage.title}`).join('\n')}
`

/** @param {string[]} args @returns {readonly Stage[] | string} the stages to run, or what is wrong */
function choose(args) {
  const quick = args.includes('--quick')
  const names = args.filter(arg => !['--quick', '--nightly', '--keep-times'].includes(arg))
  const unknown = names.find(name => !STAGES.some(stage => stage.name === name))
  if (unknown !== undefined) return `no stage or option is called ${unknown}`
  if (names.length > 0) return STAGES.filter(stage => stage.name === 'setup' || names.includes(stage.name))
  return STAGES.filter(stage => (!stage.nightly || args.includes('--nightly')) && !(quick && stage.slow))
}

/** @type {Set<import('node:child_process').ChildProcess>} */
const running = new Set()

/** Each stage has a group of its own, so that what it has started ends with it. @param {import('node:child_process').ChildProcess} child */
const end = child => void (child.pid && process.kill(-child.pid))

for (const signal of ['SIGTERM', 'SIGINT'])
  process.once(signal, () => {
    running.forEach(end)
    process.exit(130)
  })

/** @param {Stage} stage @param {string} countsPath @param {number | 'inherit'} output @returns {Promise<string>} what is wrong */
function run({ command: [program = '', ...args], minutes = STAGE_LIMIT_MINUTES }, countsPath, output) {
  const env = { ...process.env, PUTNEXT_TEST_COUNTS: countsPath }
  return new Promise(settle => {
    const child = spawn(program, args, { stdio: ['ignore', output, output], env, detached: true })
    running.add(child)
    let wrong = ''
    const limit = setTimeout(() => {
      wrong = `no end within ${minutes} minutes`
      end(child)
    }, minutes * 60_000)
    /** @param {string} why */
    const finish = why => {
      running.delete(child)
      clearTimeout(limit)
      settle(wrong || why)
    }
    child.on('error', error => finish(`${program}: ${error.message}`))
    child.on('exit', (code, signal) => finish(code === 0 ? '' : `exit code ${code ?? signal}`))
  })
}

/** @param {Stage} stage @param {string} wrong @returns {Counts} */
function count({ name, command, counts }, wrong) {
  const path = resolve(FOLDER, `${name}.json`)
  /** @type {Counts} */
  const counted =
    counts && existsSync(path)
      ? JSON.parse(readFileSync(path, 'utf8'))
      : { passed: 0, failures: [], skipped: [] }
  if (counts && !existsSync(path)) wrong ||= 'it left no counts'
  // What fails without a failed test is one failure, too.
  if (wrong !== '' && counted.failures.length === 0)
    counted.failures.push({
      name: `${name}: ${wrong}`,
      again: counts ? `scripts/test ${name}` : command.join(' '),
    })
  return counted
}

/** @param {Stage} stage @param {boolean} isAlone then it writes as it goes @returns {Promise<Outcome>} */
async function runStage(stage, isAlone) {
  const { name, title } = stage
  console.log(isAlone ? `\n=== ${name}: ${title}` : `${name} begins`)
  const log = resolve(FOLDER, `${name}.log`)
  const countsPath = resolve(FOLDER, `${name}.json`)
  rmSync(countsPath, { force: true })
  const start = performance.now()
  const output = isAlone ? 'inherit' : openSync(log, 'w')
  const wrong = await run(stage, countsPath, output)
  if (output !== 'inherit') closeSync(output)
  const seconds = (performance.now() - start) / 1_000
  const counts = count(stage, wrong)
  const ok = counts.failures.length === 0
  if (!isAlone && ok) tell(stage)
  console.log(`--- ${name}: ${ok ? 'ok' : 'FAILED'} in ${seconds.toFixed(1)} s`)
  return { stage, ok, seconds, counts }
}

/** Prints what a stage said. @param {Stage} stage */
function tell({ name, title }) {
  process.stdout.write(`\n=== ${name}: ${title}\n${readFileSync(resolve(FOLDER, `${name}.log`), 'utf8')}`)
}

/** Starts each stage when what it needs has ended and there is room. @param {readonly Stage[]} stages @returns {Promise<Outcome[]>} */
async function runAll(stages) {
  /** @type {Outcome[]} */
  const outcomes = []
  const waiting = [...stages]
  const isDone = (/** @type {string} */ name) =>
    !stages.some(stage => stage.name === name) || outcomes.some(one => one.stage.name === name)
  const next = () => waiting.findIndex(({ after = [] }) => after.every(isDone))
  /** @type {Set<Promise<unknown>>} */
  const busy = new Set()
  while (waiting.length > 0 || busy.size > 0) {
    for (let at = next(); at >= 0 && busy.size < AT_ONCE; at = next()) {
      const [stage] = waiting.splice(at, 1)
      const ended = runStage(/** @type {Stage} */ (stage), stages.length === 1).then(outcome => {
        outcomes.push(outcome)
        busy.delete(ended)
      })
      busy.add(ended)
    }
    await Promise.race(busy)
  }
  return outcomes
}

/**
 * Stages disturb each other on a busy machine: what failed runs once more, alone, and counts as failed if it fails again.
 * @param {Outcome} outcome @returns {Promise<Outcome>}
 */
async function repeatAlone(outcome) {
  const { stage, ok, counts } = outcome
  const commands = new Set(counts.failures.map(({ again }) => again))
  if (ok || !stage.counts || commands.size > REPEATED_MAX) return outcome
  for (const command of commands) {
    const again = { name: `${stage.name}, again`, title: command, command: command.split(' ') }
    if (!(await runStage(again, true)).ok) return outcome
  }
  const disturbed = counts.failures.map(({ name }) => name)
  const passed = counts.passed + disturbed.length
  return { ...outcome, ok: true, disturbed, counts: { ...counts, passed, failures: [] } }
}

/** @param {readonly Outcome[]} outcomes @param {number} seconds */
function sumUp(outcomes, seconds) {
  console.log('\n=== summary')
  /** @param {string} name @param {string} state @param {number} took @param {string} title */
  const line = (name, state, took, title) =>
    console.log(`${name.padEnd(9)} ${state.padEnd(6)} ${took.toFixed(1).padStart(7)} s  ${title}`.trimEnd())
  for (const { stage, ok, seconds } of outcomes) line(stage.name, ok ? 'ok' : 'FAILED', seconds, stage.title)
  line('total', '', seconds, '')
  const files = outcomes.flatMap(({ counts }) => counts.files ?? []).sort((a, b) => b.seconds - a.seconds)
  for (const { name, seconds } of files.slice(0, SLOWEST))
    console.log(`slow: ${seconds.toFixed(1)} s ${name}`)
  for (const { name, seconds, before } of findDoubled(files, keptTimes()))
    console.log(`doubled: ${name} took ${seconds.toFixed(0)} s, and ${before} s before`)
  const skipped = outcomes.flatMap(({ counts }) => counts.skipped)
  const failures = outcomes.flatMap(({ counts }) => counts.failures)
  for (const { name, reason } of skipped) console.log(`skipped: ${name} (${reason})`)
  for (const name of outcomes.flatMap(({ disturbed = [] }) => disturbed)) console.log(`disturbed: ${name}`)
  // Short logs of CI keep only the end: a stage without tests has no other place to say why it failed.
  for (const { stage } of outcomes.slice(1).filter(({ stage, ok }) => !ok && !stage.counts)) {
    const log = resolve(FOLDER, `${stage.name}.log`)
    const lines = existsSync(log) ? readFileSync(log, 'utf8').split('\n') : []
    const from = lines.findIndex(line => /fail|error/i.test(line))
    for (const line of lines.slice(Math.max(0, from)).slice(0, REASON_LINES))
      console.log(`${stage.name}: ${line}`)
  }
  for (const { name, again } of failures) console.log(`FAILED: ${name}\n  again: ${again}`)
  const passed = outcomes.reduce((sum, { counts }) => sum + counts.passed, 0)
  console.log(`${passed} passed, ${failures.length} failed, ${skipped.length} skipped`)
}

async function main() {
  const args = process.argv.slice(2)
  if (args.includes('--help') || args.includes('-h')) {
    process.stdout.write(HELP)
    return
  }
  const stages = choose(args)
  if (typeof stages === 'string') {
    process.stderr.write(`scripts/test: ${stages}\n${HELP}`)
    process.exitCode = 2
    return
  }
  if (args.includes('--nightly')) process.env['PUTNEXT_NIGHTLY'] = '1'
  mkdirSync(FOLDER, { recursive: true })
  const [setup, ...others] = stages
  const outcomes = [await runStage(/** @type {Stage} */ (setup), true)]
  // Without the packages every other stage would fail too, and hide why.
  if (existsSync('node_modules/vitest')) outcomes.push(...(await runAll(others)))
  if (others.length > 1)
    for (const [at, outcome] of outcomes.entries()) {
      if (at === 0 || outcome.ok) continue
      tell(outcome.stage)
      outcomes[at] = await repeatAlone(outcome)
    }
  sumUp(outcomes, performance.now() / 1_000)
  if (args.includes('--keep-times')) keepTimes(outcomes.flatMap(({ counts }) => counts.files ?? []))
  if (outcomes.some(outcome => !outcome.ok)) process.exitCode = 1
}

await main()
