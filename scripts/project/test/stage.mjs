// Runs stages of scripts/test as processes, several at once, and reads what each has counted.

import { spawn } from 'node:child_process'
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, rmSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { resolve } from 'node:path'

/**
 * @typedef {import('./stages.mjs').Stage} Stage
 * @typedef {import('./vitest-counts.mjs').Counts} Counts
 * @typedef {{ stage: Stage, seconds: number, counts: Counts, secondTries?: readonly string[] }} Outcome
 */

export const FOLDER = 'build/test'

/**
 * Stages at once. A short run takes one more than processors, so that its checks run beside the tests. In a longer run
 * each stage has two workers, and a further stage would only slow down the tests that run in real time.
 */
const atOnce = () => availableParallelism() + (process.env['PUTNEXT_TEST_SIZE'] === 'short' ? 1 : 0)

/** Longest time of a stage, in minutes, so that one that hangs fails. It is above what a machine under load needs. */
const limitMinutes = () => (process.env['PUTNEXT_TEST_SIZE'] === 'release' ? 600 : 80)

/** @type {Set<import('node:child_process').ChildProcess>} */
const running = new Set()

/** Each stage has a group of its own, so that what it has started ends with it. @param {import('node:child_process').ChildProcess} child */
const end = child => void (child.pid && process.kill(-child.pid))

export const endStages = () => running.forEach(end)

/** @param {Stage} stage */
export const logOf = ({ name }) => resolve(FOLDER, `${name}.log`)

/** @param {Stage} stage @param {string} countsPath @param {number | 'inherit'} output @returns {Promise<string>} what is wrong */
function run({ command: [program = '', ...args], usesRegistry }, countsPath, output) {
  /** @type {NodeJS.ProcessEnv} */
  const env = { ...process.env, PUTNEXT_TEST_COUNTS: countsPath }
  // With this set, Node 20 parses all root certificates at each start: 70 ms for each of thousands of processes.
  if (!usesRegistry) delete env['NODE_EXTRA_CA_CERTS']
  return new Promise(settle => {
    const child = spawn(program, args, { stdio: ['ignore', output, output], env, detached: true })
    running.add(child)
    let wrong = ''
    const limit = setTimeout(() => {
      wrong = `no end within ${limitMinutes()} minutes`
      end(child)
    }, limitMinutes() * 60_000)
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

/** @param {Stage} stage @param {string} path @param {string} wrong @returns {Counts} */
function readCounts({ name, command, counts }, path, wrong) {
  /** @type {Counts} */
  const counted =
    counts && existsSync(path)
      ? JSON.parse(readFileSync(path, 'utf8'))
      : { passed: 0, failures: [], skipped: [], files: [] }
  if (counts && !existsSync(path)) wrong ||= 'it left no counts'
  // A stage that fails without a failed test is one failure, too.
  if (wrong !== '' && counted.failures.length === 0)
    counted.failures.push({
      name: `${name}: ${wrong}`,
      again: counts ? `scripts/test --all ${name}` : command.join(' '),
    })
  return counted
}

/** @param {Stage} stage @param {boolean} isLive it writes as it goes, not into its log @returns {Promise<Outcome>} */
export async function runStage(stage, isLive) {
  const { name, title } = stage
  console.log(isLive ? `\n=== ${name}: ${title}` : `${name} begins; it writes to ${FOLDER}/${name}.log`)
  const countsPath = resolve(FOLDER, `${name}.json`)
  mkdirSync(FOLDER, { recursive: true })
  for (const path of [countsPath, logOf(stage)]) rmSync(path, { force: true })
  const start = performance.now()
  const output = isLive ? 'inherit' : openSync(logOf(stage), 'w')
  const wrong = await run(stage, countsPath, output)
  if (output !== 'inherit') closeSync(output)
  const seconds = (performance.now() - start) / 1_000
  const counts = readCounts(stage, countsPath, wrong)
  const isOk = counts.failures.length === 0
  if (isOk) printLog(stage)
  console.log(`--- ${name}: ${isOk ? 'ok' : 'FAILED'} in ${seconds.toFixed(1)} s`)
  return { stage, seconds, counts }
}

/** @param {Stage} stage */
export function printLog(stage) {
  if (existsSync(logOf(stage)))
    process.stdout.write(`\n=== ${stage.name}: ${stage.title}\n${readFileSync(logOf(stage), 'utf8')}`)
}

/** Runs all stages, even if one fails. @param {readonly Stage[]} stages @returns {Promise<Outcome[]>} */
export async function runStages(stages) {
  /** @type {Outcome[]} */
  const outcomes = []
  /** @param {Stage[]} waiting */
  async function work(waiting) {
    for (let stage = waiting.shift(); stage !== undefined; stage = waiting.shift())
      outcomes.push(await runStage(stage, stages.length === 1))
  }
  const together = stages.filter(stage => !stage.isAlone)
  await Promise.all(Array.from({ length: atOnce() }, () => work(together)))
  await work(stages.filter(stage => stage.isAlone))
  return outcomes
}
