/** Pings and RPC calls between the nodes of a simulated lab, and their results. */

import { LeaseHolder } from '../../distributed/parts/store/lab-holders.ts'
import { RpcClient } from '../../distributed/rpc/client.ts'
import { nullProcedure } from '../../distributed/rpc/client-call.ts'
import { RPCBIND_PORT, RPCBIND_PROGRAM } from '../../distributed/rpc/rpcbind/well-known.ts'
import type { Node } from '../../node/node.ts'
import { StackError } from '../../stack/base/errors.ts'
import { cidrAddress } from '../file/addressing.ts'
import { readTimeMs } from '../file/events.ts'
import { asRouted } from '../file/switched.ts'
import { type LabEvent, nodeOf } from '../file/topology.ts'
import type { InprocLab } from '../inproc/inproc-lab.ts'
import type { World } from './world.ts'

export interface TrafficReport {
  readonly kind: 'ping' | 'call'
  readonly from: string
  readonly to: string
  readonly sent: number
  readonly answered: number
  /** Mean time of the answered requests, in virtual time. */
  readonly meanMs: number
  readonly maxMs: number
}

const TIMEOUT_MS = 1_000
const EVERY = '1s'
const PING_BYTES = 56
const NULL_CALL = { ...nullProcedure(RPCBIND_PROGRAM, 4), name: 'RPCBPROC_NULL' }

/** Repeated requests from one node to another. A node that is down sends none. */
class Flow {
  readonly report = { sent: 0, answered: 0, meanMs: 0, maxMs: 0 }
  readonly kind: 'ping' | 'call'
  readonly from: string
  readonly to: string
  /** Called for the first result, and for each that differs from the one before. */
  onChange: ((isAnswered: boolean) => void) | null = null
  isStopped = false
  /** The time at which its `for=` ends, in ms; null without one, and after it. */
  endsMs: number | null = null
  private readonly world: World
  private readonly lab: InprocLab
  private readonly address: string
  private client: RpcClient | null = null
  /** The node on which the client was created. A restarted node needs a new client. */
  private clientOf: Node | null = null
  private sumMs = 0
  private unanswered = 0
  /** The fate of the request that ended last; null before the first. */
  private wasAnswered: boolean | null = null

  constructor(world: World, lab: InprocLab, kind: 'ping' | 'call', from: string, to: string, at?: string) {
    this.world = world
    this.lab = lab
    this.kind = kind
    this.from = from
    this.to = to
    this.address = at ?? cidrAddress(nodeOf(lab.topology, to).addresses[0]!)
  }

  async ask(): Promise<void> {
    if (!this.lab.names.includes(this.from)) return
    const node = this.lab.node(this.from)
    const beganMs = this.world.nowMs
    this.report.sent++
    const isAnswered = await (this.kind === 'ping' ? this.ping(node) : this.call(node))
    if (isAnswered !== this.wasAnswered) this.onChange?.(isAnswered)
    this.wasAnswered = isAnswered
    if (!isAnswered) return void this.unanswered++
    const tookMs = this.world.nowMs - beganMs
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

  private async ping(node: Node): Promise<boolean> {
    const sequence = this.report.sent
    const request = { address: this.address, sequence, bytes: PING_BYTES, timeoutMs: TIMEOUT_MS }
    try {
      return (await node.network.ping(request)).kind === 'reply'
    } catch (error) {
      // The node cannot send it: too many wait already, or no block is left.
      if (error instanceof StackError) return false
      throw error
    }
  }

  private async call(node: Node): Promise<boolean> {
    if (this.clientOf !== node) {
      this.client?.close()
      this.clientOf = node
      const place = { address: this.address, port: RPCBIND_PORT, transport: 'tcp' as const }
      this.client = await RpcClient.connect(node, { ...place, lazy: true, timeoutMs: TIMEOUT_MS })
    }
    return this.client!.call(NULL_CALL, undefined).then(
      () => true,
      () => false,
    )
  }

  close(): void {
    this.client?.close()
  }
}

export class LabTraffic {
  private readonly world: World
  private readonly lab: InprocLab
  private readonly flows: Flow[] = []
  /** The flows that events began. */
  private readonly ordered: Flow[] = []
  private readonly asked = new Set<Promise<void>>()
  private readonly holders: LeaseHolder[] = []
  private ended = false

  constructor(world: World, lab: InprocLab) {
    this.world = world
    this.lab = lab
  }

  /** Makes each node ping and call all its neighbours. */
  betweenNeighbours(): void {
    for (const [from, to] of this.neighbours())
      for (const kind of ['ping', 'call'] as const)
        this.repeat(new Flow(this.world, this.lab, kind, from, to), EVERY)
  }

  private neighbours(): (readonly [from: string, to: string])[] {
    return asRouted(this.lab.topology).links.flatMap(({ ends }) =>
      ends.flatMap(from => ends.filter(to => to !== from).map(to => [from.node, to.node] as const)),
    )
  }

  /** Makes each node ping all its neighbours once. @returns the pairs that got no reply */
  async silence(): Promise<string[]> {
    const flows = this.neighbours().map(([from, to]) => new Flow(this.world, this.lab, 'ping', from, to))
    await Promise.all(flows.map(flow => flow.ask()))
    return flows.filter(({ report }) => report.answered === 0).map(({ from, to }) => `${from} to ${to}`)
  }

  /** Begins the pings or calls of an event. Its `at=` is an address in place of the node's own, as that of a farm. */
  begin(kind: 'ping' | 'call', { targets: [from = '', to = ''], options, atMs, forMs }: LabEvent): void {
    const flow = new Flow(this.world, this.lab, kind, from, to, options['at'])
    if (forMs !== undefined) flow.endsMs = atMs + forMs
    // Each call has marks of its own.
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
   * Ends all pings, or all calls, from one node to another. The end of a `for=` ends only those of its own event.
   * @throws StackError `ERR_NOT_FOUND` if there are none
   */
  stop(kind: 'ping' | 'call', { targets: [from, to], atMs }: LabEvent): void {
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

  /** Starts a program that takes turns holding a lease in another node's store, or keeps it as the master. */
  hold(from: string, to: string, isMaster: boolean, say: (text: string) => void): void {
    const { world, lab } = this
    const report = (text: string): void => say(`${(world.nowMs / 1_000).toFixed(3)} s: ${text}`)
    const address = cidrAddress(nodeOf(lab.topology, to).addresses[0]!)
    const holder = new LeaseHolder({ world, lab, from, address, isMaster, say: report })
    this.holders.push(holder)
    this.asked.add(holder.run())
  }

  /** Stops sending requests, and waits for the pending ones. */
  async end(): Promise<void> {
    this.ended = true
    await Promise.all(this.holders.map(holder => holder.end()))
    await Promise.all(this.asked)
    for (const flow of this.flows) flow.close()
  }

  /** The results so far of the pings and calls that events began. */
  orderedReports(): TrafficReport[] {
    return this.ordered.map(({ settled }) => settled)
  }

  reports(): TrafficReport[] {
    return this.flows.map(({ kind, from, to, report }) => ({ kind, from, to, ...report }))
  }
}
