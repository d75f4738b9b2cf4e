/**
 * Counts the messages of queues and the copies of their instances. It wraps their procedures meanwhile, so the data
 * path of a stack that is not looked at has no test for it.
 */
import { nonZero } from '../../stack/base/counters.ts'
import type { CopyCounts } from '../../stack/streams/mblk/copy.ts'
import type { AnyQueue } from '../../stack/streams/module.ts'
import type { Stream } from '../../stack/streams/stream.ts'

type Procedures = Pick<AnyQueue, 'put' | 'service'>

class MeteredQueue {
  messages = 0
  /** Bytes by place, in the order of `CopyCounts`. */
  readonly copied: Float64Array
  /** `messages`, then `copied`, when the meter last began to count. */
  begun: readonly number[] = []
  readonly stream: Stream
  readonly own: Procedures
  wrapped: Procedures

  constructor({ stream, put, service }: AnyQueue, siteCount: number) {
    this.copied = new Float64Array(siteCount)
    this.stream = stream
    this.own = this.wrapped = { put, service }
  }
}

export class QueueMeter {
  private readonly copies: CopyCounts
  private readonly copySites: CopyCounts[keyof CopyCounts][]
  private queues = new Map<AnyQueue, MeteredQueue>()
  /** Bytes by place that have been charged. */
  private readonly charged: Float64Array
  /** Copies of all places up to the last charge. */
  private chargedCalls = 0
  /** The queue whose procedure runs; null outside of all. */
  private running: MeteredQueue | null = null

  /** True while the queues have their own procedures back, and their counts stand still. */
  isPaused = false

  constructor(copies: CopyCounts) {
    this.copies = copies
    this.copySites = Object.values(copies)
    this.charged = new Float64Array(this.copySites.length)
  }

  /** Counts for these queues from now on, and for no others. */
  track(queues: readonly AnyQueue[]): void {
    const before = this.queues
    if (this.isPaused) this.exchange('own', 'wrapped')
    this.isPaused = false
    this.queues = new Map()
    for (const q of queues) {
      const known = before.get(q)
      // A queue gets other procedures when its stream is linked, and another stream after it has rested.
      if (known?.stream !== q.stream || known.wrapped.put !== q.put) continue
      this.queues.set(q, known)
      before.delete(q)
    }
    for (const [q, { own, wrapped }] of before) if (q.put === wrapped.put) Object.assign(q, own)
    for (const q of queues) if (!this.queues.has(q)) this.queues.set(q, this.wrap(q))
    for (const metered of this.queues.values()) metered.begun = [metered.messages, ...metered.copied]
  }

  /** Stops counting until the next {@link track}, and keeps the counts. */
  pause(): void {
    this.exchange('wrapped', 'own')
    this.isPaused = true
  }

  /** Multiplies all that was counted since the last {@link track}, as an estimate for the pause. */
  scale(factor: number): void {
    const scaled = (now: number, baseline: number): number => baseline + Math.round((now - baseline) * factor)
    for (const metered of this.queues.values()) {
      metered.messages = scaled(metered.messages, metered.begun[0]!)
      metered.copied.set(metered.copied.map((bytes, at) => scaled(bytes, metered.begun[at + 1]!)))
    }
  }

  private exchange(from: 'own' | 'wrapped', to: 'own' | 'wrapped'): void {
    for (const [q, metered] of this.queues)
      if (q.stream === metered.stream && q.put === metered[from].put) Object.assign(q, metered[to])
  }

  messagesOf(q: AnyQueue): number {
    return this.queues.get(q)?.messages ?? 0
  }

  /** Bytes that the procedures of an instance have copied, by place. */
  copiedBy(read: AnyQueue): Record<string, number> {
    const of = (q: AnyQueue, position: number): number => this.queues.get(q)?.copied[position] ?? 0
    const names = Object.keys(this.copies)
    return nonZero(Object.fromEntries(names.map((name, at) => [name, of(read, at) + of(read.other, at)])))
  }

  /** Charges a stream's head with bytes that were just copied at the edge, perhaps outside of all procedures. */
  chargeHead(stream: Stream, bytes: number): void {
    if (this.isPaused || this.queues.size === 0 || stream.isResting) return
    const metered = this.queues.get(stream.topNow)
    if (metered === undefined) return
    const edge = this.copySites.indexOf(this.copies.edge)
    metered.copied[edge]! += bytes
    this.charged[edge]! += bytes
  }

  private wrap(q: AnyQueue): MeteredQueue {
    const metered = new MeteredQueue(q, this.copySites.length)
    const { put, service } = metered.own
    metered.wrapped = {
      put: (q, mp) => {
        metered.messages++
        const outer = this.switchTo(metered)
        try {
          put(q, mp)
        } finally {
          this.switchTo(outer)
        }
      },
      service:
        service &&
        (q => {
          const outer = this.switchTo(metered)
          try {
            service(q)
          } finally {
            this.switchTo(outer)
          }
        }),
    }
    Object.assign(q, metered.wrapped)
    return metered
  }

  /** Charges the latest copies to the queue that ran until now. @returns that queue */
  private switchTo(next: MeteredQueue | null): MeteredQueue | null {
    const { running, copies } = this
    // Written out, since this runs twice for each message.
    const calls =
      copies.stack.calls +
      copies.edge.calls +
      copies.kernel.calls +
      copies.link.calls +
      copies.ipc.calls +
      copies['ipc-kernel'].calls
    if (calls !== this.chargedCalls) {
      this.chargedCalls = calls
      this.charge(running)
    }
    this.running = next
    return running
  }

  private charge(metered: MeteredQueue | null): void {
    const { copySites: places, charged } = this
    for (let at = 0; at < places.length; at++) {
      const { bytes } = places[at]!
      if (metered !== null) metered.copied[at]! += bytes - charged[at]!
      charged[at] = bytes
    }
  }
}
