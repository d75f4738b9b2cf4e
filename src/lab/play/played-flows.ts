/** The events `flows` and `iperf` in real time. Their ends are opened ahead, so that each flow starts at its time. */

import { setMaxListeners } from 'node:events'
import { setTimeout as delay } from 'node:timers/promises'
import type { Features } from '../../node/features.ts'
import type { NoteDeviation, NoteStall } from '../../node/flows/channel-client.ts'
import { eventText } from '../file/events/events.ts'
import { planWorkload } from '../file/events/workload-plan.ts'
import { noteDefaults } from '../flows/default-buffers.ts'
import type { IperfFigures } from '../flows/iperf-plan.ts'
import { lateFlows, lateStart } from '../flows/lateness.ts'
import type { WorkloadPlan } from '../flows/plan.ts'
import type { WorkloadRecords } from '../flows/play.ts'
import { PlayedWorkloads } from '../flows/played-workloads.ts'
import type { RemoteLinkMeters } from '../flows/remote-link-meters.ts'
import { declaredPort } from '../flows/sink-ports.ts'
import { limitedOnAverage } from '../flows/unsampled-buffers.ts'
import { pausedNodes } from '../netns/flows/obstacles.ts'
import { RealTimeNodes } from '../netns/flows/real-time-nodes.ts'
import type { RunningLab } from '../netns/running-lab.ts'
import type { FlowNames } from '../player/flow-names.ts'
import { cidrAddress } from '../topology/addressing.ts'
import { type LabEvent, nodeOf, type Topology } from '../topology/topology.ts'
import type { PlayClock } from './play-clock.ts'
import { PlayedIperf, usesIperf3 } from './played-iperf.ts'

/** Time that the ends of workloads need to open on an idle machine, in ms: a fixed part, and one for each end. */
const [OPENING_MS, OPENING_END_MS] = [25, 2]
/** Further time by which ends are opened ahead where the events allow it, in ms. */
const SPARE_MS = 250
/** Further time for connections that stay open, in ms. */
const HANDSHAKES_MS = 1_000
/** Longest time for which the events wait for new channels, in ms. A paused node must not hold them up for long. */
const CONNECT_MS = 5_000
const INTERRUPTED = 'it was interrupted'

export interface FlowPlayContext {
  readonly features: Features
  readonly topology: Topology
  /** Null for a lab in this process. */
  readonly running: RunningLab | null
  readonly clock: PlayClock
  readonly noteDeviation: NoteDeviation
  readonly noteStall?: NoteStall
  readonly signal: AbortSignal
}

export class PlayedFlows {
  private readonly context: FlowPlayContext
  private readonly nodes: RealTimeNodes
  private readonly played: PlayedWorkloads
  private readonly iperf3: PlayedIperf
  private readonly closing = new AbortController()
  private readonly plans = new Map<LabEvent, WorkloadPlan>()
  /** For each port that the file fixes on a node: the planned end of its last workload, in ms. */
  private readonly portsFreeMs = new Map<string, number>()

  constructor(context: FlowPlayContext, flowNames: FlowNames, links: RemoteLinkMeters) {
    const { topology, running, clock, noteDeviation, signal } = context
    this.context = context
    this.nodes = new RealTimeNodes(topology, running, noteDeviation, context.noteStall)
    this.iperf3 = new PlayedIperf(topology, running, this.closing.signal)
    setMaxListeners(0, this.closing.signal)
    this.played = new PlayedWorkloads({
      features: context.features,
      ...{ topology, flowNames, signal: this.closing.signal },
      period: links.period,
      readLinks: () => links.peek(),
      noteDeviation,
      leadUs: 1_000 * OPENING_MS,
      node: name => {
        const node = this.nodes.node(name, clock.zeroUs)
        return {
          ...node,
          openSource: (order, onFlow) => links.ready.then(() => node.openSource(order, onFlow)),
        }
      },
      addressOf: name => cidrAddress(nodeOf(topology, name).addresses[0]!),
      nowUs: () => clock.nowUs(),
      at: (us, callback) => clock.at(us, callback),
      onRecords: (event, records) => this.checkRecords(event, records),
    })
    if (signal.aborted) this.close()
    else signal.addEventListener('abort', this.close)
  }

  /** Fails the workloads that still run, and closes their ends. Idempotent. */
  readonly close = (): void => {
    this.context.signal.removeEventListener('abort', this.close)
    this.closing.abort(new Error(INTERRUPTED))
    this.nodes.close(INTERRUPTED)
  }

  /** Opens the channels that are not open. A node that does not answer fails its workloads later. */
  async connect(events: readonly LabEvent[]): Promise<void> {
    const connecting = events.flatMap(event => this.endsOf(event)).map(end => this.nodes.channel(...end))
    const waited = new AbortController()
    const late = delay(CONNECT_MS, null, { signal: waited.signal }).catch(() => {})
    await Promise.race([Promise.allSettled(connecting), late])
    waited.abort()
  }

