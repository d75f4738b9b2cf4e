/** The sending end of a workload on one node: starts each of the node's flows at its time. */

import { connectionSettings, type FlowAlarm, type FlowContext } from './context.ts'
import { DatagramSender } from './datagram-sender.ts'
import type { OpenSource, PlannedFlow, SentFlow, SourceGate, SourceOrder } from './orders.ts'
import { PersistentConnections } from './persistent-connections.ts'
import { PersistentSender } from './persistent-sender.ts'
import { plannedFlows } from './schedule.ts'
import type { FlowSender } from './sender.ts'
import { fromSourcePort } from './source-ports.ts'
import { StreamSender } from './stream-sender.ts'

export class FlowSource implements OpenSource {
  readonly done: Promise<void>
  readonly gate: SourceGate | undefined
  private readonly context: FlowContext
  private order: SourceOrder
  private readonly onFlow: (flow: SentFlow) => void
  private readonly planned: Iterator<PlannedFlow, void>
  private readonly open = new Set<FlowSender>()
  /** By receiver. */
  private readonly pools = new Map<number, PersistentConnections>()
  private readonly alarm: FlowAlarm
  private next: PlannedFlow | null = null
  private readonly completion = Promise.withResolvers<void>()

  constructor(context: FlowContext, order: SourceOrder, onFlow: (flow: SentFlow) => void) {
    this.context = context
    this.order = order
    this.onFlow = onFlow
    this.done = this.completion.promise
    this.planned = plannedFlows(order.schedule)
    this.alarm = context.clock.alarm(() => this.startDue())
    this.takeNext()
    if (order.connections === undefined) this.waitForNext()
    else this.gate = this.connect(order.connections)
  }

  private connect(count: number): SourceGate {
    const { schedule, sender, addresses, port, settings } = this.order
    const { network, clock } = this.context
    for (const [pair, [from, to]] of schedule.pairs.entries()) {
      if (from !== sender || this.pools.has(to)) continue
      let opened = 0
      const connect = () =>
        fromSourcePort(this.order, pair + schedule.pairs.length * opened++, localPort =>
          network.connect(addresses[to]!, port, connectionSettings(settings, true), localPort),
        )
      this.pools.set(to, new PersistentConnections(count, connect, clock))
    }
    return {
      connected: async () => void (await Promise.all([...this.pools.values()].map(pool => pool.connected))),
      begin: async beginUs => {
        this.order = { ...this.order, beginUs }
        this.waitForNext()
      },
    }
  }

  private takeNext(): void {
    do this.next = this.planned.next().value ?? null
    while (this.next !== null && this.next.sender !== this.order.sender)
  }

  private waitForNext(): void {
    if (this.next !== null) this.alarm.set(this.order.beginUs + this.next.startUs)
    else if (this.open.size === 0) this.completion.resolve()
  }

  private startDue(): void {
    const { context, order } = this
    const Sender = order.settings.transport === 'udp' ? DatagramSender : StreamSender
    while (this.next !== null && order.beginUs + this.next.startUs <= context.clock.nowUs()) {
      const onOver = (flow: SentFlow): void => {
        this.open.delete(sender)
        this.onFlow(flow)
        if (this.next === null && this.open.size === 0) this.completion.resolve()
      }
      const pool = this.pools.get(this.next.receiver)
      const sender: FlowSender = pool
        ? new PersistentSender(pool, context, order, this.next, onOver)
        : new Sender(context, order, this.next, onOver)
      this.open.add(sender)
      this.takeNext()
      sender.start()
    }
    this.waitForNext()
  }

  async close(): Promise<void> {
    this.alarm.cancel()
    this.next = null
    for (const pool of this.pools.values()) pool.close()
    for (const sender of [...this.open]) sender.end(false)
    this.completion.resolve()
  }
}
