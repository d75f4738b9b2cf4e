/** Pings and other repeated requests between the nodes of a simulated lab, and their results. */

import { StackError } from '../../stack/base/errors.ts'
import { readTimeMs } from '../file/events.ts'
import { asRouted } from '../file/switched.ts'
import type { LabEvent } from '../file/topology.ts'
import type { SimStage } from './player.ts'
import { Player, type PlayerReports, type Plays, type ResultLine } from './player.ts'
import {
  type Companion,
  type LabRequests,
  type Requester,
  TIMEOUT_MS,
  type TrafficReport,
} from './requests.ts'

const EVERY = '1s'
const PING_BYTES = 56

const pinger = (address: string): Requester => ({
  async ask({ network }, sequence) {
    try {
      return (
        (await network.ping({ address, sequence, bytes: PING_BYTES, timeoutMs: TIMEOUT_MS })).kind === 'reply'
      )
    } catch (error) {
      // The node cannot send it: too many wait already, or no block is left.
      if (error instanceof StackError) return false
      throw error
    }
  },
})

/** Repeated requests from one node to another. A node that is down sends none. */
class Flow {
  readonly report = { sent: 0, answered: 0, meanMs: 0, maxMs: 0 }
  readonly kind: string
  readonly from: string
  readonly to: string
  /** Called for the first result, and for each that differs from the one before. */
  onChange: ((isAnswered: boolean) => void) | null = null
  isStopped = false
  /** The time at which its `for=` ends, in ms; null without one, and after it. */
  endsMs: number | null = null
  readonly requester: Requester
  private readonly stage: SimStage
  private sumMs = 0
  private unanswered = 0
  /** The fate of the request that ended last; null before the first. */
  private wasAnswered: boolean | null = null

  constructor(stage: SimStage, kind: string, from: string, to: string, requester: Requester) {
    this.stage = stage
    this.kind = kind
    this.from = from
    this.to = to
    this.requester = requester
  }

  async ask(): Promise<void> {
    const { lab, world } = this.stage
    if (!lab.names.includes(this.from)) return
    const beganMs = world.nowMs
    const isAnswered = await this.requester.ask(lab.node(this.from), ++this.report.sent)
    if (isAnswered !== this.wasAnswered) this.onChange?.(isAnswered)
    this.wasAnswered = isAnswered
    if (!isAnswered) return void this.unanswered++
    const tookMs = world.nowMs - beganMs
    this.sumMs += tookMs
    this.report.answered++
    this.report.meanMs = this.sumMs / this.report.answered
    this.report.maxMs = Math.max(this.report.maxMs, tookMs)
  }

  /** The report without the requests that still wait for their answers. */
  get settled(): TrafficReport {
    const { kind, from, to, report } = this
    return { kind, from, to, ...report, sent: report.answered + this.unanswered }
  }
}

export class LabTraffic extends Player implements LabRequests {
  override readonly order = 10
  override readonly endingTurn = 2
  readonly plays: Plays = {
    ping: event => this.begin('ping', event),
    'stop-ping': event => this.stop('ping', event),
  }
  readonly kinds = new Map([['ping', pinger]])
  private readonly flows: Flow[] = []
  /** The flows that events began. */
  private readonly ordered: Flow[] = []
  private readonly asked = new Set<Promise<void>>()
  private readonly companions: Companion[] = []
  private ended = false

  /** Makes each node send all kinds of requests to all its neighbours. */
  betweenNeighbours(): void {
    for (const [from, to] of this.neighbours())
      for (const kind of this.kinds.keys()) this.repeat(this.flow(kind, from, to), EVERY)
  }

  private flow(kind: string, from: string, to: string, address = this.addressOf(to)): Flow {
    return new Flow(this.stage, kind, from, to, this.kinds.get(kind)!(address))
  }

  private neighbours(): (readonly [from: string, to: string])[] {
    return asRouted(this.lab.topology).links.flatMap(({ ends }) =>
      ends.flatMap(from => ends.filter(to => to !== from).map(to => [from.node, to.node] as const)),
    )
  }

  /** Makes each node ping all its neighbours once. @returns the pairs that got no reply */
  async silence(): Promise<string[]> {
    const flows = this.neighbours().map(([from, to]) => this.flow('ping', from, to))
    await Promise.all(flows.map(flow => flow.ask()))
    return flows.filter(({ report }) => report.answered === 0).map(({ from, to }) => `${from} to ${to}`)
  }

  /** Begins the requests of an event. Its `at=` is an address in place of the node's own, as that of a farm. */
  begin(kind: string, { targets: [from = '', to = ''], options, atMs, forMs }: LabEvent): void {
    const flow = this.flow(kind, from, to, options['at'])
    if (forMs !== undefined) flow.endsMs = atMs + forMs
    // Other requests have marks of their own.
    if (kind === 'ping')
      flow.onChange = isAnswered =>
        this.lab.watch.find({
          text: `ping ${from} -> ${to} ${isAnswered ? 'is answered' : 'gets no answer'}`,
          isProblem: !isAnswered,
        })
    this.ordered.push(flow)
    this.repeat(flow, options['every'] ?? EVERY)
  }

  /**
   * Ends all requests of a kind from one node to another. The end of a `for=` ends only those of its own event.
   * @throws StackError `ERR_NOT_FOUND` if there are none
   */
  stop(kind: string, { targets: [from, to], atMs }: LabEvent): void {
    const all = this.flows.filter(flow => flow.kind === kind && flow.from === from && flow.to === to)
    const due = all.find(({ endsMs }) => endsMs === atMs)
    if (due !== undefined) due.endsMs = null
    const flows = due === undefined ? all.filter(({ isStopped }) => !isStopped) : [due]
    if (flows.length === 0) throw new StackError('ERR_NOT_FOUND', `${from} does not ${kind} ${to}`)
    for (const flow of flows) flow.isStopped = true
  }

  private repeat(flow: Flow, every: string): void {
    this.flows.push(flow)
    const everyMs = readTimeMs(every)!
    const beganMs = this.world.nowMs
    let count = 0
    const next = (): void => {
      if (this.ended || flow.isStopped) return
      const asked = flow.ask()
      this.asked.add(asked)
      void asked.then(() => this.asked.delete(asked))
      this.world.at(beganMs + ++count * everyMs, next)
    }
    next()
  }

  /** Starts a program, and ends it with the requests. */
  accompany(program: Companion): void {
    this.companions.push(program)
    this.asked.add(program.run())
  }

  /** Stops sending requests, and waits for the pending ones. */
  override async end(): Promise<void> {
    this.ended = true
    await Promise.all(this.companions.map(program => program.end()))
    await Promise.all(this.asked)
    for (const { requester } of this.flows) requester.close?.()
  }

  override summary(): ResultLine[] {
    return this.ordered.map(({ settled }) => trafficLine(settled))
  }

  override report(): Partial<PlayerReports> {
    return { traffic: this.flows.map(({ kind, from, to, report }) => ({ kind, from, to, ...report })) }
  }
}

export function trafficLine({ kind, from, to, sent, answered, meanMs, maxMs }: TrafficReport): ResultLine {
  const times = answered === 0 ? '' : `, ${meanMs.toFixed(3)} ms on average, ${maxMs.toFixed(3)} ms at most`
  const text = `${kind} ${from} -> ${to}: ${answered} of ${sent} answered${times}`
  return { text, isProblem: answered < sent }
}
