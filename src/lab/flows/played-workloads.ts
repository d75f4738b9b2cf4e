/** The events `iperf` and `flows` of one run, and their reports. They are the same in virtual and in real time. */

import { FLOW_BYTES_MIN } from '../../node/flows/orders.ts'
import { meanBytes, planOf } from '../file/events/workload-plan.ts'
import { ShortestPaths } from '../file/routes/paths.ts'
import type { FlowNames } from '../player/flow-names.ts'
import type { PlayerReports } from '../player/player.ts'
import { type LabEvent, nodeOf, type Topology } from '../topology/topology.ts'
import { addedDelayUs, warmedUpUs } from './event-times.ts'
import { type IperfFigures, type IperfReport, iperfReport } from './iperf-plan.ts'
import type { MeasuredPeriod } from './measured-period.ts'
import type { WorkloadPlan } from './plan.ts'
import { type FlowStage, playWorkload, type WorkloadRecords } from './play.ts'
import type { WorkloadFigures, WorkloadReport } from './reports.ts'
import { SinkPorts } from './sink-ports.ts'
import { type MeasuredSpan, runTotal, WorkloadTally } from './tally.ts'

export interface WorkloadStage extends FlowStage {
  readonly topology: Topology
  readonly flowNames: FlowNames
  /** The period of the links' results, on the lab's clock. */
  readonly period: Pick<MeasuredPeriod<unknown>, 'open'>
  /** The limit of a sender whose flows have neither a size nor a rate; omitted where computing takes time. */
  capOf?(plan: WorkloadPlan, sender: string): number
  /** Called when a workload has its records, also if it then fails. */
  onRecords?(event: LabEvent, records: WorkloadRecords): void
}

/** Runs an event `iperf` by other means. @param isOwn - true if it has to start a server on the port */
export type ForeignIperf = (port: number, isOwn: boolean, name: string) => Promise<IperfFigures>

/** The headers of a TCP segment with timestamps, over IPv4 and IPv6. */
const HEADER_BYTES = { 4: 52, 6: 72 }
const DATAGRAM_BYTES_MAX = 65_507

const NO_FIGURES: Readonly<Record<keyof WorkloadFigures, null>> = {
  ...{ flows: null, unfinished: null, startMs: null, seconds: null, sent: null, received: null },
  ...{ bitsPerSecond: null, jainIndex: null, retransmits: null, completion: null, delay: null },
  ...{ lostPercent: null, jitterMs: null, isCapped: null, each: null },
}

function sizesOf({ sizes, options }: LabEvent): Pick<WorkloadReport, 'sizes'> {
  if (sizes === undefined) return {}
  // Lines behind the first that reaches the whole are never drawn.
  const [largest] = sizes.find(([, share]) => share >= 1)!
  const maxBytes = Math.max(FLOW_BYTES_MIN, Math.round(largest))
  return { sizes: { file: options['sizes']!, meanBytes: meanBytes(sizes), maxBytes } }
}

export class PlayedWorkloads {
  private readonly stage: WorkloadStage
  private readonly ports = new SinkPorts()
  private readonly tests: Promise<IperfReport>[] = []
  private readonly workloads: Promise<WorkloadReport>[] = []
  private readonly spans: MeasuredSpan[] = []

  constructor(stage: WorkloadStage) {
    this.stage = stage
  }

  /** @param beginUs - on the lab's clock; it may lie ahead */
  iperf(event: LabEvent, beginUs: number, foreign?: ForeignIperf): Promise<IperfReport> {
    const flow = this.flowOf(event)
    const { name } = flow
    const figures =
      foreign === undefined
        ? this.ownIperf(event, beginUs, name)
        : this.foreign(event, beginUs, name, foreign)
    const report = iperfReport(flow, figures)
    this.tests.push(report)
    return report
  }

  /** @param beginUs - on the lab's clock; it may lie ahead */
  flows(event: LabEvent, beginUs: number): Promise<WorkloadReport> {
    const flow = { ...this.flowOf(event), ...sizesOf(event) }
    const report = this.measure(event, beginUs, flow.name).then(
      (figures): WorkloadReport => ({ ...flow, ...figures, failed: null }),
      (error: Error): WorkloadReport => ({ ...flow, ...NO_FIGURES, failed: error.message }),
    )
    this.workloads.push(report)
    return report
  }

