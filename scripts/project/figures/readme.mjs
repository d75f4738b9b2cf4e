// The speeds in the README. A row shows every peer that ran beside it, and each load stands with its opposite, so
// that the choice cannot flatter. The README has no marks: the table and the text below it are found by their words.

import { machineText } from './marks.mjs'

/**
 * @typedef {import('./marks.mjs').Bench} Bench
 * @typedef {import('./marks.mjs').Told} Told
 */

export const README = 'README.md'

/** Titles of the columns, by arm. */
const PEERS = { kernel: "Linux's sockets", ceiling: 'minimal C', gvisor: 'gVisor', lwip: 'lwIP' }
/** Title, unit and path as in a mark. Larger is better in each. @type {readonly [string, string, string][]} */
const ROWS = [
  ['TCP between two nodes, `net.Socket`', ' Gbit/s', 'tcp / pair / duplex / Gbit/s'],
  ['TCP between two nodes, messages', ' Gbit/s', 'tcp / pair / messages / Gbit/s'],
  ['TCP, receiving', ' Gbit/s', 'tcp / bulk / node / receive Gbit/s'],
  ['TCP, sending', ' Gbit/s', 'tcp / bulk / node / send Gbit/s'],
  ['TCP without offload, receiving', ' Gbit/s', 'tcp / plain / node / receive Gbit/s'],
  ['TCP without offload, sending', ' Gbit/s', 'tcp / plain / node / send Gbit/s'],
  ['UDP echoes, one at a time', '/s', 'udp / udp / node / pingpongPerSecond'],
  ['UDP echoes, 64 in flight', '/s', 'udp / udp / node / windowPerSecond'],
  ['`node:http`, one at a time', '/s', 'http / http1 / stack / calls/s, one at a time'],
  ['`node:http`, 50 in flight', '/s', 'http / http1 / stack / calls/s, 50 in flight'],
]
const NULL_CALLS = 'rpc / flight / stack / calls/s'
const LARGE_REPLIES = 'rpc / blobs / stack / Gbit/s, one at a time'

const HEAD = ['what', 'Putnext', ...Object.values(PEERS).map(title => `× ${title}`)]
const TABLE = /^\| what \| Putnext \|.*(?:\n\|.*)*/m
const SENTENCES = /RPC has .* Node\.js [\d.]+/

/**
 * @param {Bench} bench @param {readonly Told[]} saved @param {string} text of the README
 * @returns {string} with the table of speeds and the sentences on RPC and the machine written anew
 */
export function withSpeeds(bench, saved, text) {
  if (!TABLE.test(text) || !SENTENCES.test(text)) throw new Error('the README has no table of speeds')
  const at = (/** @type {string} */ path) => speedAt(bench, saved, path)
  const rows = ROWS.map(([title, unit, path]) => {
    const { median, against } = at(path)
    return [title, median + unit, ...Object.keys(PEERS).map(against)]
  })
  const runs = [...ROWS.map(([, , path]) => path), NULL_CALLS, LARGE_REPLIES].map(path => at(path).run)
  const sentences =
    `RPC has ${at(NULL_CALLS).against('libtirpc')} times libtirpc's speed with 32 null calls in flight, ` +
    `and ${at(LARGE_REPLIES).against('libtirpc')} with single replies of 1 MiB. Measured on ${machineText(runs)}.`
  return text
    .replace(TABLE, () => bench.markdownTable({ head: HEAD, rows }))
    .replace(SENTENCES, () => sentences)
}

/** @param {Bench} bench @param {readonly Told[]} saved @param {string} path */
function speedAt(bench, saved, path) {
  const [kind, name = '', arm = '', figure = ''] = path.split(' / ')
  const run = saved.find(one => one.run.kind === kind && one.scenario.name === name)?.run
  const own = bench.roundsOf(run?.figures ?? [], name, arm, figure)
  if (run === undefined || own === undefined) throw new Error(`no saved run has ${path}`)
  const against = (/** @type {string} */ peer) => {
    const other = bench.roundsOf(run.figures, name, peer, figure)
    if (other === undefined) return '–'
    const { medianOfRatios, interval } = bench.compareCommon(own, other)
    return `${twoDigits(medianOfRatios)} (${interval?.map(twoDigits).join('–') ?? 'too few rounds'})`
  }
  return { run, median: twoDigits(bench.median(own)), against }
}

/** Rounds differ too much for more. @param {number} value */
function twoDigits(value) {
  return value.toLocaleString('en', { minimumSignificantDigits: 2, maximumSignificantDigits: 2 })
}
