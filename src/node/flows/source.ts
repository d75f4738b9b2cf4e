/** The sending end of a workload on one node: starts each of the node's flows at its time. */

import { DatagramSender } from './datagram-sender.ts'
import type { OpenSource, PlannedFlow, SentFlow, SourceOrder } from './orders.ts'
import type { FlowAlarm, FlowPlace } from './place.ts'
import { plannedFlows } from './schedule.ts'
import type { FlowSender } from './sender.ts'
import { StreamSender } from './stream-sender.ts'

export class FlowSource implements OpenSource {
  readonly done: Promise<void>
  private readonly place: FlowPlace
  private readonly order: SourceOrder
  private readonly onFlow: (flow: SentFlow) => void
  private readonly planned: Iterator<PlannedFlow, void>
  private readonly open = new Set<FlowSender>()
  private readonly alarm: FlowAlarm
  private next: PlannedFlow | null = null
  private resolve!: () => void

  constructor(place: FlowPlace, order: SourceOrder, onFlow: (flow: SentFlow) => void) {
    this.place = place
    this.order = order
    this.onFlow = onFlow
    this.done = new Promise(resolve => (this.resolve = resolve))
    this.planned = plannedFlows(order.schedule)
    this.alarm = place.clock.alarm(() => this.startDue())
    this.takeNext()
    this.waitForNext()
  }

  private takeNext(): void {
    do this.next = this.planned.next().value ?? null
    while (this.next !== null && this.next.sender !== this.order.sender)
  }

  private waitForNext(): void {
    if (this.next !== null) this.alarm.set(this.order.beginUs + this.next.startUs)
    else if (this.open.size === 0) this.resolve()
  }

  private startDue(): void {
    const { place, order } = this
    const Sender = order.settings.transport === 'udp' ? DatagramSender : StreamSender
    while (this.next !== null && order.beginUs + this.next.startUs <= place.clock.nowUs()) {
      const sender: FlowSender = new Sender(place, order, this.next, flow => {
        this.open.delete(sender)
        this.onFlow(flow)
        if (this.next === null && this.open.size === 0) this.resolve()
      })
      this.open.add(sender)
      this.takeNext()
      sender.start()
    }
    this.waitForNext()
  }

  async close(): Promise<void> {
    this.alarm.cancel()
    this.next = null
    for (const sender of [...this.open]) sender.end(false)
    this.resolve()
  }
}
