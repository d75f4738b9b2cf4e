/** HTTP/2 and HTTP/1.1 clients share one port, and are distinguished by their first bytes. */

import { PREFACE } from '../../../../distributed/http2/protocol.ts'
import { after, milliseconds } from '../../../../stack/base/time.ts'
import { Timer } from '../../../../stack/base/timers.ts'
import type { TcpConnection } from '../../../../stack/socket/tcp/connection.ts'
import { freemsg } from '../../../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../../../stack/streams/mblk/mblk.ts'
import { linkb, messageBytes } from '../../../../stack/streams/mblk/message.ts'
import { readMessage } from '../../../../stack/streams/mblk/pullup.ts'

/** Number of bytes to inspect. HTTP/2 starts with `PRI`, and no HTTP/1.1 method does. */
const PEEK_BYTES = 3
/** A client that sends nothing for this long, in ms, is disconnected. */
const IDLE_MS = 10_000

export type HttpVersion = 'http1' | 'http2'

/** Waits for the first bytes, and leaves them unread. @returns a function that cancels the wait */
export function detectProtocol(
  tcp: TcpConnection,
  onDetected: (version: HttpVersion | null) => void,
): () => void {
  const { clock, timers } = tcp.stream.runtime
  let held: Mblk | null = null
  const settle = (version: HttpVersion | null): void => {
    timers.cancel(idleTimer)
    tcp.onReadable = tcp.onEnd = tcp.onClosed = null
    const mp = held
    held = null
    if (version === null) {
      if (mp !== null) freemsg(mp)
      tcp.close()
    } else tcp.unread(mp!)
    onDetected(version)
  }
  const idleTimer = new Timer(() => settle(null))
  timers.arm(idleTimer, after(clock.now(), milliseconds(IDLE_MS)))
  tcp.onEnd = tcp.onClosed = () => settle(null)
  tcp.onReadable = () => {
    for (let mp = tcp.getmsg(); mp !== null; mp = tcp.getmsg()) {
      if (held === null) held = mp
      else linkb(held, mp)
      if (messageBytes(held) < PEEK_BYTES) continue
      const word = Buffer.alloc(PEEK_BYTES)
      readMessage(held, 0, word, 0, PEEK_BYTES, 'edge')
      return settle(word.equals(PREFACE.subarray(0, PEEK_BYTES)) ? 'http2' : 'http1')
    }
  }
  return () => settle(null)
}
