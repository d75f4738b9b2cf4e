/** The window that is announced (RFC 9293 §3.8.6): `rcvBuf` less all that the program has not read, wherever it waits. */
import { ESTABLISHED } from '../../../transport/states.ts'
import { memoryInUse, SHORT, SPENT, segmentBytes } from '../memory.ts'
import { F_ORPHAN, F_UNACCEPTED, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'

/** Largest value of the window field. */
export const WINDOW_FIELD_MAX = 0xffff
/** RFC 7323 §2.3. */
export const WINDOW_SCALE_MAX = 14
/** Segments that the window may be ahead while memory is short. */
const PRESSED_SEGMENTS = 16

/** Bytes received in order that the program has not had yet, here and on its way to it. */
export function unreadBytes(tcp: Tcp, tcb: Tcb): number {
  const queued = tcb.intake === null ? 0 : tcb.intake.bytes
  if (tcb.user === null || (tcb.flags & (F_ORPHAN | F_UNACCEPTED)) !== 0) return queued
  return queued + tcp.host.unread(tcb)
}

/** The shift that lets the window field say `bytes` (RFC 7323 §2.2). */
export function windowScaleFor(bytes: number): number {
  let scale = 0
  while (scale < WINDOW_SCALE_MAX && WINDOW_FIELD_MAX * (1 << scale) < bytes) scale++
  return scale
}

/**
 * Bytes to announce now, already a multiple of `1 << rcvScale` and never more than the field holds; before the handshake's
 * end at most 65,535, unscaled. It changes nothing: `ackSent` does, when the segment left.
 */
export function receiveWindow(tcp: Tcp, tcb: Tcb): number {
  if (tcb.state < ESTABLISHED) return Math.min(tcb.rcvBuf, WINDOW_FIELD_MAX)
  const scale = tcb.scales >> 8
  // A FIN stands beyond the edge of a window that was full.
  const announced = Math.max(0, (tcb.rcvAdv - tcb.rcvNxt) | 0)
  const unread = unreadBytes(tcp, tcb)
  let free = (tcb.rcvBuf - unread) | 0
  const inUse = memoryInUse(tcp)
  // As much as is taken then.
  if (inUse >= SPENT) free = unread > 0 ? 0 : Math.min(free, segmentBytes(tcb))
  else if (inUse >= SHORT) free = Math.min(free, PRESSED_SEGMENTS * tcb.rcvMss)
  // RFC 9293 §3.8.6.2.2 (MUST-39): the edge stands still until it can move by a segment, or half of the buffer.
  if (free - announced < Math.min(tcb.rcvBuf >> 1, tcb.rcvMss)) free = announced
  const unit = 1 << scale
  let window = free & -unit
  // It never shrinks (MUST-34 seen from here), and neither does rounding make it shrink (RFC 7323 §2.4).
  if (window < announced) window = (announced + unit - 1) & -unit
  return Math.min(window, WINDOW_FIELD_MAX << scale)
}
