/** Turns the records of a workload's two ends into its figures. Pure. */

import type { PlannedFlow, ReceivedFlow, SentFlow } from '../../node/flows/orders.ts'
import { plannedFlows } from '../../node/flows/schedule.ts'
import { jainIndex } from '../base/jain-index.ts'
import { AnswerTimes, type RoundTripFigures } from '../player/round-trips.ts'
import { missingBytes } from './altered-data.ts'
import type { WorkloadPlan } from './plan.ts'
import type { WorkloadRecords } from './play.ts'
import type { FlowLimit, FlowResult, RunTotal, WorkloadFigures } from './reports.ts'

/** A workload's part in the total of a run. Times are in µs on the lab's clock. */
export interface MeasuredSpan {
  readonly fromUs: number
  readonly toUs: number
  readonly flows: number
  readonly unfinished: number
  /** The bytes since the latest warm-up of the lab file; null if they are not known. */
  readonly received: number | null
  /** The throughput of each flow that has a duration. */
  readonly rates: readonly number[]
}

interface ObservedFlow {
  readonly planned: PlannedFlow
  readonly sent: SentFlow | undefined
  readonly received: ReceivedFlow | undefined
}

const sumOf = <T>(all: readonly T[], part: (one: T) => number): number =>
  all.reduce((sum, one) => sum + part(one), 0)

const rateOf = (bytes: number, us: number): number => (us > 0 ? (8e6 * bytes) / us : 0)

/** Percentiles by the nearest rank. @param times - null for a flow that is unfinished */
export function completionFigures(times: readonly (number | null)[]): RoundTripFigures {
  const known = Float64Array.from(times.filter(ms => ms !== null)).sort()
  const at = (percent: number): number | null => known[Math.ceil((times.length * percent) / 100) - 1] ?? null
  const isComplete = known.length === times.length && times.length > 0
  const meanMs = isComplete ? known.reduce((sum, ms) => sum + ms, 0) / known.length : null
  return { minMs: known[0] ?? null, meanMs, p50Ms: at(50), p90Ms: at(90), p99Ms: at(99), maxMs: at(100) }
}

const lostShare = (sent: number, arrived: number): number | null =>
  sent === 0 ? null : (100 * Math.max(0, sent - arrived)) / sent

function countCauses(each: readonly FlowResult[]): WorkloadFigures['limits'] {
  const counts = new Map<FlowLimit['cause'], number>()
  for (const { limit } of each)
    if (limit !== null) counts.set(limit.cause, (counts.get(limit.cause) ?? 0) + 1)
  return [...counts].map(([cause, flows]) => ({ cause, flows })).sort((one, other) => other.flows - one.flows)
}

export class WorkloadTally {
  readonly figures: WorkloadFigures
  readonly span: MeasuredSpan
  private readonly plan: WorkloadPlan
  private readonly records: WorkloadRecords
  private readonly isUdp: boolean

  constructor(plan: WorkloadPlan, records: WorkloadRecords, limits: ReadonlyMap<number, FlowLimit>) {
    const { schedule, settings } = plan
    this.plan = plan
    this.records = records
    this.isUdp = settings.transport === 'udp'
    const hasSizes = schedule.sizes !== null
    const seen: ObservedFlow[] = []
    for (const planned of plannedFlows(schedule))
      if (!hasSizes || planned.startUs >= settings.warmupUs)
        seen.push({ planned, sent: records.sent[planned.id], received: records.received[planned.id] })
    const each = seen.map(flow => this.resultOf(flow, limits.get(flow.planned.id) ?? null))
    const unfinished = sumOf(each, flow => Number(flow.unfinished !== null))
    const received = sumOf(each, flow => flow.received)
    const rates = seen.map(flow => rateOf(flow.received?.bytes ?? 0, this.timeOf(flow)))
    const [fromUs, toUs] = this.period(seen)
    const firstUs = records.sent.reduce((us, flow) => Math.min(us, flow!.startUs), Number.POSITIVE_INFINITY)
    const counts = each.some(flow => flow.retransmits !== null)
    this.span = {
      // The total does not know of the warm-up of an event that a command has played.
      fromUs: settings.warmupUs > 0 ? records.beginUs : fromUs,
      toUs: hasSizes ? records.received.reduce((us, flow) => Math.max(us, flow!.lastUs), toUs) : toUs,
      ...{ flows: each.length, unfinished, rates: hasSizes ? [] : rates },
      received: sumOf(records.received, flow => flow!.totalBytes),
    }
    this.figures = {
      flows: each.length,
      unfinished,
      startMs: Number.isFinite(firstUs) ? firstUs / 1_000 : null,
      seconds: (toUs - fromUs) / 1e6,
      sent: sumOf(seen, flow => flow.sent?.bytes ?? 0),
      received,
      bitsPerSecond: rateOf(received, toUs - fromUs),
      jainIndex: hasSizes && unfinished > 0 ? null : jainIndex(rates),
      retransmits: counts ? sumOf(each, flow => flow.retransmits ?? 0) : null,
      completion: hasSizes ? completionFigures(each.map(flow => flow.completionMs)) : null,
      ...this.datagramFigures(seen),
      isCapped: seen.some(flow => flow.sent?.isCapped),
      limits: countCauses(each),
      each,
    }
  }

  /** The time for which a flow was to be measured, on the sender's side. */
  private plannedPeriod({ planned }: ObservedFlow): readonly [fromUs: number, toUs: number] {
    const { beginUs } = this.records
    const { schedule, settings } = this.plan
    return [beginUs + Math.max(planned.startUs, settings.warmupUs), beginUs + (schedule.forUs ?? 0)]
  }

