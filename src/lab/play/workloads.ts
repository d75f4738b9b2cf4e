/** The events that measure, in real time. A stack pings for its control port, and a kernel host in its namespace. */

import { randomUUID } from 'node:crypto'
import { setMaxListeners } from 'node:events'
import { setTimeout as delay } from 'node:timers/promises'
import { ControlClient } from '../../node/control/client.ts'
import type { StackError } from '../../stack/base/errors.ts'
import { TIMER_MS_MAX } from '../../stack/base/time.ts'
import { readTimeMs } from '../file/events/events.ts'
import { isWorkload } from '../file/events/workload-plan.ts'
import type { RunReports } from '../flows/played-workloads.ts'
import { RemoteLinkMeters } from '../flows/remote-link-meters.ts'
import { hostEcho } from '../netns/exec.ts'
import type { RunningLab } from '../netns/running-lab.ts'
import { FlowNames, type LabFlow } from '../player/flow-names.ts'
import { RequestTally } from '../player/request-tally.ts'
import { parseTimeoutMs, trafficReport } from '../player/requests.ts'
import { LabDirectory } from '../state/lab-directory.ts'
import { cidrAddress } from '../topology/addressing.ts'
import { type LabEvent, nodeOf, type Topology } from '../topology/topology.ts'
import type { PlayClock } from './play-clock.ts'
import { type FlowPlayContext, PlayedFlows } from './played-flows.ts'

/** As `setInterval`, also for periods that one of Node's timers cannot hold. */
export function repeat(act: () => unknown, everyMs: number): NodeJS.Timeout {
  const steps = Math.ceil(everyMs / TIMER_MS_MAX)
  let step = 0
  return setInterval(() => ++step % steps === 0 && act(), everyMs / steps)
}

export type WorkloadReports = Pick<RunReports, 'traffic' | 'iperf'> &
  Partial<Pick<RunReports, 'flows' | 'total' | 'links'>>

export const isMeasurement = (event: LabEvent): boolean =>
  isWorkload(event) || event.action === 'ping' || event.action === 'stop-ping'

/** Most pings that wait for an answer. No further one is sent meanwhile. */
const PENDING_MAX = 256
/** Most pings of one event for which a stack's control port is kept waiting. */
const CONCURRENT_PINGS_MAX = 4
/** Time between two checks for late answers at the end, in ms. */
const POLL_MS = 100

export class Workloads {
  private readonly links: RemoteLinkMeters
  private readonly topology: Topology
  private readonly running: RunningLab | null
  private readonly clock: PlayClock
  private readonly flows: PlayedFlows
  private readonly names = new FlowNames()
  /** For each ping event, a function that makes its report. */
  private readonly traffic: (() => WorkloadReports['traffic'][number])[] = []
  /** The workloads that are open, or have been. */
  private readonly opened = new Set<LabEvent>()
  private readonly pingNames = new Map<LabEvent, LabFlow>()
  /** The timers of the events that ping now. */
  private readonly pings = new Map<LabEvent, NodeJS.Timeout>()
  /** For each of them, a function that ends its part in the period of the links. */
  private readonly periodEnds = new Map<LabEvent, () => void>()
  private readonly pending = new Set<Promise<unknown>>()
  /** For each ping event that still sends, a function that waits for its late answers. */
  private readonly lastWaits = new Map<LabEvent, () => Promise<void>>()
  private readonly waiting: Promise<void>[] = []
  private readonly ended = new AbortController()

  constructor(context: FlowPlayContext) {
    setMaxListeners(0, this.ended.signal)
    this.topology = context.topology
    this.running = context.running
    this.clock = context.clock
    this.links = new RemoteLinkMeters(context.topology, () => context.clock.nowUs(), context.noteDeviation)
    this.flows = new PlayedFlows(context, this.names, this.links)
  }

  get isPinging(): boolean {
    return this.pings.size > 0
  }

  /**
   * Prepares the nodes, and sets the clock so that the first workloads can be opened before their time.
   * @param onPrepared - awaited between the two
   */
  async start(due: readonly LabEvent[], onPrepared?: () => Promise<void>): Promise<void> {
    await Promise.all([
      this.flows.connect(due.filter(isWorkload)),
      due.some(isMeasurement) && this.links.prepare(),
    ])
    await onPrepared?.()
    const first = this.nextGroup(due).filter(isWorkload)
    this.clock.start(Math.max(0, this.flows.leadMs(first) - (first[0]?.atMs ?? 0)))
  }

  /** Opens the workloads that begin soon. @returns the time at which the next ones are to be opened, in ms */
  async openAhead(due: readonly LabEvent[]): Promise<number> {
    for (;;) {
      const group = this.nextGroup(due)
      const workloads = group.filter(isWorkload)
      const atMs = workloads.length === 0 ? Number.POSITIVE_INFINITY : this.flows.opensAtMs(workloads)
      if (atMs > this.clock.nowMs()) return atMs
      await this.flows.connect(workloads)
      const beginUs = this.flows.beginUs(workloads)
      // Names are numbered in the order of the events, as in a simulation.
      for (const event of group)
        if (isWorkload(event)) this.flows.open(event, beginUs)
        else this.nameOf(event)
      for (const event of workloads) this.opened.add(event)
    }
  }

