// The tables of docs/benchmarks.md. The rows are chosen by use and not by their results, and each shows every
// alternative that is listed for it.

import { estimateOf, intervalText, orderOf, twoDigits } from './estimates.mjs'

/**
 * @typedef {import('./marks.mjs').Bench} Bench
 * @typedef {import('./marks.mjs').Told} Told
 * @typedef {[title: string, path: string, unit: string, rivals: Record<string, string>]} Row
 *   The path is that of a mark. The rivals are titles by arm.
 */

const STACKS = { kernel: 'Linux', gvisor: 'gVisor', ceiling: 'minimal C' }
const PLAIN_STACKS = { gvisor: 'gVisor', lwip: 'lwIP', ceiling: 'minimal C' }
const ALL_STACKS = { kernel: 'Linux', ...PLAIN_STACKS }
const LINUX = { kernel: 'Linux' }
const RELAYS = { pasta: 'pasta', slirp4netns: 'slirp4netns' }
const MININET = { mininet: 'Mininet' }
const ETCD = { etcd: 'etcd' }
const NO_MODULE = { none: 'no module' }

/** @param {string} kind of module @returns {Row[]} */
const tcpThrough = kind =>
  ['receive', 'send'].map(way => [
    `Bulk TCP, ${way === 'send' ? 'sending' : 'receiving'} through a ${kind} module`,
    `tcp / modules / ${kind} / ${way} Gbit/s`,
    ' Gbit/s',
    NO_MODULE,
  ])

/** @param {string} kind of module @returns {Row} */
const udpThrough = kind => [
  `UDP echoes through a ${kind} module`,
  `udp / udp / ${kind} / windowPerSecond`,
  '/s',
  { default: 'no module' },
]

/** Each group is one table. @type {Readonly<Record<string, readonly Row[]>>} */
export const GROUPS = {
  stack: [
    ['Bulk TCP, receiving', 'tcp / bulk / node / receive Gbit/s', ' Gbit/s', STACKS],
    ['Bulk TCP, sending one cached buffer', 'tcp / bulk / node / send Gbit/s', ' Gbit/s', STACKS],
    ['TCP without offload, receiving', 'tcp / plain / node / receive Gbit/s', ' Gbit/s', PLAIN_STACKS],
    ['TCP without offload, sending', 'tcp / plain / node / send Gbit/s', ' Gbit/s', PLAIN_STACKS],
    ['UDP echoes, 64 in flight', 'udp / udp / default / windowPerSecond', '/s', ALL_STACKS],
    ['UDP round trip', 'udp / udp / default / pingpongP50Us', ' µs', ALL_STACKS],
  ],
  modules: [
    ...['plain', 'packet', 'connection'].flatMap(tcpThrough),
    ...['plain', 'packet'].map(udpThrough),
    ['Starting 100 stacks with modules', 'labs / segment / modules / up, s', ' s', { shared: 'no module' }],
    ['Memory of one such stack', 'labs / segment / modules / PSS per node, MiB', ' MiB', {}],
  ],
  labs: [
    ['Starting 100 Linux hosts', 'labs / segment / linux / up, s', ' s', MININET],
    ['Starting 100 stacks, each with its own process', 'labs / segment / stack / up, s', ' s', MININET],
    ['Starting 100 stacks in shared processes', 'labs / segment / shared / up, s', ' s', MININET],
    ['Starting 1,000 stacks in shared processes', 'labs / segments / large / up, s', ' s', {}],
    ['Memory of a stack with its own process', 'labs / segment / stack / PSS per node, MiB', ' MiB', {}],
    ['Memory of a stack in a shared process', 'labs / segment / shared / PSS per node, MiB', ' MiB', {}],
  ],
  programs: [
    [
      'Bulk TCP, `net.Socket` at both ends',
      'tcp / pair / duplex / Gbit/s',
      ' Gbit/s',
      { nodenet: '`node:net`', kernel: 'C on Linux' },
    ],
    ['`node:http`, one request at a time', 'http / http1 / stack / calls/s, one at a time', '/s', LINUX],
    ['`node:http`, 50 connections', 'http / http1 / stack / calls/s, 50 in flight', '/s', LINUX],
    ['`putnext exec -- curl`, start to exit', 'exec / start / putnext / curl ms', ' ms', RELAYS],
    ['`putnext exec`, one download', 'exec / bulk / putnext / receive Gbit/s', ' Gbit/s', RELAYS],
    ['`putnext exec`, new connections', 'exec / turns / putnext / connections/s', '/s', RELAYS],
  ],
  distributed: [
    ['RPC round trip', 'rpc / turns / stack / p50 µs', ' µs', { libtirpc: 'libtirpc', grpc: 'grpc-js' }],
    ['Replicated store, commits of 1 client', 'store / members / grpc / commits/s, 1 client', '/s', ETCD],
    [
      'Replicated store, commits of 256 clients',
      'store / members / grpc / commits/s, 256 clients',
      '/s',
      ETCD,
    ],
  ],
}
/** @type {readonly Row[]} */
export const ALL_ROWS = Object.values(GROUPS).flat()

