// The table of speeds in the README. Its ranges span every round of every saved run, so one lucky run cannot
// become the headline. The README has no marks: the table and the sentence below it are found by how they begin.

import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { machineText, SAVED, savedRuns } from './figure-marks.mjs'

/**
 * @typedef {import('./figure-marks.mjs').Bench} Bench
 * @typedef {import('./figure-marks.mjs').Run} Run
 * @typedef {{ title: string, path: string, unit: string, peer: string }} Row `path` is that of a mark with a ratio
 * @typedef {Readonly<Record<string, readonly number[]>>} Ratios lowest and highest ratio of a run, by the path of a row
 */

export const README = 'README.md'
/** Folder of further runs of the README's rows, within that of the saved runs. */
export const REPEATS = 'repeats'
/** Ratios from a machine of whose rounds only the ranges were kept. */
const SECOND_MACHINE = join(SAVED, 'second-machine/ratios.json')

const KERNEL = "the kernel's sockets"
const LIBTIRPC = 'libtirpc, in C'
/** Larger is better in each. @type {readonly Row[]} */
const ROWS = [
  {
    title: 'TCP with offload, receiving',
    path: 'tcp / bulk / node / receive Gbit/s / kernel',
    unit: 'Gbit/s',
    peer: KERNEL,
  },
  {
    title: 'TCP with offload, sending',
    path: 'tcp / bulk / node / send Gbit/s / kernel',
    unit: 'Gbit/s',
    peer: KERNEL,
  },
  {
    title: '`node:http`, one request at a time',
    path: 'http / http1 / stack / calls/s, one at a time / kernel',
    unit: 'requests/s',
    peer: KERNEL,
  },
  {
    title: '`node:http`, 50 in flight',
    path: 'http / http1 / stack / calls/s, 50 in flight / kernel',
    unit: 'requests/s',
    peer: KERNEL,
  },
  {
    title: 'RPC, 32 null calls in flight',
    path: 'rpc / flight / stack / calls/s / libtirpc',
    unit: 'calls/s',
    peer: LIBTIRPC,
  },
  {
    title: 'RPC, replies of 1 MiB, one at a time',
    path: 'rpc / blobs / stack / Gbit/s, one at a time / libtirpc',
    unit: 'Gbit/s',
    peer: LIBTIRPC,
  },
]

const HEAD = ['what', 'Putnext', 'peer', 'Putnext / peer']
const GENERATED = /^\| what \| Putnext \| peer \|.*\n(?:\|.*\n)*\nMeasured on.*$/m

/** @param {Bench} bench @param {string} folder @returns {Run[]} the saved runs and their repeats */
export function allRuns(bench, folder = SAVED) {
  return [folder, join(folder, REPEATS)]
    .filter(path => existsSync(path))
    .flatMap(path => savedRuns(bench, path).map(({ run }) => run))
}

/** @returns {Ratios} */
export function secondMachineRatios() {
  return JSON.parse(readFileSync(SECOND_MACHINE, 'utf8')).ratios
}

/**
 * @param {Bench} bench @param {readonly Run[]} runs @param {Ratios} elsewhere @param {string} text of the README
 * @returns {string} with the table of speeds and the sentence on its machine written anew
 */
export function withSpeeds(bench, runs, elsewhere, text) {
  if (!GENERATED.test(text)) throw new Error('the README has no table of speeds')
  const measured = ROWS.map(row => ({ row, results: resultsOf(bench, runs, row) }))
  const rows = measured.map(({ row, results }) => [
    row.title,
    `${rangeOf(results.flatMap(({ own }) => own))} ${row.unit}`,
    row.peer,
    rangeOf([...results.flatMap(({ ratios }) => ratios), ...(elsewhere[row.path] ?? [])]),
  ])
  const used = measured.flatMap(({ results }) => results.map(({ run }) => run))
  const counts = measured.map(({ results }) => results.length)
  const sentence =
    `Measured on ${machineText(used)}. ` +
    `A range spans all rounds of ${spanOf(counts, String)} ${Math.max(...counts) === 1 ? 'run' : 'runs'}` +
    `${Object.keys(elsewhere).length > 0 ? '; the ratios of `node:http` also cover a run on a second machine' : ''}.`
  return text.replace(GENERATED, () => `${bench.markdownTable({ head: HEAD, rows })}\n\n${sentence}`)
}

/** The rounds of each run that has both Putnext and the peer. @param {Bench} bench @param {readonly Run[]} runs @param {Row} row */
function resultsOf(bench, runs, { path }) {
  const [kind, scenario = '', arm = '', figure = '', peer = ''] = path.split(' / ')
  const results = runs.flatMap(run => {
    const [own, other] = [arm, peer].map(name => bench.roundsOf(run.figures, scenario, name, figure))
    if (run.kind !== kind || own === undefined || other === undefined) return []
    return [{ run, own, ratios: bench.compareCommon(own, other).samples }]
  })
  if (results.length === 0) throw new Error(`no saved run has ${path}`)
  return results
}

/** With two digits, since rounds differ too much for more. @param {readonly number[]} values */
function rangeOf(values) {
  const options = { minimumSignificantDigits: 2, maximumSignificantDigits: 2 }
  return spanOf(values.filter(Number.isFinite), end => end.toLocaleString('en', options))
}

/** @param {readonly number[]} values @param {(end: number) => string} textOf */
function spanOf(values, textOf) {
  return [...new Set([Math.min(...values), Math.max(...values)].map(textOf))].join(' to ')
}
