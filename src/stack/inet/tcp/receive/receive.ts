/** The program's operations on received data. */
import type { Mblk } from '../../../streams/mblk/mblk.ts'
import { CLOSED, ESTABLISHED } from '../../../transport/states.ts'
import { EXHAUSTED_PERCENT, memoryInUse } from '../memory.ts'
import { F_FIN_RECEIVED, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import { ackNow } from './ack-policy.ts'
import { tuneBuffer } from './auto-tune.ts'
import { dequeue, releaseRcv, unchargeReadData } from './receive-queue.ts'
import { receiveWindow, WINDOW_SCALE_MAX } from './receive-window.ts'

/**
 * Takes the next in-order message, which is one segment's or super-segment's payload. The caller owns it. If the result
 * is null, check {@link atEof}.
 */
export function takeData(tcp: Tcp, tcb: Tcb): Mblk | null {
  const { rcv } = tcb
  if (rcv === null) return null
  const mp = dequeue(tcp, rcv)
  if (rcv.first === null && tcb.state === CLOSED) releaseRcv(tcp, tcb, false)
  return mp
}

/**
 * {@link takeData} for a host that implements `host.unreadHeld`: the message counts against the budget until it is
 * read.
 */
export function takeDataCharged(tcp: Tcp, tcb: Tcb): Mblk | null {
  const { rcv } = tcb
  if (rcv === null || rcv.first === null) return null
  const { memoryUsed } = tcp
  const mp = dequeue(tcp, rcv)
  rcv.unreadMemory += memoryUsed - tcp.memoryUsed
  tcp.memoryUsed = memoryUsed
  return mp
}

/** Called when the program has read some data that was taken with {@link takeDataCharged}. */
export function programRead(tcp: Tcp, tcb: Tcb): void {
  unchargeReadData(tcp, tcb)
  const { rcv } = tcb
  if (tcb.state === CLOSED && rcv !== null && rcv.first === null && rcv.unreadMemory === 0)
    releaseRcv(tcp, tcb, false)
}

/** Whether the peer's FIN is in order and everything before it was taken. */
export function atEof(tcb: Tcb): boolean {
  return (tcb.flags & F_FIN_RECEIVED) !== 0 && (tcb.rcv === null || tcb.rcv.first === null)
}

/**
 * Called after the program read data. Tunes the buffer, and sends a window update if it is worthwhile (RFC 9293
 * §3.8.6.2.2).
 */
export function windowOpened(tcp: Tcp, tcb: Tcb): void {
  if (tcb.state < ESTABLISHED || (tcb.flags & F_FIN_RECEIVED) !== 0) return
  tuneBuffer(tcp, tcb)
  const announced = (tcb.rcvAdv - tcb.rcvNxt) | 0
  // The window cannot double while most of the buffer is announced.
  if (announced > (tcb.rcvBuf >> 1) + (1 << WINDOW_SCALE_MAX)) return
  const window = receiveWindow(tcp, tcb)
  // Every ACK carries the current window, so send a separate update only if the sender may be blocked.
  const least = memoryInUse(tcp) >= EXHAUSTED_PERCENT ? tcb.rcvMss : 2 * tcb.rcvMss
  if (window < 2 * announced || window - announced < Math.min(tcb.rcvBuf >> 1, least)) return
  ackNow(tcp, tcb)
}
