/**
 * Writes to a connection, in order. Data that cannot be sent at once is queued here; callers keep the queue small by
 * checking {@link ConnectionWriter.hasRoom} first.
 */
import type { TcpConnection } from '../../../../stack/socket/tcp/connection.ts'
import { freemsg } from '../../../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../../../stack/streams/mblk/mblk.ts'
import { messageFrom } from '../../../../stack/streams/mblk/pullup.ts'
import { canputnext } from '../../../../stack/streams/queue.ts'

export class ConnectionWriter {
  /** Whether the connection accepts no more data. */
  isBroken = false
  private readonly waiting: Mblk[] = []
  private readonly tcp: TcpConnection

  constructor(tcp: TcpConnection) {
    this.tcp = tcp
  }

  /** Whether more can be written. If not, check again when the connection is writable. */
  get hasRoom(): boolean {
    return this.flush() && canputnext(this.tcp.stream.topNow.other)
  }

  /** @param mp - consumed */
  put(mp: Mblk): void {
    this.waiting.push(mp)
    this.flush()
  }

  /** @returns false if out of memory */
  write(bytes: Uint8Array): boolean {
    if (bytes.length === 0) return true
    const mp = messageFrom(this.tcp.stream.runtime.arena, bytes, 0, bytes.length, 'edge')
    if (mp !== null) this.put(mp)
    else this.isBroken = true
    return mp !== null
  }

  /** @returns whether the queue is now empty */
  flush(): boolean {
    const { waiting } = this
    while (waiting.length > 0 && !this.isBroken) {
      const mp = waiting.shift()!
      try {
        if (this.tcp.putmsg(mp)) continue
        waiting.unshift(mp)
        return false
      } catch {
        this.isBroken = true
      }
    }
    return !this.isBroken
  }

  /** Frees all queued data. */
  clear(): void {
    this.isBroken = true
    for (const mp of this.waiting.splice(0)) freemsg(mp)
  }
}
