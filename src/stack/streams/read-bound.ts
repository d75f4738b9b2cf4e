/**
 * Bounds what a driver passes up in one run, so that programs can empty their sockets before more arrives. See
 * docs/internals/turn.md.
 */
import { ceilDiv } from '../base/quotient.ts'
import { IPPROTO_TCP, IPV4_PROTOCOL, IPV6_NEXT_HEADER } from '../base/wire.ts'
import { FRAME_BLOCK_BYTES } from './mblk/arena.ts'
import { byteAt } from './mblk/byte-at.ts'
import { datagramsIn, ipOffsetInFrame } from './mblk/datagrams.ts'
import { type BorrowedMblk, OFFLOAD_GSO_TCP4, OFFLOAD_GSO_TCP6 } from './mblk/mblk.ts'
import { messageBytes } from './mblk/message.ts'
import type { AnyQueue } from './module.ts'
import { canputnext, qenable } from './queue.ts'
import type { Scheduler } from './scheduler.ts'
import { Callbacks } from './stream-head.ts'

/** Most packets of one read. Long datagrams count once for each 2 KiB, so a read fills half a socket at most. */
export const READ_PACKETS = 64

/** The number of packets that a message counts as. TCP has its window, so a segment of any size counts once. */
export function readCost(mp: BorrowedMblk, isFrame: boolean): number {
  if ((mp.offload & (OFFLOAD_GSO_TCP4 | OFFLOAD_GSO_TCP6)) !== 0) return 1
  const blocks = ceilDiv(messageBytes(mp), FRAME_BLOCK_BYTES)
  if (blocks <= 1) return datagramsIn(mp)
  const ip = isFrame ? ipOffsetInFrame(mp) : 0
  const protocol = byteAt(mp, ip + (byteAt(mp, ip) >> 4 === 4 ? IPV4_PROTOCOL : IPV6_NEXT_HEADER))
  return protocol === IPPROTO_TCP ? 1 : Math.max(blocks, datagramsIn(mp))
}

/** Whether a read may go on until it has passed `total` packets. Its first message always passes. */
export const fitsRead = (total: number, cost: number): boolean => total <= READ_PACKETS || total === cost

/**
 * Whether a driver must put off its read, since datagrams wait in a socket for the event loop. The driver runs again
 * after {@link releaseReads}, and may then read once, so that a socket that always waits cannot stop it.
 */
export function holdsRead(q: AnyQueue): boolean {
  const { waitingReaders, heldReads } = q.scheduler
  if (waitingReaders === 0 && heldReads.size === 0) return false
  const isHeld = waitingReaders > 0 && heldReads.get(q) !== true
  if (isHeld) heldReads.set(q, false)
  else heldReads.delete(q)
  return isHeld
}

/** Called when the event loop has come back to a socket that waited. */
export function releaseReads({ heldReads }: Scheduler): void {
  for (const q of heldReads.keys()) {
    if (q.removed) heldReads.delete(q)
    else heldReads.set(q, true)
    qenable(q)
  }
}

/**
 * As `canputnext`, for a caller that drops otherwise. A full queue still accepts the rest of a read if its reader had
 * emptied it and is about to run: that reader is not behind, and would lose nothing if packets were read one by one.
 * @param mostBytes - size at which even such a queue is full
 */
export function acceptsRead(q: AnyQueue, mostBytes = Number.POSITIVE_INFINITY): boolean {
  return canputnext(q) || awaitsReader(q.next!.forward, mostBytes)
}

function awaitsReader(q: AnyQueue, mostBytes: number): boolean {
  if (!q.enabled || !q.wantsReader || q.first === null || q.count >= mostBytes) return false
  const { program } = q.stream
  return q.next !== null || !(program instanceof Callbacks) || program.onReadable !== null
}
