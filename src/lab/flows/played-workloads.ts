/** The events `iperf` and `flows` of one run, and their reports. They are the same in virtual and in real time. */

import type { Features } from '../../node/features.ts'
import type { NoteDeviation } from '../../node/flows/channel-client.ts'
import { FLOW_BYTES_MIN, LONG_FLOW_BYTES } from '../../node/flows/orders.ts'
import { parseImpairOptions } from '../../stack/module/impair/impair-options.ts'
import { meanBytes, planWorkload } from '../file/events/workload-plan.ts'
import { workloadValues } from '../file/events/workload-values.ts'
import { ShortestPaths } from '../file/routes/paths.ts'
import type { FlowNames } from '../player/flow-names.ts'
import type { TrafficReport } from '../player/requests.ts'
import { type LabEvent, nodeOf, type Topology } from '../topology/topology.ts'
import { judgeData } from './altered-data.ts'
import { noteDefaults } from './default-buffers.ts'
import { flowLimits } from './flow-limits.ts'
import { type IperfFigures, type IperfReport, iperfReport } from './iperf-plan.ts'
import { lateConnections } from './lateness.ts'
import { LinkReader, type LinksReading } from './link-history.ts'
import type { LinkReport } from './link-reports.ts'
import type { MeasuredPeriod } from './measured-period.ts'
import type { WorkloadPlan } from './plan.ts'
import { type FlowStage, playWorkload, type WorkloadRecords } from './play.ts'
import type { RunTotal, WorkloadFigures, WorkloadReport } from './reports.ts'
import { SinkPorts } from './sink-ports.ts'
import { type MeasuredSpan, runTotal, WorkloadTally } from './tally.ts'

export interface ReportsOfFlows {
  readonly iperf: readonly IperfReport[]
  readonly flows: readonly WorkloadReport[]
  /** Null if the run has no flows, or one of its measurements failed. */
  readonly total: RunTotal | null
}

/** The results of a run's requests, workloads and links. */
export interface RunReports extends ReportsOfFlows {
  readonly traffic: readonly TrafficReport[]
  readonly links: readonly LinkReport[]
}

export interface WorkloadStage extends FlowStage {
  readonly features: Features
  readonly topology: Topology
  readonly flowNames: FlowNames
  /** The period of the links' results, on the lab's clock. */
  readonly period: Pick<MeasuredPeriod<unknown>, 'open'>
  /** The figures of the links in that period so far. */
  readLinks(): Promise<readonly LinkReport[]>
  readonly noteDeviation: NoteDeviation
  /** The limit of a sender whose flows have neither a size nor a rate; omitted where computing takes time. */
  capOf?(plan: WorkloadPlan, sender: string): number
  /** Called when a workload has its records, also if it then fails. */
  onRecords?(event: LabEvent, records: WorkloadRecords): void
}

/** Runs an event `iperf` by other means. @param isOwn - true if it has to start a server on the port */
export type ExternalIperf = (port: number, isOwn: boolean, name: string) => Promise<IperfFigures>

/** The headers of a TCP segment with timestamps, over IPv4 and IPv6. */
const HEADER_BYTES = { 4: 52, 6: 72 }
const DATAGRAM_BYTES_MAX = 65_507

const NO_FIGURES: Readonly<Record<keyof WorkloadFigures, null>> = {
  ...{ flows: null, unfinished: null, startMs: null, seconds: null, sent: null, received: null },
  ...{ bitsPerSecond: null, jainIndex: null, retransmits: null, completion: null, delay: null },
  ...{ lostPercent: null, jitterMs: null, isCapped: null, limits: null, each: null },
}

const UNSAMPLED = { cause: 'unknown', text: 'A test of iperf3 is not sampled: use the event flows.' } as const