  /** The next workloads that begin together, with the pings among and before them. None overtakes a fault. */
  private nextGroup(due: readonly LabEvent[]): LabEvent[] {
    const group: LabEvent[] = []
    let atMs = Number.POSITIVE_INFINITY
    for (const event of due) {
      if (!isMeasurement(event) || event.atMs > atMs) break
      if (event.action === 'stop-ping' || this.opened.has(event)) continue
      if (isWorkload(event)) atMs = event.atMs
      group.push(event)
    }
    return group
  }

  /**
   * Plays an event. A workload is open by now, and starts by itself.
   * @param apply - applies an event that does not measure
   */
  async play(event: LabEvent, apply: () => Promise<void>): Promise<void> {
    if (event.action === 'ping') this.ping(event)
    else if (event.action === 'stop-ping') this.stopPings(event)
    else if (!isWorkload(event)) await this.flows.around(event, () => this.links.around(event, apply))
  }

  async end(): Promise<WorkloadReports> {
    const reports = await this.flows.reports()
    this.stop()
    for (const wait of this.lastWaits.values()) this.waiting.push(wait())
    const [links] = await Promise.all([this.links.end(), ...this.pending, ...this.waiting])
    this.close()
    return { traffic: this.traffic.map(report => report()), ...reports, links }
  }

  /** Ends all that still runs. Idempotent. */
  close(): void {
    this.stop()
    this.ended.abort()
  }

  private stop(): void {
    for (const timer of this.pings.values()) clearInterval(timer)
    this.flows.close()
  }

  private nameOf(ping: LabEvent): LabFlow {
    const [from = '', to = ''] = ping.targets
    return this.pingNames.getOrInsertComputed(ping, () => this.names.take(from, to, ping.options['name']))
  }

  private endsOf(from: string, to: string): { client: ControlClient | null; address: string } {
    const isKernel = this.running?.node(from).kind === 'linux'
    const client = isKernel ? null : new ControlClient(new LabDirectory(this.topology.name).socket(from))
    return { client, address: cidrAddress(nodeOf(this.topology, to).addresses[0]!) }
  }

  private ping(event: LabEvent): void {
    const flow = this.nameOf(event)
    const { from, to } = flow
    const { client, address } = this.endsOf(from, to)
    const ofHost = client === null ? hostEcho(this.running!, from) : null
    const timeoutMs = parseTimeoutMs(event.options)
    const everyMs = readTimeMs(event.options['every'] ?? '1s')!
    const tally = new RequestTally(timeoutMs)
    const name = randomUUID()
    const { signal } = this.ended
    let [attempts, sent] = [0, 0]
    this.periodEnds.set(event, this.links.period.open('pings', this.clock.nowUs()))
    const { ready } = this.links
    const askStack = async (sequence: number, target: string | null): Promise<void> => {
      // The stack keeps the slower replies for the next call, so that few connections to it are open at a time.
      const waitMs = Math.min(timeoutMs, Math.max(1, CONCURRENT_PINGS_MAX * everyMs))
      const replies = await client!.echo({ name, sequence }, target, waitMs)
      for (const reply of replies) tally.recordReply(reply.sequence, reply.milliseconds)
    }
    const echo = async (sequence: number): Promise<void> => {
      await ready
      tally.recordRequest(sequence, this.clock.nowMs())
      if (ofHost === null) return askStack(sequence, address)
      const onLate = (ms: number): void => tally.recordReply(sequence, ms)
      const result = await ofHost({ address, sequence, bytes: 56, timeoutMs, onLate, signal })
      if (result.kind === 'reply') tally.recordReply(sequence, result.milliseconds)
      else if (result.kind === 'error') tally.recordFailure(sequence)
    }
    const send = async (): Promise<void> => {
      if (this.pending.size >= PENDING_MAX) return
      sent++
      const sequence = ++attempts
      const answer = echo(sequence).catch((error: StackError) => {
        // A stack that does not run sends nothing, as in a simulation.
        if (client !== null && error.code === 'ERR_NOT_FOUND') sent--
        tally.recordFailure(sequence)
      })
      this.pending.add(answer)
      await answer
      this.pending.delete(answer)
    }
    this.lastWaits.set(event, async () => {
      await ready
      while (tally.times.count < sent && !signal.aborted) {
        // A stack that does not run has no answers.
        if (client !== null) await askStack(0, null).catch(() => {})
        if (this.clock.nowMs() >= tally.waitsUntilMs) return
        await delay(POLL_MS)
      }
    })
    this.traffic.push(() => trafficReport('ping', flow, sent, tally))
    this.pings.set(event, repeat(send, everyMs).unref())
    void send()
  }

  /** The end of a `for=` ends only the pings of its own event. */
  private stopPings({ targets, atMs }: LabEvent): void {
    const all = [...this.pings.keys()].filter(ping => ping.targets.join() === targets.join())
    const due = all.find(ping => ping.forMs !== undefined && ping.atMs + ping.forMs === atMs)
    for (const ping of due === undefined ? all : [due]) {
      clearInterval(this.pings.get(ping))
      this.pings.delete(ping)
      this.periodEnds.get(ping)?.()
      this.waiting.push(this.lastWaits.get(ping)!())
      this.lastWaits.delete(ping)
    }
  }
}
