/** Finishes the work that a lower link has left undone, because a multiplexor may copy, wrap or forward any packet. */

import { ETHERNET_HEADER_SIZE } from '../../base/wire.ts'
import { acquire } from '../../checks/calls/ownership.ts'
import { completeChecksum } from '../../streams/mblk/complete-checksum.ts'
import { freeTagBytes } from '../../streams/mblk/datagrams.ts'
import { type BorrowedMblk, type Mblk, OFFLOAD_GSO } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import { segment, segmentHeaderBytes } from '../../streams/mblk/segmentation.ts'

/** Size of a packet's Ethernet header with its VLAN tags, in bytes; 0 on a link without frames. */
export const linkHeaderBytes = (mp: BorrowedMblk, hasFrames: boolean): number =>
  hasFrames ? ETHERNET_HEADER_SIZE + freeTagBytes(mp) : 0

/**
 * Splits a GSO packet, and completes checksums.
 * @param mp - consumed
 * @param emit - receives each complete packet, which the running module holds
 * @returns false if packets were lost, for lack of memory or because of an invalid header
 */
export function finishOffloads(mp: Mblk, hasFrames: boolean, emit: (mp: Mblk) => void): boolean {
  let emitted = 0
  const finish = (packet: Mblk): void => {
    const complete = completeChecksum(packet)
    if (complete === null) return
    // A device vouches only for the outermost checksum, and the multiplexor may unwrap the packet.
    complete.offload = 0
    emitted++
    emit(acquire(complete))
  }
  if ((mp.offload & OFFLOAD_GSO) === 0) {
    finish(mp)
    return emitted === 1
  }
  const size = messageBytes(mp)
  const packets = Math.ceil((size - mp.csumStart - segmentHeaderBytes(mp, mp.csumStart)) / mp.gsoSize)
  segment(mp, linkHeaderBytes(mp, hasFrames), size, finish)
  return emitted > 0 && emitted === packets
}