  /** The time before their beginning at which these workloads are best opened, in ms. */
  leadMs(events: readonly LabEvent[]): number {
    const openingMs = this.openingMs(events)
    const handshakesMs = events.some(event => this.planOf(event).connections !== null) ? HANDSHAKES_MS : 0
    return openingMs === 0 ? 0 : SPARE_MS + 2 * openingMs + handshakesMs
  }

  /** The time at which to open workloads that begin together, in ms. A port first has to serve its last workload. */
  opensAtMs(events: readonly LabEvent[]): number {
    const { atMs } = events[0]!
    const frees = events.flatMap(event => this.portsOf(event)).map(port => this.portsFreeMs.get(port))
    const lastMs = frees.reduce((ms: number, free) => (free! <= atMs ? Math.max(ms, free!) : ms), -Infinity)
    return Math.max(atMs - this.leadMs(events), (lastMs + atMs) / 2)
  }

  /** The beginning of workloads that are opened now, in µs on the lab's clock. */
  beginUs(events: readonly LabEvent[]): number {
    const soonestUs = this.context.clock.nowUs() + 1_000 * this.openingMs(events)
    return Math.round(Math.max(events[0]!.atMs * 1_000, soonestUs))
  }

  open(event: LabEvent, beginUs: number): void {
    const { topology, clock } = this.context
    const { forUs } = this.planOf(event).schedule
    for (const port of this.portsOf(event)) this.portsFreeMs.set(port, event.atMs + (forUs ?? 0) / 1_000)
    this.report(`${eventText(event)} (its beginning)`, lateStart(beginUs - event.atMs * 1_000, forUs))
    if (event.action === 'flows') void this.played.flows(event, beginUs)
    else if (!usesIperf3(event, topology)) void this.played.iperf(event, beginUs)
    else
      void this.played.iperf(event, beginUs, async (port, isOwn, name) => {
        await clock.sleepUntil(beginUs, this.closing.signal)
        const figures = await this.iperf3.measure(event, port, isOwn, name)
        this.checkBuffers(event, figures)
        return figures
      })
  }

  /** Applies an event that may end a kernel host. A host whose power goes off falls silent before its flows end. */
  async around({ action, targets }: LabEvent, apply: () => Promise<void>): Promise<void> {
    if (action === 'kill' || action === 'stop') await this.nodes.hostEnds?.end(targets[0]!)
    await apply()
    await this.nodes.hostEnds?.endStopped()
  }

  /** Resolves when all workloads have ended. */
  reports(): ReturnType<PlayedWorkloads['reports']> {
    return this.played.reports()
  }

  private checkBuffers(event: LabEvent, figures: IperfFigures): void {
    const { topology, noteDeviation } = this.context
    const [[from = '', to = ''], plan] = [event.targets, this.planOf(event)]
    const buffers = {
      send: this.iperf3.bufferMax(from, 'send'),
      receive: this.iperf3.bufferMax(to, 'receive'),
    }
    noteDefaults(
      noteDeviation,
      eventText(event),
      limitedOnAverage({ from, to, buffers }, figures, plan, topology),
      plan,
      topology,
    )
  }

  private planOf(event: LabEvent): WorkloadPlan {
    return this.plans.getOrInsertComputed(event, () => planWorkload(event, this.context.topology))
  }

  private endsOf(event: LabEvent): (readonly [name: string, role: 'source' | 'sink'])[] {
    if (usesIperf3(event, this.context.topology)) return []
    const { senders, receivers } = this.planOf(event)
    return [
      ...senders.map(name => [name, 'source'] as const),
      ...receivers.map(name => [name, 'sink'] as const),
    ]
  }

  private openingMs(events: readonly LabEvent[]): number {
    const ends = events.flatMap(event => this.endsOf(event)).length
    return ends === 0 ? 0 : OPENING_MS + OPENING_END_MS * ends
  }

  private portsOf(event: LabEvent): string[] {
    const { port, receivers } = this.planOf(event)
    const fixed = event.action === 'iperf' ? declaredPort(event, this.context.topology) : port
    return fixed === null ? [] : receivers.map(name => `${name} ${fixed}`)
  }

  private checkRecords(event: LabEvent, records: WorkloadRecords): void {
    const { topology } = this.context
    const { senders, schedule, settings } = this.planOf(event)
    // A sender that the file pauses is late on purpose.
    if (pausedNodes(topology).some(node => senders.includes(node))) return
    const forUs = schedule.sizes === null ? schedule.forUs : null
    this.report(eventText(event), lateFlows(records, forUs, settings.countsFromHandshake))
  }

  private report(location: string, lateness: ReturnType<typeof lateFlows>): void {
    if (lateness !== null) this.context.noteDeviation({ ...lateness, place: location })
  }
}
