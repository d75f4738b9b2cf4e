// The table of how long each test file takes. It decides which files plain scripts/test runs and in which order,
// and its sum has a ceiling.

import { readFileSync, writeFileSync } from 'node:fs'
import { posix } from 'node:path'

export const TIMES = 'test/times.tsv'

/** Longest times of a file that plain scripts/test runs, in seconds. */
const SHORT = { cpu: 0.3, wall: 3 }

/** The same for the cheapest file of a part, so that a part with only longer tests is not left out. */
const FIRST_OF_PART = { cpu: 3, wall: 10 }

/** Shortest CPU time that is worth a comparison, in seconds. Shorter times depend on the order of the files. */
const COMPARED_MIN = 5

/**
 * @typedef {{ cpu: number, wall: number }} Times in seconds
 * @typedef {Times & { name: string }} FileTimes
 * @typedef {ReadonlyMap<string, Times>} Table
 */

/** @returns {Table} */
export function keptTimes(path = TIMES) {
  const rows = readFileSync(path, 'utf8').trim().split('\n').slice(1)
  return new Map(
    rows.map(row => {
      const [cpu, wall, name = ''] = row.trim().split('\t')
      return [name, { cpu: Number(cpu), wall: Number(wall) }]
    }),
  )
}

/**
 * Replaces the rows of the files that have passed, and drops those of files that are gone.
 * @param {import('./verdict.mjs').Counts} counts
 * @param {number} node the major version of Node whose times count
 * @param {readonly string[]} existing all test files
 */
export function keepTimes({ files, failures }, node, existing, path = TIMES) {
  const failed = new Set(failures.map(({ file }) => file))
  const measured = files.filter(file => file.node === node && !failed.has(file.name))
  const table = new Map([
    ...keptTimes(path),
    ...measured.map(file => /** @type {const} */ ([file.name, file])),
  ])
  const rows = existing.flatMap(name => {
    const times = table.get(name)
    return times ? [`${times.cpu.toFixed(1)}\t${Math.ceil(times.wall)}\t${name}\n`] : []
  })
  writeFileSync(path, `cpu\twall\tfile\n${rows.join('')}`)
}

/** A folder of a floor, or one of test/. @param {string} file */
const partOf = file =>
  posix
    .dirname(file)
    .split('/', file.startsWith('src/') ? 3 : 2)
    .join('/')

/**
 * A file that is not in the table is new, and counts as short.
 * @param {readonly string[]} files unit tests
 * @param {Table} table
 * @returns {Set<string>} those that plain scripts/test runs
 */
export function shortFiles(files, table) {
  const timesOf = (/** @type {string} */ file) => table.get(file) ?? { cpu: 0, wall: 0 }
  /** @type {Set<string>} */
  const parts = new Set()
  const cheapestFirst = files.toSorted((a, b) => timesOf(a).cpu - timesOf(b).cpu)
  return new Set(
    cheapestFirst.filter(file => {
      const { cpu, wall } = timesOf(file)
      const limits = parts.has(partOf(file)) ? SHORT : FIRST_OF_PART
      if (cpu > limits.cpu || wall > limits.wall) return false
      parts.add(partOf(file))
      return true
    }),
  )
}

/**
 * A slower machine makes all files slower, so each is compared with the ratio of the whole run.
 * @param {readonly FileTimes[]} files
 * @param {Table} kept
 * @returns {(FileTimes & { before: number })[]} the files whose CPU time has doubled
 */
export function findDoubled(files, kept) {
  const known = files.flatMap(file => {
    const before = kept.get(file.name)?.cpu
    return before === undefined ? [] : [{ ...file, before }]
  })
  const sum = (/** @type {'cpu' | 'before'} */ key) => known.reduce((all, file) => all + file[key], 0)
  const pace = Math.max(1, sum('cpu') / sum('before'))
  return known.filter(({ cpu, before }) => cpu >= 2 * pace * Math.max(before, COMPARED_MIN))
}
