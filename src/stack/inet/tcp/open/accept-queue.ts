/** Adds connections to a listener's accept queue, and checks for room. */
import { assert } from '../../../base/errors.ts'
import { FIN } from '../../../base/wire.ts'
import { canAddConnection, makeRoomForConnection } from '../close/orphans.ts'
import { textIn } from '../receive/input-text.ts'
import { urgentIn } from '../receive/urgent.ts'
import type { Segment } from '../segment.ts'
import { F_TIMESTAMPS, F_UNACCEPTED, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import { establish } from './establish.ts'
import { BACKLOG_MAX, type Listener } from './listener.ts'

/**
 * Whether a new connection fits. If the accept queue is full, the connection is dropped and the peer retries.
 * @param proven - the peer has answered from the address it claims, so an orphan is evicted if the table is full
 */
export function hasRoom(tcp: Tcp, listener: Listener, proven: boolean): boolean {
  if (!listener.hasRoom) {
    tcp.counters['accept-queue-full']++
    if (listener.backlog === BACKLOG_MAX) tcp.shortages['backlog-at-most']++
    listener.overflowed++
    return false
  }
  // Check `closed` again: evicting an orphan frees its program's blocks, and their callbacks may close the listener.
  if (proven ? makeRoomForConnection(tcp) : canAddConnection(tcp)) return !listener.closed
  tcp.counters['connections-full']++
  return false
}

/**
 * Establishes a connection with the segment that completes the handshake, and adds it to the accept queue. The segment
 * may carry data and a FIN. `rcvNxt`, `rcvAdv` and `sndUna` must be set.
 */
export function join(tcp: Tcp, tcb: Tcb, listener: Listener, seg: Segment, rttUs: number): void {
  tcb.sndNxt = (tcb.sndUna + 1) | 0
  assert(tcp.connections.add(tcb), 'two connections with one tuple')
  tcb.flags |= F_UNACCEPTED
  if ((tcb.flags & F_TIMESTAMPS) !== 0 && seg.hasTimestamps && seg.seq === tcb.rcvNxt) {
    tcb.tsRecent = seg.tsValue
    tcb.tsRecentAt = tcp.clockMs
  }
  establish(tcp, tcb, seg, true, rttUs)
  tcp.counters['passive-opens']++
  urgentIn(tcp, tcb, seg)
  if (seg.length > 0 || (seg.control & FIN) !== 0) textIn(tcp, tcb, seg)
  listener.push(tcb)
  tcp.host.acceptable(listener)
}
