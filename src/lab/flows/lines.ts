/** The results of workloads, as lines of text. */

import { counted, decimalBytesText } from '../../stack/base/text/quantities.ts'
import { flowTitle } from '../player/flow-names.ts'
import type { ResultLine } from '../player/player.ts'
import type { RoundTripFigures } from '../player/round-trips.ts'
import { type IperfFigures, iperfNotes } from './iperf-plan.ts'
import type { FlowLimit, FlowResult, RunTotal, WorkloadFigures, WorkloadReport } from './reports.ts'

const rateText = (bitsPerSecond: number): string => `${Number((bitsPerSecond / 1e6).toPrecision(3))} Mbit/s`

const fairness = (index: number | null, flows: number): string[] =>
  index === null || flows < 2 ? [] : [`Jain's index ${index.toFixed(3)}`]

function timesText(label: string, times: RoundTripFigures | null): string[] {
  if (times === null || times.minMs === null) return []
  const formatMs = (ms: number | null): string =>
    ms === null ? 'unknown' : `${Number(ms.toPrecision(4))} ms`
  const { meanMs, p50Ms, p99Ms, maxMs } = times
  return [
    `${label}: mean ${formatMs(meanMs)}, p50 ${formatMs(p50Ms)}, p99 ${formatMs(p99Ms)}, max ${formatMs(maxMs)}`,
  ]
}

const CAUSES: Readonly<Record<FlowLimit['cause'], string>> = {
  rate: "a link's rate",
  loss: 'loss',
  window: "the receiver's window",
  program: 'the rate of its writes',
  'round-trip': 'the round trip',
  'send-buffer': 'the send buffer',
  'slow-start': 'slow start',
  path: 'a path that does not deliver',
  idle: 'a lack of data',
  unknown: 'an unknown cause',
}

/** The end of an `iperf` line. The remark on a capped sender says more than its cause would. */
export const limitNote = ({ limit, isCapped }: Pick<IperfFigures, 'limit' | 'isCapped'>): string =>
  limit === null || isCapped ? '' : `, limited by ${CAUSES[limit.cause]}`

function limitsText({ limits, flows, isCapped }: WorkloadFigures): string[] {
  if (limits.length === 0 || isCapped) return []
  if (limits[0]!.flows === flows) return [`limited by ${CAUSES[limits[0]!.cause]}`]
  return [
    limits
      .map(({ cause, flows }, at) => `${flows}${at === 0 ? ' limited' : ''} by ${CAUSES[cause]}`)
      .join(', '),
  ]
}

/** Counts the unfinished flows, and gives their most frequent reason. */
function unfinishedText(each: readonly FlowResult[]): string[] {
  const reasons = new Map<string, number>()
  for (const { unfinished } of each)
    if (unfinished !== null) reasons.set(unfinished, (reasons.get(unfinished) ?? 0) + 1)
  const [most] = [...reasons].sort(([, a], [, b]) => b - a)
  if (most === undefined) return []
  const all = [...reasons.values()].reduce((sum, count) => sum + count)
  return [`${all} unfinished (${most[1] === all ? '' : `${most[1]} of them: `}${most[0]})`]
}

function sizesText({ sizes }: WorkloadReport): string {
  if (sizes === undefined) return ''
  const [mean, largest] = [Math.round(sizes.meanBytes), sizes.maxBytes].map(decimalBytesText)
  return `; sizes from ${sizes.file}: mean ${mean}, largest ${largest}`
}

export function workloadLine(report: WorkloadReport): ResultLine {
  const title = flowTitle('flows', report)
  if (report.failed !== null)
    return { text: `${title}: ${report.failed}${sizesText(report)}`, isProblem: true }
  const { flows, each, bitsPerSecond, jainIndex, retransmits, completion, delay } = report
  const head = [
    counted(flows, 'flow'),
    ...unfinishedText(each),
    rateText(bitsPerSecond),
    ...(completion === null ? fairness(jainIndex, flows) : []),
    ...(retransmits === null ? [] : [`${retransmits} sent again`]),
    ...limitsText(report),
  ].join(', ')
  const times = [...timesText('completion', completion), ...timesText('delay', delay)]
  const text = `${title}: ${[head + iperfNotes(report), ...times].join('; ')}${sizesText(report)}`
  return { text, isProblem: report.unfinished > 0 }
}

/** @returns no line unless the run has several events with flows */
export function totalLines(total: RunTotal | null, events: number): ResultLine[] {
  if (total === null || events < 2) return []
  const { flows, seconds, bitsPerSecond, jainIndex } = total
  const parts = [`${rateText(bitsPerSecond)} over ${seconds.toFixed(3)} s`, ...fairness(jainIndex, flows)]
  return [{ text: `all ${flows} flows: ${parts.join(', ')}`, isProblem: false }]
}
