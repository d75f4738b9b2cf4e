/** Pings and other repeated requests between the nodes of a simulated lab, and their results. */

import { pingFinding } from '../../node/watch/ping-finding.ts'
import { StackError } from '../../stack/base/errors.ts'
import { readTimeMs } from '../file/events/events.ts'
import { asRouted } from '../file/expand/switched.ts'
import type { RunReports } from '../flows/played-workloads.ts'
import { flowTitle, type LabFlow } from '../player/flow-names.ts'
import { Player, type Plays, type ResultLine } from '../player/player.ts'
import { RequestTally } from '../player/request-tally.ts'
import {
  type Companion,
  type LabRequests,
  parseTimeoutMs,
  type Requester,
  type TrafficReport,
  trafficReport,
} from '../player/requests.ts'
import type { LabEvent } from '../topology/topology.ts'
import type { CoreStage } from './core-stage.ts'

const DEFAULT_INTERVAL = '1s'
const PING_BYTES = 56
/** Time between two checks for late answers at the end of a run, in ms. */
const POLL_MS = 100
/** Further pings to a neighbour that missed the first, since a healthy link may be lossy or slow. */
const RETRIES = { count: 100, everyMs: 200, timeout: '10s' }

const pinger = (address: string, timeoutMs: number): Requester => ({
  async request({ network }, sequence, onLate) {
    try {
      const { kind } = await network.ping({ address, sequence, bytes: PING_BYTES, timeoutMs, onLate })
      return kind === 'reply' ? 'answered' : kind === 'timeout' ? 'overdue' : 'failed'
    } catch (error) {
      // The node cannot send it: too many wait already, or no block is left.
      if (error instanceof StackError) return 'failed'
      throw error
    }
  },
})

/** Repeated requests from one node to another. A node that is down sends none. */
class Flow {
  readonly tally: RequestTally
  readonly kind: string
  readonly from: string
  readonly to: string
  /** Called for the first result, and for each that differs from the one before. */
  onChange: ((isAnswered: boolean) => void) | null = null
  onStop: (() => void) | null = null
  isStopped = false
  /** The time at which its `for=` ends, in ms; null without one, and after it. */
  endsMs: number | null = null
  readonly requester: Requester
  private readonly stage: CoreStage
  private sent = 0
  /** The requests that were answered, or whose timeout has passed. */
  private ended = 0
  /** The fate of the request that ended last; null before the first. */
  private wasAnswered: boolean | null = null

  constructor(
    stage: CoreStage,
    kind: string,
    from: string,
    to: string,
    requester: Requester,
    timeoutMs: number,
  ) {
    this.tally = new RequestTally(timeoutMs)
    this.stage = stage
    this.kind = kind
    this.from = from
    this.to = to
    this.requester = requester
  }

  async sendRequest(): Promise<void> {
    const { lab, world } = this.stage
    if (!lab.isRunning(this.from)) return
    const startMs = world.nowMs
    const number = ++this.sent
    this.tally.recordRequest(number, startMs)
    const outcome = await this.requester.request(lab.node(this.from), number, ms =>
      this.tally.recordReply(number, ms, true),
    )
    const isAnswered = outcome === 'answered'
    if (isAnswered !== this.wasAnswered) this.onChange?.(isAnswered)
    this.wasAnswered = isAnswered
    this.ended++
    if (isAnswered) this.tally.recordReply(number, world.nowMs - startMs, false)
    else if (outcome === 'failed') this.tally.recordFailure(number)
  }

  /** True while its last requests wait for their answers. A flow without an end is busy until its first result. */
  get isBusy(): boolean {
    return this.ended < this.sent && (this.isStopped || this.ended === 0)
  }

  /** Leaves out the requests that still wait for their answers. */
  report(named: LabFlow): TrafficReport {
    return trafficReport(this.kind, named, this.ended, this.tally)
  }
}

export class LabTraffic extends Player<CoreStage> implements LabRequests {
  override readonly order = 10
  override readonly endOrder = 2
  readonly plays: Plays = {
    ping: event => this.begin('ping', event),
    'stop-ping': event => this.stop('ping', event),
  }
  readonly kinds = new Map([['ping', pinger]])
  private readonly flows = new Map<Flow, LabFlow>()
  /** The flows that events began. */
  private readonly eventFlows = new Set<Flow>()
  private readonly pending = new Set<Promise<void>>()
  private readonly companions: Companion[] = []
  private ended = false

  /** Makes each node send all kinds of requests to all its neighbours. */
  startBetweenNeighbours(): void {
    for (const [from, to] of this.neighbours())
      for (const kind of this.kinds.keys()) this.repeat(this.flow(kind, from, to))
  }

  private flow(kind: string, from: string, to: string, options: LabEvent['options'] = {}): Flow {
    const requester = this.kinds.get(kind)!(options['at'] ?? this.addressOf(to), parseTimeoutMs(options))
    return new Flow(this.stage, kind, from, to, requester, parseTimeoutMs(options))
  }

  private neighbours(): (readonly [from: string, to: string])[] {
    return asRouted(this.lab.topology).links.flatMap(({ ends }) =>
      ends.flatMap(from => ends.filter(to => to !== from).map(to => [from.node, to.node] as const)),
    )
  }

