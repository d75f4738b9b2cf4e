// The table of how long each test file takes. It decides which files plain scripts/test runs, and their order.

import { readFileSync, writeFileSync } from 'node:fs'

export const TIMES = 'test/times.tsv'

/** Longest times of a file that plain scripts/test runs, in seconds. */
const SHORT = { cpu: 2, wall: 10 }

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

/** A file that is not in the table is new, and counts as short. @param {Times | undefined} times */
export const isShort = times => times === undefined || (times.cpu <= SHORT.cpu && times.wall <= SHORT.wall)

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
