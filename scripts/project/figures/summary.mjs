// The table that opens docs/benchmarks.md, and its shorter copy in the README. The rows are chosen by use and not by
// their results, and each shows every alternative that is listed for it.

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
  send: ['Bulk TCP, sending', 'tcp / bulk / node / send Gbit/s', ' Gbit/s', STACKS],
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
  module: [
    'One more built-in module in the path',
    'modules / modules / each module / nanoseconds',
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
/** The rows that the README repeats. Where a use has several rows, this takes a hard one for Putnext. */
export const HEADLINES = [ROWS.socket, ROWS.plainReceive, ROWS.http, ROWS.exec, ROWS.stacks, ROWS.store]

const HEAD = ['job', 'Putnext', 'faster than', 'level with', 'slower than']
const NO_RUN = 'not measured yet'

/** Rounds differ too much for more. @param {number} value */
const twoDigits = value =>
  value.toLocaleString('en', { minimumSignificantDigits: 2, maximumSignificantDigits: 2 })

/** @param {readonly Told[]} saved @param {Row} row @returns {Told | undefined} */
function toldOf(saved, [, path]) {
  const [kind, name] = path.split(' / ')
  return saved.find(({ run, scenario }) => run.kind === kind && scenario.name === name)
}

/** @param {Bench} bench @param {Told | undefined} told @param {Row} row @returns {{ cells: string[], notes: string[] }} */
function describeRow(bench, told, [title, path, unit, rivals]) {
  const [, scenario = '', arm = '', figure = ''] = path.split(' / ')
  const roundsOf = (/** @type {string} */ of) =>
    bench.roundsOf(told?.run.figures ?? [], scenario, of, figure) ?? []
  const gapOf = (/** @type {string} */ of) => bench.gapOf(told?.run.gaps ?? [], scenario, of, figure)
  const notes = Object.entries({ [arm]: 'Putnext', ...rivals }).flatMap(([of, name]) => {
    const gap = gapOf(of)
    return gap === undefined ? [] : [`${title}, ${name}: ${gap.kind} (${gap.reason})`]
  })
  const own = roundsOf(arm)
  if (!own.some(Number.isFinite)) return { cells: [title, gapOf(arm)?.kind ?? NO_RUN, '', '', ''], notes }
  /** @type {Record<'faster' | 'level' | 'slower', string[]>} */
  const columns = { faster: [], level: [], slower: [] }
  for (const [rival, name] of Object.entries(rivals)) {
    const other = roundsOf(rival)
    if (!other.some((value, round) => Number.isFinite(value) && Number.isFinite(own[round]))) {
      if (gapOf(rival) === undefined) notes.push(`${title}, ${name}: ${NO_RUN}`)
      continue
    }
    const isRate = bench.figureInfo(figure).better === 'more'
    const { medianOfRatios, interval } = isRate
      ? bench.compareCommon(own, other)
      : bench.compareCommon(other, own)
    const ratio = `${name} ${twoDigits(medianOfRatios)}×`
    if (!interval) notes.push(`${title}, ${ratio}: too few rounds to tell`)
    else {
      const [low, high] = interval
      columns[low > 1 ? 'faster' : high < 1 ? 'slower' : 'level'].push(
        `${ratio} (${interval.map(twoDigits).join('–')})`,
      )
    }
  }
  const compared = Object.values(columns).map(column => column.join(', '))
  return { cells: [title, twoDigits(bench.median(own)) + unit, ...compared], notes }
}

/** @param {Bench} bench @param {readonly Told[]} saved @param {readonly Row[]} rows @returns {string} the table, and why figures are missing */
export function summaryText(bench, saved, rows = Object.values(ROWS)) {
  const described = rows.map(row => describeRow(bench, toldOf(saved, row), row))
  const notes = described.flatMap(one => one.notes).map(note => `- ${note.replace(/\s+/g, ' ')}`)
  const table = bench.markdownTable({ head: HEAD, rows: described.map(({ cells }) => cells) })
  return notes.length === 0 ? table : `${table}\n\n${notes.join('\n')}`
}

/** @param {readonly Told[]} saved @returns {string} the alternatives whose versions the runs have recorded */
export function rivalVersions(saved) {
  const titles = Object.values(ROWS).flatMap(row =>
    (toldOf(saved, row)?.scenario.arms ?? [])
      .filter(({ name }) => name in row[3])
      .map(({ title }) => title.split(',')[0] ?? ''),
  )
  return [...new Set(titles.filter(title => /\d[._]\d/.test(title)))].join(', ')
}
