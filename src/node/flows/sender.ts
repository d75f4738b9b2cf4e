/** The part of a sending flow that is the same for connections and for datagrams. */

import type { FlowAlarm, FlowContext } from './context.ts'
import type { PlannedFlow, SentFlow, SourceOrder } from './orders.ts'

export type SenderCounts = Pick<
  SentFlow,
  'bytes' | 'datagrams' | 'retransmits' | 'isCapped' | 'isAcknowledged' | 'failed' | 'sampled'
>

export abstract class FlowSender {
  protected readonly context: FlowContext
  protected readonly order: SourceOrder
  protected readonly flow: PlannedFlow
  protected startUs: number
  protected lateUs: number
  protected lateDatagrams = 0
  protected isFinished = false
  /** Rings when more may be sent. */
  protected readonly pacer: FlowAlarm
  private readonly onFinished: (flow: SentFlow) => void

  constructor(
    context: FlowContext,
    order: SourceOrder,
    flow: PlannedFlow,
    onFinished: (flow: SentFlow) => void,
  ) {
    this.context = context
    this.order = order
    this.flow = flow
    this.onFinished = onFinished
    this.startUs = context.clock.nowUs()
    this.lateUs = this.startUs - order.beginUs - flow.startUs
    this.pacer = context.clock.alarm(() => this.send())
  }

  /** @throws Error if the network refuses the flow */
  protected abstract open(address: string): void
  /** Sends what is due. @throws Error if the flow cannot go on */
  protected abstract sendDue(): void
  /** Takes the last counts, and frees the socket. */
  protected abstract release(isWhole: boolean): SenderCounts

  start(): void {
    try {
      this.open(this.order.addresses[this.flow.receiver]!)
    } catch (error) {
      return this.end(false, (error as Error).message)
    }
    this.send()
  }

  protected send(): void {
    try {
      if (!this.isFinished) this.sendDue()
    } catch (error) {
      this.end(false, (error as Error).message)
    }
  }

  /** Gives the flow's record. Idempotent. */
  end(isComplete: boolean, reason: string | null = null): void {
    if (this.isFinished) return
    this.isFinished = true
    this.pacer.cancel()
    const { flow, startUs, lateUs, lateDatagrams } = this
    const counts = this.release(isComplete)
    const failed = reason ?? counts.failed
    this.onFinished({
      id: flow.id,
      startUs,
      lateUs,
      lateDatagrams,
      ...counts,
      isWhole: isComplete,
      failed,
    })
  }
}
