/** Steps 7 and 8 of RFC 9293 §3.10.7.4: a segment's data and FIN. */

import { FIN } from '../../../base/wire.ts'
import { adjmsg, dropEmptyHead } from '../../../streams/mblk/message.ts'
import { CLOSE_WAIT, CLOSING, ESTABLISHED, FIN_WAIT_1, mayReceive } from '../../../transport/states.ts'
import { enterTimeWait, resetLast } from '../close/close.ts'
import { EXHAUSTED_PERCENT, memoryInUse, reserveBlockSize, segmentBytes } from '../memory.ts'
import type { Segment } from '../segment.ts'
import {
  F_FIN_RECEIVED,
  F_ORPHAN,
  F_SACK,
  F_UNACCEPTED,
  F_URGENT_IN,
  type ReceiveState,
  type Tcb,
} from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import { ackNow, dataReceived, delayAck } from './ack-policy.ts'
import { condense, copyIntoBlocks } from './condense.ts'
import { clearForInOrder, drainReassembly, dropReassembly, enqueue, recordDsack } from './receive-queue.ts'
import { acquireRcv } from './receive-scan.ts'
import { unreadBytes } from './receive-window.ts'
import { clearStaleUrgent } from './urgent.ts'

/** @param seg - an acceptable segment; any data that is kept is removed from it */
export function textIn(tcp: Tcp, tcb: Tcb, seg: Segment): void {
  if (!mayReceive(tcb.state)) {
    // Nothing can follow the peer's FIN, and a FIN that comes again shows that our ACK was lost.
    ackNow(tcp, tcb)
    return
  }
  if (!trim(tcp, tcb, seg)) return
  if (seg.length > 0) {
    if ((tcb.flags & F_ORPHAN) !== 0) return dataAfterClose(tcp, tcb)
    const rcv = acquireRcv(tcp, tcb)
    if (seg.seq !== tcb.rcvNxt) return outOfOrder(tcp, tcb, rcv, seg)
    if (!inOrder(tcp, tcb, rcv, seg)) return
  } else if (seg.seq !== tcb.rcvNxt) return outOfOrder(tcp, tcb, acquireRcv(tcp, tcb), seg)
  const { rcv } = tcb
  if ((seg.control & FIN) !== 0 || (rcv?.hasFin && ((tcb.rcvNxt - rcv.finSeq) | 0) >= 0))
    return finIn(tcp, tcb)
  notifyReadable(tcp, tcb)
}

/** Trims a segment to the range from `rcvNxt` to the window's edge. @returns false if nothing remains */
function trim(tcp: Tcp, tcb: Tcb, seg: Segment): boolean {
  const old = (tcb.rcvNxt - seg.seq) | 0
  if (old > 0) {
    if (seg.length > 0) {
      tcp.counters['duplicate-data']++
      if ((tcb.flags & F_SACK) !== 0)
        recordDsack(acquireRcv(tcp, tcb), seg.seq, (seg.seq + Math.min(old, seg.length)) | 0)
    }
    ackNow(tcp, tcb)
    if (old > seg.length || (old === seg.length && (seg.control & FIN) === 0)) return false
    if (old < seg.length) {
      adjmsg(seg.data!, old)
      seg.data = dropEmptyHead(seg.data!)
    }
    seg.seq = tcb.rcvNxt
    seg.length -= old
  }
  const windowBytes = (tcb.rcvAdv - seg.seq) | 0
  if (seg.length <= windowBytes || seg.length === 0) return true
  // A sender that respects the window gets here only with a one-byte window probe (RFC 9293 §3.8.6.1).
  if (seg.length > 1) tcp.counters['window-violated']++
  ackNow(tcp, tcb)
  seg.control &= ~FIN
  if (windowBytes <= 0) return false
  adjmsg(seg.data!, windowBytes - seg.length)
  seg.length = windowBytes
  return true
}

/** @returns false if the segment was dropped for lack of memory */
function inOrder(tcp: Tcp, tcb: Tcb, rcv: ReceiveState, seg: Segment): boolean {
  if (memoryInUse(tcp) >= EXHAUSTED_PERCENT && !mayAcceptOneSegment(tcp, tcb, seg)) {
    tcp.counters['memory-pressure']++
    return false
  }
  let { length } = seg
  const data = seg.data!
  if (rcv.reassembly !== null) {
    if ((seg.control & FIN) !== 0) dropReassembly(tcp, rcv)
    else {
      const usableBytes = clearForInOrder(tcp, rcv, seg.seq, length)
      if (usableBytes < length) adjmsg(data, usableBytes - length)
      length = usableBytes
    }
    // RFC 5681 §4.2: a segment that fills a gap is acknowledged at once.
    ackNow(tcp, tcb)
  }
  enqueue(tcp, rcv, data, length)
  seg.data = null
  tcb.rcvNxt = (tcb.rcvNxt + length) | 0
  if (rcv.reassembly !== null) {
    const drained = drainReassembly(tcp, rcv, tcb.rcvNxt)
    tcb.rcvNxt = (tcb.rcvNxt + drained) | 0
  }
  if ((tcb.flags & F_URGENT_IN) !== 0) clearStaleUrgent(tcb, rcv)
  dataReceived(tcp, tcb, rcv, seg, length)
  return true
}

