/**
 * The accept queue of a listener whose TCP runs outside this stack (in another process, or the kernel). It holds the
 * waiting connections, and sends the primitives that announce them. If no block is left for a primitive, it is sent
 * later.
 */
import type { AnyQueue } from '../streams/module.ts'
import { putnext } from '../streams/putnext.ts'
import { CONN_CON, CONN_IND, makeDisconnect, makePrimitive } from './primitives.ts'

/** Placeholder primitive number, meaning that the listener has ended. */
const END = 0

export class AcceptQueue<T> {
  private readonly q: AnyQueue
  private readonly retryLater: (q: AnyQueue) => void
  private readonly waiting: T[] = []
  /** Whether the program was notified that connections are waiting. */
  private reported = false
  private readonly unreported: number[] = []

  /**
   * @param q - read queue of the driver's end
   * @param retryLater - enables the queue again when blocks may be available
   */
  constructor(q: AnyQueue, retryLater: (q: AnyQueue) => void) {
    this.q = q
    this.retryLater = retryLater
  }

  get count(): number {
    return this.waiting.length
  }

  /** Whether a connection is waiting. If not, a CONN_IND is sent upstream when one arrives. */
  get hasNext(): boolean {
    if (this.waiting.length === 0) this.reported = false
    return this.waiting.length > 0
  }

  /** The oldest waiting connection, which stays queued. */
  get first(): T | null {
    return this.waiting[0] ?? null
  }

  /** @returns the oldest waiting connection, now owned by the caller; null if there is none */
  take(): T | null {
    return this.hasNext ? this.waiting.shift()! : null
  }

  add(connection: T): void {
    this.waiting.push(connection)
    if (!this.reported) this.reportAgain()
  }

  /** Announces the waiting connections again, for a program that missed the first announcement. */
  reportAgain(): void {
    if (this.waiting.length === 0) return
    this.reported = true
    this.notify(CONN_IND)
  }

  /** Announces the waiting connections again when the next one arrives. */
  notifyOfNext(): void {
    this.reported = false
  }

  /** Reports that the listener is open. */
  opened(): void {
    this.notify(CONN_CON)
  }

  /** Reports that the listener has stopped, or failed to open. */
  ended(): void {
    this.notify(END)
  }

  private notify(primitive: number): void {
    this.unreported.push(primitive)
    this.serveRead()
  }

  /** The read queue's service procedure. Retries primitives that had no block. */
  serveRead(): void {
    const { arena } = this.q.stream.runtime
    while (this.unreported.length > 0) {
      const kind = this.unreported[0]!
      const mp = kind === END ? makeDisconnect(arena, 'aborted') : makePrimitive(arena, kind)
      if (mp === null) return this.retryLater(this.q)
      this.unreported.shift()
      putnext(this.q, mp)
    }
  }
}
