/** Data that a program submits for sending (RFC 9293 §3.10.2). */

import { freemsg } from '../../../streams/mblk/alloc.ts'
import type { Mblk } from '../../../streams/mblk/mblk.ts'
import { CLOSED, ESTABLISHED } from '../../../transport/states.ts'
import { EXHAUSTED_PERCENT, HALF_PERCENT, memoryInUse, PRESSURE_PERCENT } from '../memory.ts'
import { F_FIN_QUEUED, F_PUSH, F_WINDOW_BOUND, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import { takeFlight } from './flight-pool.ts'

/**
 * Queues data, which the next flush sends as the windows allow. May be called before the connection is established (RFC
 * 9293 §3.10.2, SYN-SENT). After `shutdown` or close, the data is freed. Accepts more than {@link sendRoom}, so the
 * caller must enforce that limit.
 * @param mp - consumed: M_DATA of any shape; its bytes must not change until they are acknowledged
 */
export function send(tcp: Tcp, tcb: Tcb, mp: Mblk): void {
  if (tcb.state === CLOSED || (tcb.flags & F_FIN_QUEUED) !== 0) return freemsg(mp)
  // A stream has no message boundaries, so drop an empty message without taking a flight record.
  if (isEmpty(mp)) return freemsg(mp)
  const flight = takeFlight(tcp, tcb)
  flight.controller?.onWrite(flight)
  const { queue } = flight
  tcp.memoryUsed += queue.append(tcp.arena, mp, memoryInUse(tcp) >= HALF_PERCENT)
  tcb.flags |= F_PUSH
  if (tcb.state >= ESTABLISHED) tcp.schedule(tcb)
  queue.freeCopied()
}

function isEmpty(mp: Mblk): boolean {
  for (let bp: Mblk | null = mp; bp !== null; bp = bp.cont) if (bp.wptr > bp.rptr) return false
  return true
}

/** Bytes that a connection may queue while memory is short: a super-segment's worth. */
const PRESSED_BYTES = 64 * 1024

/** The send queue's limit in bytes. Once memory is exhausted, each connection may queue only one message at a time. */
export function sendLimit(tcp: Tcp, tcb: Tcb): number {
  const inUse = memoryInUse(tcp)
  // A closed window leaves one byte, since only queued data makes TCP probe it.
  const most = (tcb.flags & F_WINDOW_BOUND) === 0 ? tcb.sndBuf : Math.min(tcb.sndBuf, tcb.sndWnd || 1)
  if (inUse < PRESSURE_PERCENT) return most
  const pressed = inUse < EXHAUSTED_PERCENT ? Math.min(most, PRESSED_BYTES) : 1
  if (pressed < most) tcp.shortages['window-no-memory']++
  return pressed
}

/** Bytes that may still be queued. At 0 or less, set `F_WANTS_ROOM` and wait for `host.writable`. */
export function sendRoom(tcp: Tcp, tcb: Tcb): number {
  const { flight } = tcb
  const limit = sendLimit(tcp, tcb)
  return flight === null ? limit : limit - flight.queue.bytes
}
