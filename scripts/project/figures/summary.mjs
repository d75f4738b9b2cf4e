// The table that opens docs/benchmarks.md, and its shorter copy in the README. The rows are chosen by use and not by
// their results, and each shows every alternative that is listed for it.

import { compareRow, estimateOf, intervalText, orderOf, spreadOf, twoDigits } from './estimates.mjs'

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

/** @satisfies {Record<string, Row>} */
const ROWS = {
  receive: ['Bulk TCP, receiving', 'tcp / bulk / node / receive Gbit/s', ' Gbit/s', STACKS],
  send: ['Bulk TCP, sending one cached buffer', 'tcp / bulk / node / send Gbit/s', ' Gbit/s', STACKS],
  socket: [
    'Bulk TCP, `net.Socket` at both ends',
    'tcp / pair / duplex / Gbit/s',
    ' Gbit/s',
    { nodenet: '`node:net`', kernel: 'C on Linux' },
  ],
  plainReceive: [
    'TCP without offload, receiving',
    'tcp / plain / node / receive Gbit/s',
    ' Gbit/s',
    PLAIN_STACKS,
  ],
  plainSend: ['TCP without offload, sending', 'tcp / plain / node / send Gbit/s', ' Gbit/s', PLAIN_STACKS],
  udp: ['UDP echoes, 64 in flight', 'udp / udp / default / windowPerSecond', '/s', ALL_STACKS],
  roundTrip: ['UDP round trip', 'udp / udp / default / pingpongP50Us', ' µs', ALL_STACKS],
  http: ['`node:http`, one request at a time', 'http / http1 / stack / calls/s, one at a time', '/s', LINUX],
  httpBusy: ['`node:http`, 50 connections', 'http / http1 / stack / calls/s, 50 in flight', '/s', LINUX],
  exec: ['`putnext exec -- curl`, start to exit', 'exec / start / putnext / curl ms', ' ms', RELAYS],
  download: ['`putnext exec`, one download', 'exec / bulk / putnext / receive Gbit/s', ' Gbit/s', RELAYS],
  connections: ['`putnext exec`, new connections', 'exec / turns / putnext / connections/s', '/s', RELAYS],
  hosts: ['Starting a lab of 100 Linux hosts', 'labs / segment / linux / up, s', ' s', MININET],
  stacks: ['Starting a lab of 100 Putnext stacks', 'labs / segment / stack / up, s', ' s', MININET],
  shared: ['Starting 100 stacks in shared processes', 'labs / segment / shared / up, s', ' s', MININET],
  large: ['Starting 1,000 stacks in shared processes', 'labs / segments / large / up, s', ' s', {}],
  memory: [
    'Memory of a stack with its own process',
    'labs / segment / stack / PSS per node, MiB',
    ' MiB',
    {},
  ],
  sharedMemory: [
    'Memory of a stack in a shared process',
    'labs / segment / shared / PSS per node, MiB',
    ' MiB',
    {},
  ],
  shortDelay: ["Error of a link's delay of 200 µs", 'link / delay / 200µs / error µs', ' µs', {}],
  delay: ["Error of a link's delay of 20 ms", 'link / delay / 20ms / error µs', ' µs', {}],
  copy: [
    'Sending from 4 MiB of data, with one copy of each byte',
    'copies / 65536 bytes / extra-copy / gbitPerSecond',
    ' Gbit/s',
    { standard: 'no copy' },
  ],
  module: [
    'An empty built-in module, for each message',
    'modules / modules / each module / nanoseconds',
    ' ns',
    {},
  ],
  ownModule: [
    'An empty module of your own, for each message',
    'modules / modules / each module of your own / nanoseconds',
    ' ns',
    {},
  ],
  rpc: ['RPC round trip', 'rpc / turns / stack / p50 µs', ' µs', { libtirpc: 'libtirpc', grpc: 'grpc-js' }],
  store: [
    'Replicated store, commits of 1 client',
    'store / members / grpc / commits/s, 1 client',
    '/s',
    ETCD,
  ],
  storeBusy: [
    'Replicated store, commits of 256 clients',
    'store / members / grpc / commits/s, 256 clients',
    '/s',
    ETCD,
  ],
}
/** @type {readonly Row[]} */
export const ALL_ROWS = Object.values(ROWS)

/**
 * The rows that the README repeats, and that are taken twice: nodes in namespaces, copies, modules, and then the
 * programs on the stack. Where a use has several rows, this takes a hard one for Putnext.
 * @type {readonly Row[]}
 */
export const HEADLINES = [
  ...[ROWS.stacks, ROWS.shared, ROWS.shortDelay, ROWS.plainReceive],
  ...[ROWS.copy, ROWS.socket],
  ...[ROWS.module, ROWS.ownModule],
  ...[ROWS.http, ROWS.exec, ROWS.store],
]

const HEAD = ['job', 'Putnext', 'faster than', 'level with', 'slower than']
const NO_RUN = 'not measured yet'

/** @param {readonly Told[]} saved @param {Row} row @returns {Told | undefined} */
function toldOf(saved, [, path]) {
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
  if (own === null) return { cells: [title, gapOf(arm)?.kind ?? NO_RUN, '', '', ''], notes }
  /** @type {Record<'faster' | 'level' | 'slower', string[]>} */
  const columns = { faster: [], level: [], slower: [] }
  for (const [rival, name] of Object.entries(rivals)) {
    const first = estimateOf(bench, told?.run, row, rival)
    if (first === null) {
      if (gapOf(rival) === undefined) notes.push(`${title}, ${name}: ${NO_RUN}`)
      continue
    }
    const { values, interval } = spreadOf(first, estimateOf(bench, told?.again?.run, row, rival), true)
    const ratio = `${name} ${values.map(value => `${twoDigits(value)}×`).join(' and ')}`
    if (!interval) notes.push(`${title}, ${ratio}: too few rounds to tell`)
    else columns[orderOf(interval)].push(`${ratio} ${intervalText(interval)}`)
  }
  // In a row with ratios, the ratios are the result that a second run has to confirm.
  const { values } = spreadOf(
    own,
    Object.keys(rivals).length > 0 ? null : estimateOf(bench, told?.again?.run, row),
  )
  const compared = Object.values(columns).map(column => column.join(', '))
  return { cells: [title, values.map(twoDigits).join(' and ') + unit, ...compared], notes }
}

/** @param {Bench} bench @param {readonly Told[]} saved @param {readonly Row[]} rows @returns {string} the table of both runs of each row */
export function twiceText(bench, saved, rows = HEADLINES) {
  const compared = rows.map(row => {
    const { run, again } = toldOf(saved, row) ?? {}
    const [first = 0, second = 0] = [run, again?.run].map(one => Date.parse(one?.machine.startedAt ?? ''))
    const minutes = String(Math.round(Math.abs(second - first) / 60_000))
    return compareRow(bench, row, run, again?.run).map(({ cells }) => [...cells, minutes])
  })
  if (compared.flat().length === 0) return 'The saved runs have no second run yet.'
  const head = ['job', 'against', 'first run', 'second run', 'the runs', 'minutes apart']
  const once = rows
    .filter((_, at) => compared[at]?.length === 0)
    .map(([title]) => `- ${title}: no second run yet`)
  return [bench.markdownTable({ head, rows: compared.flat() }), once.join('\n')].join('\n\n').trimEnd()
}

/** @param {Bench} bench @param {readonly Told[]} saved @param {readonly Row[]} rows @returns {string} the table, and why figures are missing */
export function summaryText(bench, saved, rows = ALL_ROWS) {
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
