// The README's table of speed: a few jobs, each with its conditions, compared in words.
// It keeps jobs in which Putnext is slower.

import { estimateOf, orderOf, twoDigits } from './estimates.mjs'
import { measuredOn } from './origin.mjs'
import { toldOf } from './summary.mjs'

/**
 * @typedef {import('./marks.mjs').Bench} Bench
 * @typedef {import('./marks.mjs').Told} Told
 * @typedef {import('./summary.mjs').Row} Row
 */

/** @type {readonly Row[]} */
export const HEADLINES = [
  [
    'Receive one TCP stream from Linux with the message API, in packets of 64 KiB',
    'tcp / bulk / node / receive Gbit/s',
    ' Gbit/s',
    { gvisor: "gVisor's stack of 2022" },
  ],
  [
    'The same through an empty packet module',
    'tcp / modules / packet / receive Gbit/s',
    ' Gbit/s',
    { none: 'no module' },
  ],
  [
    'The same through an empty connection module',
    'tcp / modules / connection / receive Gbit/s',
    ' Gbit/s',
    { none: 'no module' },
  ],
  [
    'The same without a module, in packets of 1,500 bytes',
    'tcp / plain / node / receive Gbit/s',
    ' Gbit/s',
    { gvisor: 'that gVisor', ceiling: 'a minimal TCP in C' },
  ],
  [
    'Answer small requests with `node:http`, on 50 connections',
    'http / http1 / stack / calls/s, 50 in flight',
    '/s',
    { kernel: "Linux's sockets" },
  ],
  [
    'Run `putnext exec -- curl` for one small page, from start to exit',
    'exec / start / putnext / curl ms',
    ' ms',
    { pasta: 'pasta' },
  ],
]

/** A smaller lead is given in per cent. */
const CLOSE = 1.15

/**
 * Claims only what the ratio's confidence interval supports.
 * @param {import('./estimates.mjs').Estimate} ratio of the speeds @param {string} name of the alternative
 */
export function inWords({ value, interval }, name) {
  const order = orderOf({ value, interval })
  if (order === 'level') return `about as fast as ${name}`
  if (order === 'unclear') {
    const range = interval?.map(end => Math.round(end * 100)).join(' to ')
    return range ? `cannot tell: ${range} % as fast as ${name}` : `cannot tell against ${name}`
  }
  if (order === 'slower') return `${Math.round(value * 100)} % as fast as ${name}`
  return value < CLOSE
    ? `${Math.round((value - 1) * 100)} % faster than ${name}`
    : `${twoDigits(value)} times as fast as ${name}`
}

/** @param {Bench} bench @param {readonly Told[]} saved @returns {string} the rows that have a run, and their machine */
export function headlinesText(bench, saved) {
  const measured = HEADLINES.flatMap(row => {
    const [title, , unit, rivals] = row
    const told = toldOf(saved, row)
    const own = estimateOf(bench, told?.run, row)
    if (told === undefined || own === null) return []
    const compared = Object.entries(rivals).flatMap(([rival, name]) => {
      const ratio = estimateOf(bench, told.run, row, rival)
      return ratio === null ? [] : [inWords(ratio, name)]
    })
    return [{ told, cells: [title, twoDigits(own.value) + unit, compared.join('; ')] }]
  })
  const table = bench.markdownTable({
    head: ['Job', 'Putnext', 'In comparison'],
    rows: measured.map(({ cells }) => cells),
  })
  return `${table}\n\n${measuredOn(measured.map(({ told }) => told))}`
}
