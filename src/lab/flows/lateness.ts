/** Decides when a workload in real time was so late that its results could differ. Pure. */

import type { Deviation } from '../../stack/base/verdict.ts'
import type { WorkloadRecords } from './play.ts'

type Lateness = Omit<Deviation, 'lastMs' | 'place'>

/** Least tolerance for the start of a flow, as for a link, and for the beginning of a whole workload; in µs. */
const [START_US, BEGINNING_US] = [1_000, 100_000]
/** The share of its own duration by which a flow may start late, with a size and without one. */
const [OF_COMPLETION, OF_DURATION] = [0.1, 0.01]
/** The share of the flows or datagrams that may be late. The 99th percentile is the highest that is reported. */
const LATE_SHARE = 0.01

const REMEDY = 'stop other work on the machine, send less, or simulate the lab in virtual time'

const formatMs = (us: number): string => `${(us / 1_000).toFixed(1)} ms`

/** A workload waits for the events before it, and then begins as a whole. */
export function lateStart(lateUs: number, forUs: number | null): Lateness | null {
  if (lateUs <= Math.max(BEGINNING_US, OF_DURATION * (forUs ?? 0))) return null
  const text = `played ${formatMs(lateUs)} late, because earlier events were slow`
  return { kind: 'late', count: 1, unit: 'event', text, remedy: 'give it a later time than those events' }
}

/** A workload waits for its connections. That matters only beside other events. */
export function lateConnections(lateUs: number, events: number): Lateness | null {
  if (lateUs <= BEGINNING_US || events < 2) return null
  const text = `played ${formatMs(lateUs)} late, because its connections were not open yet`
  const remedy = 'give it a later time, at least 1 s after the start and after any fault'
  return { kind: 'late', count: 1, unit: 'event', text, remedy }
}

/**
 * @param forUs - the duration of flows without a size; null if they have sizes
 * @param isShifted - true if a late flow keeps its whole duration, as that of `iperf` does
 */
export function lateFlows(
  { sent, received }: Pick<WorkloadRecords, 'sent' | 'received'>,
  forUs: number | null,
  isShifted = false,
): Lateness | null {
  let [flows, late, datagrams, lateDatagrams, worstUs] = [0, 0, 0, 0, 0]
  for (const flow of sent) {
    if (flow === undefined) continue
    const completionUs = (received[flow.id]?.lastUs ?? Number.POSITIVE_INFINITY) - flow.startUs
    const toleranceUs = forUs === null ? OF_COMPLETION * completionUs : OF_DURATION * forUs
    flows++
    if (flow.lateUs > Math.max(isShifted ? BEGINNING_US : START_US, toleranceUs)) late++
    datagrams += flow.datagrams
    lateDatagrams += flow.lateDatagrams
    worstUs = Math.max(worstUs, flow.lateUs)
  }
  const size = `by up to ${formatMs(worstUs)}`
  const common = { kind: 'late', remedy: REMEDY } as const
  if (lateDatagrams > LATE_SHARE * datagrams)
    return { ...common, count: lateDatagrams, unit: 'datagram', text: `of ${datagrams} sent late, ${size}` }
  if (late <= LATE_SHARE * flows) return null
  return { ...common, count: late, unit: 'flow', text: `of ${flows} behind schedule, ${size}` }
}