function hasLongFlows({ schedule: { sizes }, settings }: WorkloadPlan): boolean {
  const largest = typeof sizes === 'number' ? sizes : sizes?.at(-1)?.[0]
  return settings.transport === 'tcp' && (largest ?? LONG_FLOW_BYTES) >= LONG_FLOW_BYTES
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
  private readonly ports: SinkPorts
  private readonly tests: Promise<IperfReport>[] = []
  private readonly workloads: Promise<WorkloadReport>[] = []
  private readonly spans: MeasuredSpan[] = []
  private readonly links: LinkReader
  /** For each workload that was opened ahead, a function that lets it begin. */
  private readonly preopened = new Map<LabEvent, () => Promise<WorkloadFigures>>()

  constructor(stage: WorkloadStage) {
    this.ports = new SinkPorts(stage.features)
    this.stage = stage
    this.links = new LinkReader(stage, () => stage.readLinks())
  }

  /** Opens the connections of a workload that keeps them. It begins only after {@link flows}. */
  openAhead(event: LabEvent, beginUs: number): void {
    const { promise: due, resolve: begin } = Promise.withResolvers<void>()
    const figures = this.measure(event, beginUs, event.options['name'] ?? event.targets.join('->'), due)
    figures.catch(() => {})
    this.preopened.set(event, () => {
      begin()
      return figures
    })
  }

  /** @param beginUs - on the lab's clock; it may lie ahead */
  iperf(event: LabEvent, beginUs: number, foreign?: ExternalIperf): Promise<IperfReport> {
    const flow = this.flowOf(event)
    const { name } = flow
    const figures =
      foreign === undefined
        ? this.ownIperf(event, beginUs, name)
        : this.externalIperf(event, beginUs, name, foreign)
    const report = iperfReport(flow, figures)
    this.tests.push(report)
    return report
  }

  /** @param beginUs - on the lab's clock; it may lie ahead */
  flows(event: LabEvent, beginUs: number): Promise<WorkloadReport> {
    const flow = { ...this.flowOf(event), ...sizesOf(event) }
    const figures = this.preopened.get(event)?.() ?? this.measure(event, beginUs, flow.name)
    this.preopened.delete(event)
    const report = figures.then(
      (figures): WorkloadReport => ({ ...flow, ...figures, failed: null }),
      (error: Error): WorkloadReport => ({ ...flow, ...NO_FIGURES, failed: error.message }),
    )
    this.workloads.push(report)
    return report
  }

  /** Resolves when all have ended. The reports are in the order of the starts. */
  async reports(): Promise<ReportsOfFlows> {
    const [iperf, flows] = await Promise.all([Promise.all(this.tests), Promise.all(this.workloads)])
    const isComplete = this.spans.length > 0 && [...iperf, ...flows].every(({ failed }) => failed === null)
    return { iperf, flows, total: isComplete ? runTotal(this.spans, warmedUpUs(this.stage.topology)) : null }
  }

  private flowOf({ targets: [from = '', to = ''], options }: LabEvent) {
    return this.stage.flowNames.take(from, to, options['name'])
  }

  /** @throws Error if the workload has no result */
  private async measure(
    event: LabEvent,
    plannedUs: number,
    name: string,
    due = Promise.resolve(),
  ): Promise<WorkloadFigures> {
    const { stage } = this
    const plan = this.withDatagramSize(planWorkload(event, stage.topology))
    const { port, lenders, release } = this.ports.allocate(event, plan, stage.topology)
    const capOf = (sender: string): number => stage.capOf?.(plan, sender) ?? 0
    const title = [event.action, ...event.targets].join(' ')
    const { sizes, forUs } = plan.schedule
    const { warmupUs } = plan.settings
    let [endPeriod, cancel, endReadings] = [(): void => {}, (): void => {}, (): LinksReading[] => []]
    const onEnded = (): void => endPeriod()
    const onBegin = (beginUs: number): void => {
      endPeriod = stage.period.open('flows', beginUs, warmupUs)
      // A paused sender must not stretch the period.
      if (sizes === null) cancel = stage.at(beginUs + forUs!, onEnded)
      if (hasLongFlows(plan))
        endReadings = this.links.follow(beginUs + warmupUs, sizes === null ? forUs! - warmupUs : null)
      const lateness = lateConnections(beginUs - plannedUs, stage.topology.events?.length ?? 0)
      if (lateness !== null) stage.noteDeviation({ ...lateness, place: title })
    }
    const onSent = plan.settings.transport === 'udp' ? release : () => {}
    const times = { totalFromUs: warmedUpUs(stage.topology), graceUs: addedDelayUs(stage.topology) }
    const context = {
      beginUs: plannedUs,
      due,
      port,
      lenders,
      capOf,
      name,
      onBegin,
      onEnded,
      onSent,
      ...times,
    }
    const records = await playWorkload(stage, plan, context).finally(() => {
      cancel()
      endReadings()
      onEnded()
      release()
    })
    stage.onRecords?.(event, records)
    if (records.isCutShort) throw stage.signal.reason
    judgeData(stage.noteDeviation, title, plan, records)
    const { limits, limitedFlows } = flowLimits(stage.topology, plan, records, endReadings())
    noteDefaults(stage.noteDeviation, title, limitedFlows, plan, stage.topology)
    const { figures, span } = new WorkloadTally(plan, records, limits)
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
    const { startMs, firstDataMs, limit } = each[0]!
    return {
      ...{ seconds, sent, received, bitsPerSecond, retransmits, lostPercent, jitterMs, isCapped },
      ...{ startMs, firstDataMs, limit },
    }
  }

  private async externalIperf(
    event: LabEvent,
    beginUs: number,
    name: string,
    test: ExternalIperf,
  ): Promise<IperfFigures> {
    const { topology } = this.stage
    const { port, lenders, release } = this.ports.allocate(event, planWorkload(event, topology), topology)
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
    return event.options['udp'] === 'yes' ? figures : { ...figures, limit: UNSAMPLED }
  }

  /** Without a size of their own, datagrams are as long as a full TCP segment on the narrowest path, as iperf3's are. */
  private withDatagramSize(plan: WorkloadPlan): WorkloadPlan {
    const { senders, receivers, schedule, settings } = plan
    if (settings.transport !== 'udp' || settings.datagramBytes > 0) return plan
    const { topology } = this.stage
    const paths = senders.map(name => new ShortestPaths(topology, name, topology.multipath))
    let datagramBytes = DATAGRAM_BYTES_MAX
    for (const [sender, receiver] of schedule.pairs) {
      const to = receivers[receiver]!
      const mtus = paths[sender]!.possibleHopsTo(to).map(({ link }) => link.mtu)
      const mtu = mtus.length === 0 ? nodeOf(topology, to).mtu : Math.min(...mtus)
      datagramBytes = Math.min(
        datagramBytes,
        mtu - HEADER_BYTES[this.stage.addressOf(to).includes(':') ? 6 : 4],
      )
    }
    return { ...plan, settings: { ...settings, datagramBytes } }
  }
}

/** The end of the latest warm-up; 0 without one. */
function warmedUpUs({ events = [] }: Topology): number {
  return events
    .filter(({ action, options }) => action === 'flows' && 'warmup' in options)
    .map(event => [event.atMs * 1_000, workloadValues(event).warmup!] as const)
    .reduce((latest, [atUs, warmupUs]) => (warmupUs > 0 ? Math.max(latest, atUs + warmupUs) : latest), 0)
}

/** The longest delay that an event gives a link. */
function addedDelayUs({ events = [] }: Topology): number {
  return events
    .filter(({ action, options }) => action === 'impair' && options['delay'])
    .reduce(
      (most, { options }) => Math.max(most, parseImpairOptions({ delay: options['delay'] }).out.delay),
      0,
    )
}
