/** The events `iperf` and `flows` in a simulated lab. */

import { stackFlowNode } from '../../node/flows/stack-ends.ts'
import { VIRTUAL_BITS_PER_SECOND } from '../../node/services/iperf/traffic.ts'
import { StackError } from '../../stack/base/errors.ts'
import { unknownNames } from '../file/events/workload-names.ts'
import { planWorkload } from '../file/events/workload-plan.ts'
import { type IperfReport, iperfNotes } from '../flows/iperf-plan.ts'
import { limitNote, workloadLine } from '../flows/lines.ts'
import { linkReports } from '../flows/link-sums.ts'
import type { WorkloadPlan } from '../flows/plan.ts'
import { PlayedWorkloads, type ReportsOfFlows, type WorkloadStage } from '../flows/played-workloads.ts'
import type { WorkloadReport } from '../flows/reports.ts'
import { flowTitle } from '../player/flow-names.ts'
import { Player, type Plays, type ResultLine } from '../player/player.ts'
import type { LabEvent } from '../topology/topology.ts'
import type { CoreStage } from './core-stage.ts'
import { pathRate } from './path-rate.ts'
import { noteStartTraffic, START_MS } from './start-traffic.ts'

/** Time before its event at which a workload opens the connections that it keeps, in ms. It covers two lost SYNs. */
const AHEAD_MS = 4_000
const CUT_SHORT = 'the lab ended before it; let the lab run longer (--seconds), or shorten "for="'
/** The actions that such connections may be opened ahead of. */
const MEASURING_ACTIONS = ['flows', 'iperf', 'ping', 'stop-ping']

export class LabFlows extends Player<CoreStage> {
  override readonly order = 20
  override readonly endOrder = 1
  readonly plays: Plays = {
    iperf: event => this.follow(event, this.played.iperf(event, this.nowUs()), iperfLine),
    flows: event => {
      const run = this.played.flows(event, this.nowUs())
      void run.then(report => this.checkStartTraffic(event, report))
      this.follow(event, run, workloadLine)
    },
  }
  private readonly closing = new AbortController()
  private readonly nowUs = (): number => Math.round(this.world.nowMs * 1_000)
  private readonly played = new PlayedWorkloads(this.workloadStage())
  private startedCount = 0
  /** The reports of the workloads that have ended, each with its line. */
  private readonly ended: (readonly [unknown, ResultLine])[] = []
  private reports: ReportsOfFlows = { iperf: [], flows: [], total: null }

  override async prepare(): Promise<void> {
    const message = (await unknownNames(this.stage.features, this.stage.topology)).find(Boolean)
    if (message) throw new StackError('ERR_BAD_CONFIG', message)
    this.openAhead(this.stage.topology.events ?? [])
  }

  private openAhead(events: readonly LabEvent[]): void {
    for (const event of events) {
      const atMs = aheadMs(event, events)
      const open = () =>
        this.closing.signal.aborted || this.played.openAhead(event, Math.round(event.atMs * 1_000))
      if (atMs < event.atMs) this.world.at(atMs, open)
    }
  }

  private workloadStage(): WorkloadStage {
    const { stage, world } = this
    return {
      features: this.stage.features,
      get topology() {
        return stage.topology
      },
      flowNames: stage.flowNames,
      period: stage.links.period,
      readLinks: async () => linkReports(stage.topology, stage.links.period.peek()),
      noteDeviation: deviation => world.deviations.note(deviation),
      leadUs: 0,
      nowUs: this.nowUs,
      signal: this.closing.signal,
      node: name => stackFlowNode(name, this.lab.node(name).runtime, this.nowUs),
      addressOf: name => this.addressOf(name),
      at(us, callback) {
        let isWanted = true
        world.at(us / 1_000, () => isWanted && callback())
        return () => (isWanted = false)
      },
      capOf: (plan, sender) => this.rateCap(plan, sender),
    }
  }

  /** Computing takes no virtual time, so a sender needs a limit. It must be well above the rate of its paths. */
  private rateCap({ schedule, settings, senders, receivers }: WorkloadPlan, sender: string): number {
    if (schedule.sizes !== null || settings.bitsPerSecond > 0) return 0
    const { links } = this.lab.faultState()
    const rates = schedule.pairs
      .filter(([from]) => senders[from] === sender)
      .map(([, to]) => pathRate(this.stage.topology, links, sender, receivers[to]!))
    return Math.max(VIRTUAL_BITS_PER_SECOND, 2 * Math.max(...rates))
  }

  private checkStartTraffic(event: LabEvent, report: WorkloadReport): void {
    const { topology, links, world } = this.stage
    if (report.failed !== null || topology.ethernet !== true || event.atMs >= START_MS) return
    noteStartTraffic(
      deviation => world.deviations.note(deviation),
      ['flows', ...event.targets].join(' '),
      report,
      planWorkload(event, topology),
      topology,
      linkReports(topology, links.period.peek()),
    )
  }

  private follow<Report extends IperfReport | WorkloadReport>(
    { action, targets }: LabEvent,
    run: Promise<Report>,
    lineOf: (report: Report) => ResultLine,
  ): void {
    const location = [action, ...targets].join(' ')
    this.startedCount++
    void run.then(report => {
      const line = lineOf(report)
      this.ended.push([report, report.failed === CUT_SHORT ? { ...line, isCutShort: true } : line])
      if (report.failed !== null) this.log(`${location}: ${report.failed}`)
      if (report.isCapped)
        this.stage.world.deviations.note({
          kind: 'cap',
          place: location,
          count: 1,
          unit: 'flow',
          text: 'held back by the limit of a simulated sender',
          remedy: 'give a link or the event a rate',
        })
    })
  }

  override isBusy(): boolean {
    return this.ended.length < this.startedCount
  }

  override findings(): (readonly [unknown, ResultLine])[] {
    return this.ended
  }

  /** Aborts the workloads that are still running. */
  override async end(): Promise<void> {
    this.closing.abort(new Error(CUT_SHORT))
    this.reports = await this.played.reports()
  }

  override report(): ReportsOfFlows {
    return this.reports
  }
}

function iperfLine(report: IperfReport): ResultLine {
  const title = flowTitle('iperf', report)
  if (report.failed !== null) return { text: `${title}: ${report.failed}`, isProblem: true }
  const retransmits = report.retransmits === null ? '' : `, ${report.retransmits} sent again`
  const rate = `${(report.bitsPerSecond / 1e6).toFixed(1)} Mbit/s`
  return {
    text: `${title}: ${rate}${retransmits}${iperfNotes(report)}${limitNote(report)}`,
    isProblem: false,
  }
}

/** The time at which to open a workload's connections. They overtake no fault, and no other user of their port. */
function aheadMs(event: LabEvent, events: readonly LabEvent[]): number {
  const { action, options, atMs } = event
  if (action !== 'flows' || !('connections' in options)) return atMs
  const earlier = events.filter(
    (other, i) => other.atMs < atMs || (other.atMs === atMs && i < events.indexOf(event)),
  )
  if ('port' in options && earlier.some(other => other.options['port'] === options['port'])) return atMs
  const faults = earlier.filter(other => !MEASURING_ACTIONS.includes(other.action))
  return 1 + faults.reduce((ms, fault) => Math.max(ms, fault.atMs), Math.max(0, atMs - AHEAD_MS))
}
