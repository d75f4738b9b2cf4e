/**
 * Puts datagrams on the program's queue, if it has room. A slow program loses only its own datagrams: its backlog is
 * limited in bytes and messages, uses blocks no larger than needed, and is cut first when the arena runs low.
 */

import { declareCounters, limit } from '../../base/counters.ts'
import { allocb, dupmsg, freemsg } from '../../streams/mblk/alloc.ts'
import { FRAME_BLOCK_BYTES, HEADROOM_BYTES } from '../../streams/mblk/arena.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import { readMessage } from '../../streams/mblk/pullup.ts'
import { putnext } from '../../streams/putnext.ts'
import { QUEUE_MESSAGES_MAX } from '../../streams/queue.ts'
import { acceptsRead, READ_PACKETS } from '../../streams/read-bound.ts'
import { copyUnitdata, UNITDATA_BYTES } from '../../transport/unitdata.ts'
import type { UdpState } from './endpoint.ts'
import type { Udp } from './state.ts'

/** Queue length up to which a program counts as keeping up. It then gets its datagrams even if the arena is low. */
export const KEEPING_UP_MESSAGES = 32
/** Queue length from which messages are copied into blocks no larger than needed. */
export const CONDENSE_MESSAGES = 256
/** A queued message is moved only if the new block is smaller by at least this factor. */
const CONDENSE_RATIO = 4
/** Most bytes that one read queues. A smaller socket holds as many until its waiting program has run. */
const READ_BYTES = READ_PACKETS * (FRAME_BLOCK_BYTES + UNITDATA_BYTES)

/** About what Linux charges a socket for each datagram besides its bytes. */
const LINUX_OVERHEAD_BYTES = 768
const LIMITS = declareCounters({
  'too-many': limit(
    'overrun',
    `dropped, because a socket holds ${QUEUE_MESSAGES_MAX} at most, however large its buffer`,
    'read sooner, or send fewer and larger datagrams',
    'datagram',
  ),
})

/** @param mp - consumed: the control block, completed, with the data; @param count - its datagrams */
export function deliver(udp: Udp, e: UdpState, mp: Mblk, count: number): void {
  const { q } = e
  if (!acceptsRead(q, READ_BYTES)) {
    e.counters['receive-full'] += count
    udp.counters['receive-full'] += count
    const held = q.next!.forward.zero.messages
    if (held >= QUEUE_MESSAGES_MAX && q.next!.forward.count + held * LINUX_OVERHEAD_BYTES < e.receiveBytes)
      udp.runtime.drops.at(LIMITS, 'udp')['too-many'] += count
    freemsg(mp)
    return
  }
  const waiting = q.next!.forward.zero.messages
  if (waiting >= KEEPING_UP_MESSAGES && !canQueue(udp, e, mp, waiting)) return
  udp.counters['datagrams-in'] += count
  e.counters['in-datagrams'] += count
  putnext(q, mp)
}

/** Copies the control block, and shares the data. @param mp - borrowed @returns null if no block is free */
export function shareDatagram(udp: Udp, mp: Mblk): Mblk | null {
  const copy = copyUnitdata(mp)
  if (copy !== null) {
    copy.cont = dupmsg(mp.cont!)
    if (copy.cont !== null) return copy
    freemsg(copy)
  }
  udp.counters['no-buffers']++
  return null
}

/** Whether a datagram may be queued for a program that is behind. @param mp - freed if the result is false */
function canQueue(udp: Udp, e: UdpState, mp: Mblk, waiting: number): boolean {
  const { arena } = mp.dblk
  if (arena.isLow) {
    e.counters['arena-pressure']++
    udp.counters['arena-pressure']++
    freemsg(mp)
    return false
  }
  if (waiting < CONDENSE_MESSAGES) return true
  const data = mp.cont!
  const { sizeClass } = data.dblk
  if (sizeClass === null) return true
  const size = messageBytes(data)
  if ((size + HEADROOM_BYTES) * CONDENSE_RATIO > sizeClass.blockBytes) return true
  const small = allocb(arena, size, HEADROOM_BYTES)
  if (small === null) return true
  readMessage(data, 0, small.dblk.bytes, small.wptr, size, 'stack')
  small.wptr += size
  small.markBits = data.markBits
  mp.cont = small
  freemsg(data)
  udp.counters['condensed']++
  return true
}
