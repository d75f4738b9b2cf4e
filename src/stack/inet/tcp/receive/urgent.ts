/** Urgent data according to RFC 6093: a mark in the stream, never out-of-band data. */

import { putU16 } from '../../../base/bytes.ts'
import { TCP_FLAGS, URG } from '../../../base/wire.ts'
import { mayReceive } from '../../../transport/states.ts'
import { URGENT } from '../../wire/tcp.ts'
import type { Segment } from '../segment.ts'
import type { Flight } from '../send/flight.ts'
import {
  F_FIN_QUEUED,
  F_ORPHAN,
  F_UNACCEPTED,
  F_URGENT_IN,
  F_URGENT_OUT,
  type ReceiveState,
  type Tcb,
} from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import { acquireRcv } from './receive-scan.ts'
import { unreadBytes } from './receive-window.ts'

/**
 * Step 6 of RFC 9293 §3.10.7.4. The urgent pointer refers to the byte after the urgent data (MUST-62). It may lie
 * beyond the segment and the window (MUST-31, MUST-66), so it is only compared, never used as an index.
 */
export function urgentIn(tcp: Tcp, tcb: Tcb, seg: Segment): void {
  if ((seg.control & URG) === 0 || !mayReceive(tcb.state)) return
  tcp.counters['urgent-in']++
  const pointer = (seg.seq + seg.urgent) | 0
  if (((pointer - tcb.rcvNxt) | 0) <= 0) return
  const rcv = acquireRcv(tcp, tcb)
  // MUST-32: notify the program when urgent data begins, and whenever the pointer advances.
  if ((tcb.flags & F_URGENT_IN) !== 0 && ((pointer - rcv.rcvUp) | 0) <= 0) return
  rcv.rcvUp = pointer
  tcb.flags |= F_URGENT_IN
  if ((tcb.flags & (F_ORPHAN | F_UNACCEPTED)) === 0) tcp.host.urgent(tcb)
}

/** MUST-33: bytes left to read up to the end of the peer's urgent data. 0 if there is no unread urgent data. */
export function urgentAhead(tcp: Tcp, tcb: Tcb): number {
  const { rcv } = tcb
  if ((tcb.flags & F_URGENT_IN) === 0 || rcv === null) return 0
  const read = (tcb.rcvNxt - unreadBytes(tcp, tcb)) | 0
  const ahead = (rcv.rcvUp - read) | 0
  if (ahead > 0) return ahead
  tcb.flags &= ~F_URGENT_IN
  return 0
}

/** More bytes than any receive buffer holds. */
const SURELY_READ_BYTES = 2 ** 30 + 2 ** 28

/** Forgets a pointer that the program has read past without asking for it, before it seems to lie ahead again. */
export function clearStaleUrgent(tcb: Tcb, rcv: ReceiveState): void {
  if (((tcb.rcvNxt - rcv.rcvUp) | 0) > SURELY_READ_BYTES) tcb.flags &= ~F_URGENT_IN
}

/**
 * Largest value of the urgent pointer. If the urgent data ends further ahead, later segments repeat the pointer
 * (MUST-31).
 */
const URGENT_MAX = 0xffff

/** MUST-30: marks all queued data as urgent, starting with the next segment sent. */
export function urgentOut(tcp: Tcp, tcb: Tcb): void {
  const { flight } = tcb
  if (flight === null || (tcb.flags & F_FIN_QUEUED) !== 0 || flight.queue.endSeq === tcb.sndUna) return
  flight.sndUp = flight.queue.endSeq
  tcb.flags |= F_URGENT_OUT
  tcp.schedule(tcb)
}

/**
 * Sets URG on a segment that starts before the end of our urgent data. The pointer refers to the byte after that data
 * (MUST-62).
 * @param at - offset of the TCP header
 * @param seq - the segment's sequence number
 */
export function markUrgent(flight: Flight, bytes: Uint8Array, at: number, seq: number): void {
  const ahead = (flight.sndUp - seq) | 0
  if (ahead <= 0) return
  bytes[at + TCP_FLAGS]! |= URG
  putU16(bytes, at + URGENT, Math.min(ahead, URGENT_MAX))
}

/** Leaves urgent mode once all urgent data is acknowledged. */
export function urgentAcknowledged(tcb: Tcb, flight: Flight): void {
  if (((tcb.sndUna - flight.sndUp) | 0) >= 0) tcb.flags &= ~F_URGENT_OUT
}
