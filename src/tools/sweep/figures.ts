/** The titles and units of the figures in a sweep's tables, and the places of their plots on its page. */

/** The sections of the page, in order. */
export const SECTIONS = ['Completion times', 'Throughput', 'Delay and loss', 'Links', 'More figures'] as const

export interface FigureStyle {
  readonly title: string
  /** `bit/s` and `B` get a prefix that suits the values. Empty for a plain number. */
  readonly unit: string
  /** The label of the y axis of a plain number. */
  readonly noun: string
  /** Null for a figure that mostly repeats the lab file. Its plot is not on the page, but programs may expect its file. */
  readonly section: (typeof SECTIONS)[number] | null
  /** Its place in the section. */
  readonly rank: number
}

type Entry = readonly [title: string, unit: string, section: FigureStyle['section']]
type Entries = Readonly<Record<string, Entry>>

const [COMPLETION, THROUGHPUT, DELAY, LINKS, MORE] = SECTIONS
const UNITS = ['bit/s', 'B', 'ms', 's', '%']

const times = (prefix: string, title: string, section: FigureStyle['section']): Entries => ({
  [`${prefix}p50Ms`]: [`${title}, median`, 'ms', section],
  [`${prefix}p99Ms`]: [`${title}, 99th percentile`, 'ms', section],
  [`${prefix}meanMs`]: [`${title}, mean`, 'ms', MORE],
  [`${prefix}p90Ms`]: [`${title}, 90th percentile`, 'ms', MORE],
  [`${prefix}maxMs`]: [`${title}, maximum`, 'ms', MORE],
  [`${prefix}minMs`]: [`${title}, minimum`, 'ms', MORE],
})

const transfer = (suffix: string): Entries => ({
  bitsPerSecond: [`Throughput${suffix}`, 'bit/s', THROUGHPUT],
  lostPercent: [`Lost datagrams${suffix}`, '%', DELAY],
  jitterMs: [`Jitter${suffix}`, 'ms', MORE],
  retransmits: [`Retransmissions${suffix}`, 'segments', MORE],
})

const KINDS: Readonly<Record<string, Entries>> = {
  iperf: {
    ...transfer(''),
    received: ['Data received', 'B', null],
    sent: ['Data sent', 'B', null],
    seconds: ['Duration of the measurement', 's', null],
  },
  flows: {
    ...times('completion.', 'Flow completion time', COMPLETION),
    unfinished: ['Unfinished flows', 'flows', COMPLETION],
    ...transfer(' of a workload'),
    jainIndex: ["Fairness within a workload, Jain's index", 'index', THROUGHPUT],
    ...times('delay.', 'One-way delay', DELAY),
  },
  total: {
    bitsPerSecond: ['Throughput of all flows together', 'bit/s', THROUGHPUT],
    jainIndex: ["Fairness among all flows with a duration, Jain's index", 'index', THROUGHPUT],
  },
  link: {
    usePercent: ['Link utilisation', '%', LINKS],
    drops: ['Packets dropped by the queue', 'packets', LINKS],
    marks: ['Packets marked with ECN', 'packets', LINKS],
    ...times('queueDelay.', 'Queueing delay', LINKS),
  },
}

const requests = (kind: string): Entries => ({
  ...times('', kind === 'ping' ? 'Round-trip time of pings' : `Response time of ${kind}`, DELAY),
  answered: [`Answered requests of ${kind}`, 'requests', DELAY],
  late: [`Answers to ${kind} after the timeout`, 'requests', DELAY],
  sent: [`Sent requests of ${kind}`, 'requests', null],
})

/** @param column - has the prefix `flow.` if a variable has the figure's name @returns null if it gets no plot */
export function figureStyle(kind: string, column: string): FigureStyle | null {
  const figure = column.replace(/^flow\./, '')
  const entries = KINDS[kind] ?? requests(kind)
  const entry = entries[figure]
  if (entry === undefined) return null
  const [title, unit, section] = entry
  const isUnit = UNITS.includes(unit)
  const rank = Object.keys(entries).indexOf(figure)
  return { title, unit: isUnit ? unit : '', noun: isUnit ? '' : unit, section, rank }
}

/** The unit in which to show values up to `most`, and its size in the figure's own unit. */
export function scaledUnit(unit: string, most: number): [unit: string, size: number] {
  if (unit !== 'bit/s' && unit !== 'B') return [unit, 1]
  const [base, prefixes] = unit === 'B' ? [1_024, ['', 'Ki', 'Mi', 'Gi']] : [1_000, ['', 'k', 'M', 'G']]
  const power = Math.max(
    0,
    prefixes.findLastIndex((_, at) => most >= base ** at),
  )
  return [prefixes[power] + unit, base ** power]
}