  /** Makes each node ping all its neighbours. @returns the pairs that got no reply */
  async findUnreachable(): Promise<string[]> {
    const flows = this.neighbours().map(([from, to]) => this.flow('ping', from, to))
    await Promise.all(flows.map(flow => flow.sendRequest()))
    const isSilent = ({ tally }: Flow): boolean => tally.times.count === tally.late
    const { count, everyMs, timeout } = RETRIES
    const missed = flows.filter(isSilent).map(({ from, to }) => this.flow('ping', from, to, { timeout }))
    const requests: Promise<void>[] = []
    for (let i = 0; i < count && missed.some(isSilent); i++) {
      for (const flow of missed.filter(isSilent)) requests.push(flow.sendRequest())
      await this.world.delay(everyMs)
    }
    await Promise.all(requests)
    return missed.filter(isSilent).map(({ from, to }) => `${from} to ${to}`)
  }

  /** Begins the requests of an event. Its `at=` is an address in place of the node's own, as that of a farm. */
  begin(kind: string, { targets: [from = '', to = ''], options, atMs, forMs }: LabEvent): void {
    const flow = this.flow(kind, from, to, options)
    if (forMs !== undefined) flow.endsMs = atMs + forMs
    // Other requests have marks of their own.
    if (kind === 'ping') flow.onChange = isAnswered => this.lab.watch.find(pingFinding(from, to, isAnswered))
    this.eventFlows.add(flow)
    this.repeat(flow, options)
  }

  /**
   * Ends all requests of a kind from one node to another. The end of a `for=` ends only those of its own event.
   * @throws StackError `ERR_NOT_FOUND` if there are none
   */
  stop(kind: string, { targets: [from, to], atMs }: LabEvent): void {
    const all = [...this.flows.keys()].filter(
      flow => flow.kind === kind && flow.from === from && flow.to === to,
    )
    const due = all.find(({ endsMs }) => endsMs === atMs)
    if (due !== undefined) due.endsMs = null
    const flows = due === undefined ? all.filter(({ isStopped }) => !isStopped) : [due]
    if (flows.length === 0) throw new StackError('ERR_NOT_FOUND', `${from} does not ${kind} ${to}`)
    for (const flow of flows) {
      flow.isStopped = true
      flow.onStop?.()
    }
  }

  private repeat(flow: Flow, { every = DEFAULT_INTERVAL, name }: LabEvent['options'] = {}): void {
    this.flows.set(flow, this.stage.flowNames.take(flow.from, flow.to, name))
    const everyMs = readTimeMs(every)!
    const startMs = this.world.nowMs
    if (flow.kind === 'ping') flow.onStop = this.stage.links.period.open('pings', startMs * 1_000)
    let count = 0
    const next = (): void => {
      if (this.ended || flow.isStopped) return
      const request = flow.sendRequest()
      this.pending.add(request)
      void request.then(() => this.pending.delete(request))
      this.world.at(startMs + ++count * everyMs, next)
    }
    next()
  }

  /** Starts a program, and ends it with the requests. */
  addCompanion(program: Companion): void {
    this.companions.push(program)
    this.pending.add(program.run())
  }

  override isBusy(): boolean {
    return [...this.eventFlows].some(flow => flow.isBusy && !this.world.machine(flow.from).isPaused)
  }

  /** Stops sending requests, and waits for the pending ones and for late answers. */
  override async end(): Promise<void> {
    this.ended = true
    await Promise.all(this.companions.map(program => program.end()))
    await Promise.all(this.pending)
    for (const { tally, from } of this.eventFlows)
      while (this.stage.lab.isRunning(from) && this.world.nowMs < tally.waitsUntilMs)
        await this.world.delay(POLL_MS)
    for (const { requester } of this.flows.keys()) requester.close?.()
  }

  override summary(): ResultLine[] {
    return [...this.eventFlows].map(flow => trafficLine(flow.report(this.flows.get(flow)!)))
  }

  override report(): Pick<RunReports, 'traffic'> {
    // The requests between neighbours are no measurement that the file asked for, so they cannot fail.
    const traffic = [...this.flows].map(([flow, named]) =>
      this.eventFlows.has(flow) ? flow.report(named) : { ...flow.report(named), failed: null },
    )
    return { traffic }
  }
}

export function trafficLine(report: TrafficReport): ResultLine {
  const { kind, sent, answered, late, timeoutMs, meanMs, maxMs, p50Ms, p90Ms, p99Ms } = report
  const [mean, max, ...percentiles] = [meanMs, maxMs, p50Ms, p90Ms, p99Ms].map(ms => ms?.toFixed(3))
  const times = `, ${mean} ms on average, ${max} ms at most, p50/p90/p99 ${percentiles.join('/')} ms`
  const timeout = `the timeout of ${timeoutMs / 1_000} s`
  const count = `${answered} of ${sent} answered${late > 0 ? ` in time, and ${late} after ${timeout}` : ''}`
  const text = `${flowTitle(kind, report)}: ${count}${meanMs === null ? '' : times}`
  return { text, isProblem: answered < sent }
}
