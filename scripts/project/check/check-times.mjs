// Checks that test/times.tsv has a row for each test file, and that the files of CI together stay below a ceiling.
// So a new test is paid for by cheaper old ones.
// Usage: node scripts/project/check/check-times.mjs

import { testFilesOf, withoutTooling } from '../test/files.mjs'
import { keptTimes, TIMES } from '../test/times.mjs'
import { isMain, report } from './source-text.mjs'

/** Largest sum of the CPU times, in seconds. On two cores, CI needs about a minute for each 87 s of that sum. */
export const CEILING = 5_200

/** Number of the costliest files that a failure names. */
const NAMED = 5

/**
 * @param {readonly string[]} files all test files
 * @param {import('../test/times.mjs').Table} times
 * @returns {{ sum: number, problems: string[] }}
 */
export function judgeTimes(files, times) {
  const cpuOf = (/** @type {string} */ file) => times.get(file)?.cpu ?? 0
  const isMeasured = (/** @type {string} */ file) => cpuOf(file) >= 0 && Number(times.get(file)?.wall) > 0
  const unmeasured = files.filter(file => !isMeasured(file))
  const gone = [...times.keys()].filter(name => !files.includes(name))
  const counted = withoutTooling(files).sort((a, b) => cpuOf(b) - cpuOf(a))
  const sum = Math.round(counted.reduce((all, file) => all + cpuOf(file), 0))
  const problems = gone.map(name => `${TIMES}: ${name} is gone; remove its row`)
  if (unmeasured.length > 0)
    problems.push(
      `${TIMES} lacks times. Measure them with: scripts/test --keep-times ${unmeasured.join(' ')}`,
    )
  if (sum > CEILING)
    problems.push(
      `the tests take ${sum} s of CPU time, and CI has room for ${CEILING} s. Make some cheaper; the costliest are ${counted.slice(0, NAMED).join(', ')}`,
    )
  return { sum, problems }
}

if (isMain(import.meta.url)) {
  const { sum, problems } = judgeTimes(testFilesOf('.'), keptTimes())
  report('times', problems, `${sum} of ${CEILING} s of CPU time`)
}
