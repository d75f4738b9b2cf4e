// Translates a lab into the input of play.cc, so that each experiment is described only once.

/**
 * @typedef {ReturnType<typeof import('../../../src/entry/lab.ts').parseLab>} Lab
 * @typedef {Pick<import('../../../src/lab/flows/reports.ts').FlowResult, 'from' | 'to' | 'startMs' | 'sizeBytes'>} Flow
 */

/** @type {Readonly<Record<string, number>>} Factors to µs and bit/s. */
const UNITS = { '': 1, ms: 1e3, s: 1e6, kbit: 1e3, mbit: 1e6 }
/** Time after which ns-3 gives up flows with a size, in µs. */
const TIMEOUT_US = 120e6

/** @param {unknown} text */
function amountOf(text) {
  const [, digits, unit = '?'] = /^([\d.]+)([a-z]*)$/.exec(String(text)) ?? []
  const factor = UNITS[unit]
  if (factor === undefined) throw new Error(`"${text}" cannot be translated for ns-3`)
  return Number(digits) * factor
}

/** @param {object} settings @param {readonly string[]} known */
function refuseOthers(settings, known) {
  const other = Object.keys(settings).find(key => !known.includes(key))
  if (other !== undefined) throw new Error(`"${other}" cannot be translated for ns-3`)
}

/** @param {Lab['links'][number]} link */
function linkOrder({ ends, impair }) {
  const nodes = ends.map(({ node }) => node).join(' ')
  if (impair === null) return `link ${nodes}`
  refuseOthers(impair, ['delay', 'rate', 'limit', 'queue', 'ecn'])
  const { delay, rate, limit, queue = 'droptail' } = impair
  return `bottleneck ${nodes} ${amountOf(delay)} ${amountOf(rate)} ${amountOf(limit)} ${queue}`
}

/** @param {NonNullable<Lab['events']>[number]} event @returns {string[]} */
function eventOrders({ atMs, action, targets, options }) {
  if (action === 'impair') {
    refuseOthers(options, ['keep', 'rate'])
    return [`rate ${atMs * 1e3} ${amountOf(options['rate'])}`]
  }
  if (action !== 'flows') throw new Error(`"${action}" cannot be translated for ns-3`)
  if (options['udp'] === undefined) return []
  const bytes = amountOf(options['datagram'])
  return [`probe ${targets.join(' ')} ${atMs * 1e3} ${(8e6 * bytes) / amountOf(options['rate'])} ${bytes}`]
}

/**
 * @param {Lab} lab its first event starts the TCP flows, at 0 s
 * @param {readonly Flow[]} flows these flows, as Putnext has played them
 * @returns {string[]}
 */
export function ordersOf({ links, events = [] }, flows) {
  const [first] = events
  const hasSizes = flows.some(({ sizeBytes }) => sizeBytes !== null)
  const endUs = hasSizes ? TIMEOUT_US : amountOf(`${first?.forMs}ms`)
  return [
    `period ${amountOf(first?.options['warmup'] ?? 0)} ${endUs}`,
    ...links.map(linkOrder),
    ...events.flatMap(eventOrders),
    ...flows.map(
      ({ from, to, startMs, sizeBytes }) =>
        `tcp ${from} ${to} ${Math.round(Number(startMs) * 1e3)} ${sizeBytes ?? 0}`,
    ),
  ]
}