/**
 * While memory is exhausted, a connection with no unread data may receive one segment, so that every reading program
 * makes progress. Data beyond one segment is cut off.
 * @returns false if the connection has unread data or no block is left
 */
function mayAcceptOneSegment(tcp: Tcp, tcb: Tcb, seg: Segment): boolean {
  const blockBytes = unreadBytes(tcp, tcb) > 0 ? 0 : reserveBlockSize(tcp)
  if (blockBytes === 0) return false
  const most = segmentBytes(tcb)
  if (seg.length > most) {
    adjmsg(seg.data!, most - seg.length)
    seg.length = most
    seg.control &= ~FIN
  }
  seg.data = copyIntoBlocks(tcp, seg.data!, seg.length, blockBytes)
  return true
}

/**
 * Queues out-of-order data in bounded memory until the gap closes (SHLD-31), and acknowledges at once (RFC 5681 §4.2).
 */
function outOfOrder(tcp: Tcp, tcb: Tcb, rcv: ReceiveState, seg: Segment): void {
  ackNow(tcp, tcb)
  const { counters } = tcp
  const end = (seg.seq + seg.length) | 0
  if (rcv.hasFin && ((end - rcv.finSeq) | 0) > 0) {
    counters['data-after-fin']++
    return
  }
  if ((seg.control & FIN) !== 0) {
    rcv.hasFin = true
    rcv.finSeq = end
  }
  if (seg.length === 0) return
  counters['out-of-order-in']++
  rcv.reassembly ??= tcp.rcvPool.takeReassembly()
  const { reassembly } = rcv
  if (reassembly.messages >= tcp.settings.reassemblySegments || memoryInUse(tcp) >= EXHAUSTED_PERCENT) {
    if (reassembly.messages < tcp.settings.reassemblySegments) tcp.shortages['reassembly-no-memory']++
    else tcp.shortages['reassembly-too-many']++
    // Drop the data that is furthest from delivery first.
    if (reassembly.count === 0 || ((end - reassembly.highest) | 0) > 0) {
      counters['reassembly-full']++
      if (reassembly.count === 0) dropReassembly(tcp, rcv)
      return
    }
    counters['reassembly-pruned']++
    tcp.memoryUsed -= reassembly.pruneHighest()
  }
  const data = condense(tcp, seg.data!, seg.length)
  seg.data = null
  tcp.memoryUsed += reassembly.insert(data, seg.seq, seg.length)
  if (reassembly.duplicateLeft === reassembly.duplicateRight) return
  counters['duplicate-data']++
  if ((tcb.flags & F_SACK) !== 0) recordDsack(rcv, reassembly.duplicateLeft, reassembly.duplicateRight)
}

/** Step 8: handles an in-order FIN. */
function finIn(tcp: Tcp, tcb: Tcb): void {
  tcb.rcvNxt = (tcb.rcvNxt + 1) | 0
  tcb.flags |= F_FIN_RECEIVED
  // The program cannot answer before it has accepted the connection. As in Linux, the ACK waits for its answer or FIN.
  if ((tcb.flags & F_UNACCEPTED) !== 0 && !tcb.settings.quickAck) delayAck(tcp, tcb)
  else ackNow(tcp, tcb)
  if (tcb.rcv !== null) dropReassembly(tcp, tcb.rcv)
  if (tcb.state === ESTABLISHED) tcb.state = CLOSE_WAIT
  else if (tcb.state === FIN_WAIT_1) tcb.state = CLOSING
  else {
    notifyReadable(tcp, tcb)
    enterTimeWait(tcp, tcb)
    return
  }
  notifyReadable(tcp, tcb)
}

function notifyReadable(tcp: Tcp, tcb: Tcb): void {
  if ((tcb.flags & (F_ORPHAN | F_UNACCEPTED)) === 0) tcp.host.readable(tcb)
}

/**
 * Resets a connection that receives data after its program closed it, so that the peer learns that the data will never
 * be read (RFC 9293 §3.6.1, RFC 2525 §2.17).
 */
function dataAfterClose(tcp: Tcp, tcb: Tcb): void {
  tcp.counters['data-after-close']++
  // The data was not accepted. Send our current ACK, which the peer may be waiting for.
  ackNow(tcp, tcb)
  resetLast(tcp, tcb)
}
