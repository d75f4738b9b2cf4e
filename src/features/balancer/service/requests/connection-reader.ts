/**
 * Reads an HTTP/1 connection: heads as text, bodies as the blocks they arrived in. Unread data stays queued, and closes
 * the window.
 */

import type { HttpBody } from '../../../../node/services/http1/http-body.ts'
import type { TcpConnection } from '../../../../stack/socket/tcp/connection.ts'
import { dupmsg, freemsg } from '../../../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../../../stack/streams/mblk/mblk.ts'
import { adjmsg, dropEmptyHead, messageBytes } from '../../../../stack/streams/mblk/message.ts'
import { readMessage } from '../../../../stack/streams/mblk/pullup.ts'
import { qenable } from '../../../../stack/streams/queue.ts'

/** Largest head in bytes, including its empty line. */
export const HEAD_BYTES_MAX = 32 * 1024
/** Scratch buffer for the bytes examined at one time, shared by all connections. */
const chunk = Buffer.allocUnsafeSlow(2_048)
/** The empty line that ends a head. The head's parser decides whether such line endings are allowed. */
const END = /\n\r?\n/g
/** Empty lines in front of a request are passed over (RFC 9112 §2.2). */
const EMPTY_LINES = /^(?:\r?\n)+/

export class ConnectionReader {
  /** Text of an incomplete head. */
  private partialHead = ''
  private readonly tcp: TcpConnection

  constructor(tcp: TcpConnection) {
    this.tcp = tcp
  }

  /** Whether part of a head has arrived. */
  get hasPartialHead(): boolean {
    return this.partialHead !== ''
  }

  get isTooLong(): boolean {
    return this.partialHead.length > HEAD_BYTES_MAX
  }

  /** @returns the next head, including the final empty line; null if it is incomplete, or {@link isTooLong} */
  head(): string | null {
    while (!this.isTooLong) {
      const mp = this.tcp.getmsg()
      if (mp === null) return null
      const size = messageBytes(mp)
      const part = Math.min(size, chunk.length)
      readMessage(mp, 0, chunk, 0, part, 'edge')
      const known = this.partialHead.length
      this.partialHead += chunk.toString('latin1', 0, part)
      this.partialHead = this.partialHead.replace(EMPTY_LINES, '')
      END.lastIndex = Math.max(0, known - 2)
      if (!END.test(this.partialHead)) {
        this.unread(mp, size, part)
        continue
      }
      const head = this.partialHead.slice(0, END.lastIndex)
      this.unread(mp, size, part - (this.partialHead.length - head.length))
      this.partialHead = ''
      return head
    }
    return null
  }

  /** @returns at most `bytesMax` of the available bytes */
  text(bytesMax: number): string {
    const mp = this.tcp.getmsg()
    if (mp === null) return ''
    const size = messageBytes(mp)
    const part = Math.min(size, bytesMax, chunk.length)
    readMessage(mp, 0, chunk, 0, part, 'edge')
    this.unread(mp, size, part)
    return chunk.toString('latin1', 0, part)
  }

  /** @returns the available body data, owned; null if there is none, or the body is complete or malformed */
  body(body: HttpBody): Mblk | null {
    while (!body.isComplete && !body.isMalformed) {
      const mp = this.tcp.getmsg()
      if (mp === null) break
      const size = messageBytes(mp)
      let taken = 0
      for (let bp: Mblk | null = mp; bp !== null; bp = bp.cont) {
        const end = body.pass(bp.bytes, bp.rptr, bp.wptr)
        taken += end - bp.rptr
        if (end < bp.wptr) break
      }
      if (taken === size) return mp
      const part = taken === 0 ? null : dupmsg(mp)
      if (taken > 0 && part === null) body.isMalformed = true
      this.unread(mp, size, taken + body.dropped)
      if (part === null) continue
      adjmsg(part, taken - size)
      return part
    }
    return null
  }

  /** Returns any available data, owned. */
  rest(): Mblk | null {
    return this.tcp.getmsg()
  }

  /** Requests a check for the end of the connection, which is queued behind the data and not reported otherwise. */
  watchForEnd(): void {
    qenable(this.tcp.stream.topNow)
  }

  /** @param mp - consumed; its first `taken` bytes have been processed */
  private unread(mp: Mblk, size: number, taken: number): void {
    if (taken === size) return freemsg(mp)
    adjmsg(mp, taken)
    this.tcp.unread(dropEmptyHead(mp))
  }

  /** Discards all received data. */
  drain(): void {
    for (let mp = this.tcp.getmsg(); mp !== null; mp = this.tcp.getmsg()) freemsg(mp)
  }
}
