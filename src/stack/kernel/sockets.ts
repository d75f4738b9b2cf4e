/** State shared by all sockets of one kernel host: its loop, and the waiters for memory. */

import { type Counters, declareCounters, NO_MEMORY, PROTOCOL, REQUESTED, TALLY } from '../base/counters.ts'
import { after, milliseconds } from '../base/time.ts'
import { Timer } from '../base/timers.ts'
import type { BorrowedMblk } from '../streams/mblk/mblk.ts'
import type { AnyQueue } from '../streams/module.ts'
import { qenable } from '../streams/queue.ts'
import type { Runtime } from '../streams/runtime.ts'
import type { SocketLoop } from './loop.ts'

const COUNTERS = declareCounters({
  'in-connections': TALLY,
  'out-connections': TALLY,
  'backlog-overflows': PROTOCOL,
  'in-datagrams': TALLY,
  'out-datagrams': TALLY,
  'receive-full': PROTOCOL,
  'no-buffers': NO_MEMORY,
  'send-refused': REQUESTED,
})

const RETRY = milliseconds(5)
/** Time in ms that `close` waits for the kernel to accept written data. */
const CLOSE_MS = 1_000

/** A Node socket or server. */
export interface SocketHandle {
  unref(): unknown
  destroy?(): unknown
}

/**
 * Counters of the connections and datagrams of a `kernelHost`.
 * @sealed
 */
export type KernelCounters = Counters<
  | 'in-connections'
  | 'out-connections'
  | 'backlog-overflows'
  | 'in-datagrams'
  | 'out-datagrams'
  | 'receive-full'
  | 'no-buffers'
  | 'send-refused'
>

export class KernelSockets {
  readonly loop: SocketLoop
  readonly runtime: Runtime
  readonly counters: KernelCounters
  private readonly open = new Set<SocketHandle>()
  private readonly starved = new Set<AnyQueue>()
  private readonly retry: Timer

  constructor(loop: SocketLoop) {
    this.counters = loop.runtime.drops.counters(COUNTERS, 'sockets')
    this.loop = loop
    this.runtime = loop.runtime
    this.retry = new Timer(() => this.retryStarved())
  }

  /**
   * Tracks a socket and unrefs it. Its stream or user keeps the program running; the socket does so only while it
   * writes.
   */
  add(handle: SocketHandle): void {
    this.open.add(handle)
    handle.unref()
  }

  remove(handle: SocketHandle): void {
    this.open.delete(handle)
  }

  /** Number of open sockets, including those closed by their program that still have data to send. */
  get openCount(): number {
    return this.open.size
  }

  /** Waits for the sockets to close, and destroys those whose peers do not read. Call it after closing all streams. */
  async close(): Promise<void> {
    await this.allClosed()
    for (const handle of this.open) handle.destroy?.()
    await this.allClosed()
    this.runtime.timers.cancel(this.retry)
    this.starved.clear()
  }

  private async allClosed(): Promise<void> {
    const until = performance.now() + CLOSE_MS
    while (this.openCount > 0 && performance.now() < until)
      await new Promise(resolve => setTimeout(resolve, 1))
  }

  // ---- memory

  /** Re-enables a queue later, when blocks may be free. */
  retryLater(q: AnyQueue): void {
    this.starved.add(q)
    const { timers, clock } = this.runtime
    if (!this.retry.armed) timers.arm(this.retry, after(clock.now(), RETRY))
  }

  /** Re-enables the queues that were waiting for blocks. */
  retryStarved(): void {
    if (this.starved.size === 0) return
    const list = [...this.starved]
    this.starved.clear()
    for (const q of list) qenable(q)
  }

  /** Counts a copy that the kernel made. */
  countKernelCopy(bytes: number): void {
    const { kernel } = this.runtime.arena.copies
    kernel.bytes += bytes
    kernel.calls++
  }
}

/**
 * Returns a Buffer view of a block's bytes, without copying. @param mp - borrowed; must not be freed while Node uses
 * the view
 */
export function viewOf(mp: BorrowedMblk, start: number, end: number): Buffer {
  const { bytes } = mp.dblk
  if (start === 0 && end === bytes.length && Buffer.isBuffer(bytes)) return bytes
  return Buffer.from(bytes.buffer as ArrayBuffer, bytes.byteOffset + start, end - start)
}
