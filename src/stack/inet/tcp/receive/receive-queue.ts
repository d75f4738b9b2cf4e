/** Received data that the program has not taken yet, both in order and out of order. */

import { freemsg } from '../../../streams/mblk/alloc.ts'
import type { Mblk } from '../../../streams/mblk/mblk.ts'
import { messageBytes } from '../../../streams/mblk/message.ts'
import type { ReceiveState, Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import { condense, joined, wastesMemory } from './condense.ts'
import { heldBytes } from './held-bytes.ts'
import type { TcpReassembly } from './reassembly.ts'

/**
 * Returns the record to the pool, unless the program still has data to read.
 * @param keepData - keep in-order data that has not been taken
 */
export function releaseRcv(tcp: Tcp, tcb: Tcb, keepData: boolean): void {
  const { rcv } = tcb
  if (rcv === null) return
  dropReassembly(tcp, rcv)
  if (keepData && rcv.first !== null) return
  while (rcv.first !== null) freemsg(dequeue(tcp, rcv)!)
  unchargeReadData(tcp, tcb)
  if (rcv.unreadMemory > 0) return
  tcb.rcv = null
  tcp.rcvPool.release(rcv)
}

/** Discards all out-of-order data. */
export function dropReassembly(tcp: Tcp, rcv: ReceiveState): void {
  rcv.hasFin = false
  const { reassembly } = rcv
  if (reassembly === null) return
  tcp.memoryUsed -= reassembly.held
  reassembly.clear()
  rcv.reassembly = null
  tcp.rcvPool.releaseReassembly(reassembly)
}

/**
 * Appends a message to the in-order queue. Small messages share blocks, so that a window of one-byte segments holds no
 * more memory than one of full segments.
 * @param mp - consumed
 * @param length - message size in bytes
 */
export function enqueue(tcp: Tcp, rcv: ReceiveState, mp: Mblk, length: number): void {
  rcv.bytes += length
  const { last } = rcv
  if (wastesMemory(tcp, mp, length)) {
    if (last !== null && joined(tcp, last, mp, length)) return
    mp = condense(tcp, mp, length)
  }
  mp.next = null
  if (last === null) rcv.first = mp
  else last.next = mp
  rcv.last = mp
  tcp.memoryUsed += heldBytes(mp)
}

/** Takes the first message. */
export function dequeue(tcp: Tcp, rcv: ReceiveState): Mblk | null {
  const mp = rcv.first
  if (mp === null) return null
  rcv.first = mp.next
  if (mp.next === null) rcv.last = null
  mp.next = null
  mp.prev = null
  rcv.bytes -= messageBytes(mp)
  tcp.memoryUsed -= heldBytes(mp)
  return mp
}

/**
 * Releases the memory budget of data that the program has read since the last call. Data passed up to the program
 * counts against the budget until it is read.
 */
export function unchargeReadData(tcp: Tcp, tcb: Tcb): void {
  const { rcv } = tcb
  if (rcv === null || rcv.unreadMemory === 0) return
  const unread = tcb.user === null ? 0 : tcp.host.unreadHeld(tcb)
  tcp.memoryUsed += unread - rcv.unreadMemory
  rcv.unreadMemory = unread
}

/**
 * Moves data that has become contiguous to the in-order queue, after `rcvNxt` advanced.
 * @returns the bytes moved, by which the caller must advance `rcvNxt`
 */
export function drainReassembly(tcp: Tcp, rcv: ReceiveState, rcvNxt: number): number {
  const reassembly = rcv.reassembly!
  const mp = reassembly.takeAt(rcvNxt)
  if (mp === null) return 0
  const taken = (reassembly.takenEnd - rcvNxt) | 0
  mp.prev = null
  if (rcv.last === null) rcv.first = mp
  else rcv.last.next = mp
  rcv.last = reassembly.takenLast
  reassembly.takenLast = null
  rcv.bytes += taken
  if (reassembly.count === 0) {
    rcv.reassembly = null
    tcp.rcvPool.releaseReassembly(reassembly)
  }
  return taken
}

/** Discards out-of-order data that new in-order data covers. @returns how many bytes of the new data to keep */
export function clearForInOrder(tcp: Tcp, rcv: ReceiveState, seq: number, length: number): number {
  const reassembly = rcv.reassembly!
  const { held } = reassembly
  reassembly.duplicateLeft = seq
  reassembly.duplicateRight = seq
  const usableBytes = reassembly.discardOverlap(0, seq, length)
  tcp.memoryUsed += reassembly.held - held
  if (reassembly.duplicateLeft !== reassembly.duplicateRight)
    recordDsack(rcv, reassembly.duplicateLeft, reassembly.duplicateRight)
  if (reassembly.count === 0) {
    rcv.reassembly = null
    tcp.rcvPool.releaseReassembly(reassembly)
  }
  return usableBytes
}

/** RFC 2883 §4: records the first duplicate since the last ACK, for the next ACK to report. */
export function recordDsack(rcv: ReceiveState, left: number, right: number): void {
  if (rcv.hasDuplicate) return
  rcv.hasDuplicate = true
  rcv.duplicateLeft = left
  rcv.duplicateRight = right
}

/**
 * Builds the SACK blocks for the next ACK (RFC 2018 §4, RFC 2883): a pending D-SACK first, then the newest ranges.
 * @param out - receives pairs of left and right edges; at least 8 words
 * @returns the number of blocks, 0 to 4; a D-SACK stays pending until `ackSent`
 */
export function sackBlocks(tcp: Tcp, tcb: Tcb, out: Int32Array): number {
  const { rcv } = tcb
  if (rcv === null) return 0
  const { reassembly } = rcv
  let count = 0
  if (rcv.hasDuplicate) {
    out[0] = rcv.duplicateLeft
    out[1] = rcv.duplicateRight
    tcp.counters['dsack-out']++
    count = 1
  }
  if (reassembly === null) return count
  if (count === 1) {
    // RFC 2883 §4.2: if the duplicate lies within an out-of-order range, report that range as the second block.
    const index = reassembly.rangeAround(rcv.duplicateLeft)
    if (index >= 0) {
      out[2] = reassembly.startAt(index)
      out[3] = reassembly.endAt(index)
      count = 2
    }
  }
  return count + addRecentRanges(reassembly, out, count)
}

const scratch = new Int32Array(8)

/** Adds the newest ranges that are not on the list yet. */
function addRecentRanges(reassembly: TcpReassembly, out: Int32Array, count: number): number {
  if (count < 2) return reassembly.newest(out, 2 * count, 4 - count)
  const found = reassembly.newest(scratch, 0, 4)
  let added = 0
  for (let i = 0; i < found && count + added < 4; i++) {
    if (scratch[2 * i] === out[2]) continue
    out[2 * (count + added)] = scratch[2 * i]!
    out[2 * (count + added) + 1] = scratch[2 * i + 1]!
    added++
  }
  return added
}