  /** The time in which a flow's counted bytes arrived, or could have. */
  private periodOf(flow: ObservedFlow): readonly [fromUs: number, toUs: number] {
    const { planned, sent, received } = flow
    const [fromUs, toUs] = this.plannedPeriod(flow)
    if (planned.bytes !== null) return [sent?.startUs ?? fromUs, received?.lastUs ?? sent?.startUs ?? fromUs]
    if (received === undefined) return [fromUs, toUs]
    // Datagrams count by the time at which they were sent. A queue that fills stretches their arrival.
    if (received.datagrams !== null) return [fromUs, toUs + received.datagrams.stretchUs]
    return this.plan.settings.countsFromHandshake ? [received.fromUs, received.toUs] : [fromUs, toUs]
  }

  private timeOf(flow: ObservedFlow): number {
    const [fromUs, toUs] = this.periodOf(flow)
    return toUs - fromUs
  }

  private period(seen: readonly ObservedFlow[]): readonly [fromUs: number, toUs: number] {
    let [firstUs, lastUs] = [Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY]
    for (const flow of seen) {
      const [fromUs, toUs] = this.periodOf(flow)
      firstUs = Math.min(firstUs, fromUs)
      lastUs = Math.max(lastUs, toUs)
    }
    return seen.length === 0 ? [this.records.beginUs, this.records.beginUs] : [firstUs, lastUs]
  }

  /** @returns null if the flow has finished */
  private whyUnfinished({ planned, sent, received }: ObservedFlow, from: string, to: string): string | null {
    if (sent?.isWhole && sent.failed !== null) return sent.failed
    if (planned.bytes !== null && sent !== undefined && received?.bytes === planned.bytes) return null
    const reason = this.records.lost.get(to) ?? (sent?.isWhole ? null : this.records.lost.get(from))
    if (reason) return reason
    if (sent?.failed) return sent.failed
    if (missingBytes(planned, sent, received) > 0)
      return 'all that it sent was acknowledged, but a module or the receiver dropped or held back some of its bytes'
    if (planned.bytes !== null && sent?.isWhole)
      return 'the receiver ended it before all its bytes had arrived'
    if (planned.bytes !== null)
      return `it was still running at the timeout of ${this.plan.timeoutMs / 1_000} s`
    if (!sent?.isWhole) return `${from} did not play it to the end`
    const hasSent = !this.isUdp || sent.datagrams > 0
    return received === undefined && hasSent ? 'none of its data arrived' : null
  }

  private resultOf(flow: ObservedFlow, limit: FlowLimit | null): FlowResult {
    const { planned, sent, received } = flow
    const [from, to] = [this.plan.senders[planned.sender]!, this.plan.receivers[planned.receiver]!]
    const unfinished = this.whyUnfinished(flow, from, to)
    const [bytes, us] = [received?.bytes ?? 0, this.timeOf(flow)]
    return {
      id: planned.id,
      from,
      to,
      sizeBytes: planned.bytes,
      startMs: sent === undefined ? null : sent.startUs / 1_000,
      firstDataMs: received === undefined ? null : received.firstUs / 1_000,
      completionMs: planned.bytes === null || unfinished !== null ? null : us / 1_000,
      received: bytes,
      bitsPerSecond: unfinished === null && us > 0 ? rateOf(bytes, us) : null,
      retransmits: sent?.retransmits ?? null,
      lostPercent: lostShare(sent?.datagrams ?? 0, received?.datagrams?.count ?? 0),
      unfinished,
      limit,
    }
  }

  private datagramFigures(
    seen: readonly ObservedFlow[],
  ): Pick<WorkloadFigures, 'delay' | 'lostPercent' | 'jitterMs'> {
    if (!this.isUdp) return { delay: null, lostPercent: null, jitterMs: null }
    const arrived = seen.flatMap(flow => flow.received?.datagrams ?? [])
    const times = new AnswerTimes()
    for (const { delays } of arrived) for (const [us, count] of delays) times.add(us / 1_000, count)
    const { count } = times
    const meanMs = count === 0 ? null : sumOf(arrived, one => one.delaySumUs) / count / 1_000
    return {
      delay: { ...times.figures, meanMs },
      lostPercent: lostShare(
        sumOf(seen, flow => flow.sent?.datagrams ?? 0),
        count,
      ),
      jitterMs: count === 0 ? null : sumOf(arrived, one => one.jitterUs) / arrived.length / 1_000,
    }
  }
}

/** @param warmedUpUs - the end of the latest warm-up @returns null if a part is not known */
export function runTotal(spans: readonly MeasuredSpan[], warmedUpUs: number): RunTotal | null {
  const firstUs = spans.reduce((us, span) => Math.min(us, span.fromUs), Number.POSITIVE_INFINITY)
  const fromUs = Math.max(firstUs, warmedUpUs)
  const toUs = spans.reduce((us, span) => Math.max(us, span.toUs), Number.NEGATIVE_INFINITY)
  if (toUs < fromUs || spans.some(span => span.received === null)) return null
  const received = sumOf(spans, span => span.received!)
  return {
    flows: sumOf(spans, span => span.flows),
    unfinished: sumOf(spans, span => span.unfinished),
    seconds: (toUs - fromUs) / 1e6,
    received,
    bitsPerSecond: rateOf(received, toUs - fromUs),
    jainIndex: jainIndex(spans.flatMap(span => span.rates)),
  }
}