const HEAD = ['job', 'Putnext', 'faster than', 'level with', 'slower than', 'cannot tell']
const NO_RUN = 'not measured yet'

/** @param {readonly Told[]} saved @param {Row} row @returns {Told | undefined} */
export function toldOf(saved, [, path]) {
  const [kind, name] = path.split(' / ')
  return saved.find(({ run, scenario }) => run.kind === kind && scenario.name === name)
}

/** @param {Bench} bench @param {readonly Told[]} saved @returns {Row[]} those with neither a figure nor a reason for its absence */
export const rowsWithoutRun = (bench, saved) =>
  ALL_ROWS.filter(row => describeRow(bench, toldOf(saved, row), row).cells[1] === NO_RUN)

/** @param {Bench} bench @param {Told | undefined} told @param {Row} row @returns {{ cells: string[], notes: string[] }} */
function describeRow(bench, told, row) {
  const [title, path, unit, rivals] = row
  const [, scenario = '', arm = '', figure = ''] = path.split(' / ')
  const gapOf = (/** @type {string} */ of) => bench.gapOf(told?.run.gaps ?? [], scenario, of, figure)
  const notes = Object.entries({ [arm]: 'Putnext', ...rivals }).flatMap(([of, name]) => {
    const gap = gapOf(of)
    return gap === undefined ? [] : [`${title}, ${name}: ${gap.kind} (${gap.reason})`]
  })
  const own = estimateOf(bench, told?.run, row)
  if (own === null) return { cells: [title, gapOf(arm)?.kind ?? NO_RUN, '', '', '', ''], notes }
  /** @type {Record<'faster' | 'level' | 'slower' | 'unclear', string[]>} */
  const columns = { faster: [], level: [], slower: [], unclear: [] }
  for (const [rival, name] of Object.entries(rivals)) {
    const ratio = estimateOf(bench, told?.run, row, rival)
    if (ratio === null) {
      if (gapOf(rival) === undefined) notes.push(`${title}, ${name}: ${NO_RUN}`)
      continue
    }
    const text = `${name} ${twoDigits(ratio.value)}×`
    if (!ratio.interval) notes.push(`${title}, ${text}: too few rounds to tell`)
    else columns[orderOf(ratio)].push(`${text} ${intervalText(ratio.interval)}`)
  }
  const compared = Object.values(columns).map(column => column.join(', '))
  return { cells: [title, twoDigits(own.value) + unit, ...compared], notes }
}

/** @param {Bench} bench @param {readonly Told[]} saved @param {readonly Row[]} rows @returns {string} the table, and why figures are missing */
export function summaryText(bench, saved, rows) {
  const described = rows.map(row => describeRow(bench, toldOf(saved, row), row))
  const notes = described.flatMap(one => one.notes).map(note => `- ${note.replace(/\s+/g, ' ')}`)
  const table = bench.markdownTable({ head: HEAD, rows: described.map(({ cells }) => cells) })
  return notes.length === 0 ? table : `${table}\n\n${notes.join('\n')}`
}

/** @param {readonly Told[]} saved @returns {string} the alternatives whose versions the runs have recorded */
export function rivalVersions(saved) {
  const titles = ALL_ROWS.flatMap(row =>
    (toldOf(saved, row)?.scenario.arms ?? [])
      .filter(({ name }) => name in row[3])
      .map(({ title }) => title.split(',')[0] ?? ''),
  )
  return [...new Set(titles.filter(title => /\d[._]\d/.test(title)))].join(', ')
}
