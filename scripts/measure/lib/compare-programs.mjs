// The trials of scripts/measure/compare-programs.
import { execFileSync } from 'node:child_process'

/** CPU time of the smaller program. A trial has 36 runs, and 40 trials must fit into six minutes. */
const RUN_MS = 150
const CALIBRATION_STEPS = 5e7

/** A fixed amount of work: a loop that watched the clock would hide the machine's noise. @param {number} steps */
const program = steps =>
  `"${process.execPath}" -e 'let x = 1; for (let i = 0; i < ${Math.round(steps)}; i++) x = Math.imul(x, 31) + i | 0; globalThis.x = x'`

/**
 * @param {number} before @param {number} after
 * @returns {{ sentence: string, changes: Record<'cpuMs' | 'elapsedMs' | 'peakBytes', { before: number, after: number, ratio: number, verdict: string }> }}
 */
function compare(before, after) {
  const words = ['dist/cli/main.js', 'copies', '-q', '--json', '--compare', program(before), program(after)]
  return JSON.parse(execFileSync(process.execPath, words, { encoding: 'utf8' })).result
}

const trials = Number(process.argv[2])
const { before: startMs, after: calibratedMs } = compare(0, CALIBRATION_STEPS).changes.cpuMs
const runMs = Math.max(RUN_MS, 1.5 * startMs)
/** @param {number} ms */
const stepsFor = ms => ((ms - startMs) / (calibratedMs - startMs)) * CALIBRATION_STEPS

let claimed = 0
let found = 0
let ratios = 0
for (let trial = 1; trial <= trials; trial++) {
  const same = compare(stepsFor(runMs), stepsFor(runMs))
  const more = compare(stepsFor(runMs), stepsFor(1.2 * runMs))
  if (Object.values(same.changes).some(({ verdict }) => verdict !== 'unclear')) claimed++
  if (more.changes.cpuMs.verdict === 'more') found++
  ratios += more.changes.cpuMs.ratio
  console.log(`${trial}\titself: ${same.sentence}\n\ta fifth more: ${more.sentence}`)
}
console.log(`Compared with itself, a change of any figure was claimed in ${claimed} of ${trials} trials.`)
console.log(
  `More CPU time (${(ratios / trials).toFixed(2)} times) was found in ${found} of ${trials} trials.`,
)
process.exitCode = Math.max(claimed, trials - found) <= trials / 10 ? 0 : 1
