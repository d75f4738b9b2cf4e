/** The datagrams of one socket that wait in the relay for room on the node. `send-buffer.ts` bounds them. */
import type { DgramSender } from '../../socket/dgram/sender.ts'
import { queuedCost, type Send, UNSENT } from './messages.ts'

type Done = (error: Error | null) => void

export class SendBacklog {
  private readonly sender: DgramSender
  private readonly queue: Int32Array
  /** The waiting steps are those from `next` on. */
  private steps: (() => void)[] = []
  private next = 0
  private isClosed = false

  /** @param queue - see {@link UNSENT} */
  constructor(sender: DgramSender, queue: Int32Array) {
    this.sender = sender
    this.queue = queue
    sender.onDrained = () => this.drain()
  }

  get isEmpty(): boolean {
    return this.steps.length === 0 && this.sender.waitingCount === 0
  }

  /** @param order - its data is borrowed */
  send(order: Send, done?: Done): void {
    if (this.isEmpty) return this.transmit(order, done)
    const copy = { ...order, data: Buffer.from(order.data) }
    this.steps.push(() => this.transmit(copy, done))
  }

  /** Resolves when the datagrams that wait now have left. */
  async flushed(): Promise<void> {
    if (!this.isEmpty) await new Promise<void>(resolve => this.steps.push(resolve))
  }

  /** Called when the socket has closed. The datagrams that still wait are dropped. */
  close(): void {
    this.isClosed = true
    this.drain()
  }

  private transmit({ data, to }: Send, done: Done | undefined): void {
    Atomics.sub(this.queue, UNSENT, queuedCost(data))
    if (this.isClosed) done?.(null)
    else this.sender.send([data], to?.address ?? null, to?.port, to?.address, done)
  }

  private drain(): void {
    while (this.next < this.steps.length && this.sender.waitingCount === 0) this.steps[this.next++]!()
    if (2 * this.next < this.steps.length) return
    this.steps = this.steps.slice(this.next)
    this.next = 0
  }
}