  /** Resolves when all have ended. The reports are in the order of the starts. */
  async reports(): Promise<Pick<PlayerReports, 'iperf' | 'flows' | 'total'>> {
    const [iperf, flows] = await Promise.all([Promise.all(this.tests), Promise.all(this.workloads)])
    const isWhole = this.spans.length > 0 && [...iperf, ...flows].every(({ failed }) => failed === null)
    return { iperf, flows, total: isWhole ? runTotal(this.spans, warmedUpUs(this.stage.topology)) : null }
  }

  private flowOf({ targets: [from = '', to = ''], options }: LabEvent) {
    return this.stage.flowNames.take(from, to, options['name'])
  }

  /** @throws Error if the workload has no result */
  private async measure(event: LabEvent, beginUs: number, name: string): Promise<WorkloadFigures> {
    const { stage } = this
    const plan = this.fitted(planOf(event, stage.topology))
    const { port, lenders, release } = this.ports.take(event, plan, stage.topology)
    const capOf = (sender: string): number => stage.capOf?.(plan, sender) ?? 0
    const onEnded = stage.period.open('flows', beginUs, plan.settings.warmupUs)
    const { sizes, forUs } = plan.schedule
    // A paused sender must not stretch the period.
    const cancel = sizes === null ? stage.at(beginUs + forUs!, onEnded) : () => {}
    const onSent = plan.settings.transport === 'udp' ? release : () => {}
    const times = { totalFromUs: warmedUpUs(stage.topology), patienceUs: addedDelayUs(stage.topology) }
    const place = { beginUs, port, lenders, capOf, name, onEnded, onSent, ...times }
    const records = await playWorkload(stage, plan, place).finally(() => {
      cancel()
      onEnded()
      release()
    })
    stage.onRecords?.(event, records)
    if (records.isCutShort) throw stage.signal.reason
    const { figures, span } = new WorkloadTally(plan, records)
    if (figures.flows === 0) throw new Error('no flow started in the measured time: lengthen "for="')
    const isEmpty =
      figures.unfinished === figures.flows && (figures.received === 0 || event.action === 'iperf')
    if (isEmpty) throw new Error(figures.each[0]!.unfinished!)
    this.spans.push(span)
    return figures
  }

  private async ownIperf(event: LabEvent, beginUs: number, name: string): Promise<IperfFigures> {
    const { each, ...figures } = await this.measure(event, beginUs, name)
    const { seconds, sent, received, bitsPerSecond, retransmits, lostPercent, jitterMs, isCapped } = figures
    const { startMs, firstDataMs } = each[0]!
    return {
      ...{ seconds, sent, received, bitsPerSecond, retransmits, lostPercent, jitterMs, isCapped },
      ...{ startMs, firstDataMs },
    }
  }

  private async foreign(
    event: LabEvent,
    beginUs: number,
    name: string,
    test: ForeignIperf,
  ): Promise<IperfFigures> {
    const { topology } = this.stage
    const { port, lenders, release } = this.ports.take(event, planOf(event, topology), topology)
    // After a failure the server counts as busy for good: it may still wait for that client.
    const figures = await test(port, lenders.length === 0, name).finally(
      this.stage.period.open('flows', beginUs),
    )
    release()
    const { seconds, received, bitsPerSecond } = figures
    const toUs = beginUs + seconds * 1e6
    const warmUs = warmedUpUs(topology)
    // iperf3 reports one sum, which cannot be split at the end of a warm-up.
    const bytes = warmUs <= beginUs ? received : warmUs >= toUs ? 0 : null
    this.spans.push({
      fromUs: beginUs,
      toUs,
      flows: 1,
      unfinished: 0,
      received: bytes,
      rates: [bitsPerSecond],
    })
    return figures
  }

  /** Without a size of their own, datagrams are as long as a full TCP segment on the narrowest path, as iperf3's are. */
  private fitted(plan: WorkloadPlan): WorkloadPlan {
    const { senders, receivers, schedule, settings } = plan
    if (settings.transport !== 'udp' || settings.datagramBytes > 0) return plan
    const { topology } = this.stage
    const paths = senders.map(name => new ShortestPaths(topology, name))
    let datagramBytes = DATAGRAM_BYTES_MAX
    for (const [sender, receiver] of schedule.pairs) {
      const to = receivers[receiver]!
      const mtus = paths[sender]!.hopsTo(to).map(({ link }) => link.mtu)
      const mtu = mtus.length === 0 ? nodeOf(topology, to).mtu : Math.min(...mtus)
      datagramBytes = Math.min(
        datagramBytes,
        mtu - HEADER_BYTES[this.stage.addressOf(to).includes(':') ? 6 : 4],
      )
    }
    return { ...plan, settings: { ...settings, datagramBytes } }
  }
}
