/** The advertised window (RFC 9293 §3.8.6): `rcvBuf` minus all unread data, wherever it is queued. */
import { ESTABLISHED } from '../../../transport/states.ts'
import { EXHAUSTED_PERCENT, memoryInUse, PRESSURE_PERCENT, segmentBytes } from '../memory.ts'
import { F_ORPHAN, F_UNACCEPTED, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'

/** Largest value of the window field. */
export const WINDOW_FIELD_MAX = 0xffff
/** Maximum window scale shift (RFC 7323 §2.3). */
export const WINDOW_SCALE_MAX = 14
/** Maximum advertised window, in segments, while memory is short. */
const PRESSED_SEGMENTS = 16

/** In-order bytes that the program has not read, whether queued here or on the way up. */
export function unreadBytes(tcp: Tcp, tcb: Tcb): number {
  const queued = tcb.rcv === null ? 0 : tcb.rcv.bytes
  if (tcb.user === null || (tcb.flags & (F_ORPHAN | F_UNACCEPTED)) !== 0) return queued
  return queued + tcp.host.unread(tcb)
}

/** The smallest window scale that can represent `bytes` (RFC 7323 §2.2). */
export function windowScaleFor(bytes: number): number {
  let scale = 0
  while (scale < WINDOW_SCALE_MAX && WINDOW_FIELD_MAX * (1 << scale) < bytes) scale++
  return scale
}

/**
 * The window to advertise now, in bytes: a multiple of `1 << rcvScale` that fits the field, or at most 65,535 during
 * the handshake. Changes no connection; `ackSent` records the window once the segment is sent.
 */
export function receiveWindow(tcp: Tcp, tcb: Tcb): number {
  if (tcb.state < ESTABLISHED) return Math.min(tcb.rcvBuf, WINDOW_FIELD_MAX)
  const scale = tcb.scales >> 8
  // Clamp at 0: a FIN can lie beyond the edge of a full window.
  const announced = Math.max(0, (tcb.rcvAdv - tcb.rcvNxt) | 0)
  const unread = unreadBytes(tcp, tcb)
  let free = (tcb.rcvBuf - unread) | 0
  const inUse = memoryInUse(tcp)
  // Advertise only as much as is accepted under memory pressure.
  if (inUse >= EXHAUSTED_PERCENT) free = unread > 0 ? 0 : Math.min(free, segmentBytes(tcb))
  else if (inUse >= PRESSURE_PERCENT) free = Math.min(free, PRESSED_SEGMENTS * tcb.rcvMss)
  if (free < tcb.rcvBuf - unread) tcp.shortages['window-no-memory']++
  // RFC 9293 §3.8.6.2.2 (MUST-39): do not move the right edge until it can advance by a segment or half the buffer.
  if (free - announced < Math.min(tcb.rcvBuf >> 1, tcb.rcvMss)) free = announced
  const unit = 1 << scale
  let window = free & -unit
  // Never shrink the window (the receiver's side of MUST-34), not even by rounding (RFC 7323 §2.4).
  if (window < announced) window = (announced + unit - 1) & -unit
  return Math.min(window, WINDOW_FIELD_MAX << scale)
}
