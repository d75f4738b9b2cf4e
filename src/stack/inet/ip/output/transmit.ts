/** The last step of every packet: checksum, segments, fragments, then down the link. */

import { ceilDiv } from '../../../base/quotient.ts'
import { TCP_CSUM_OFFSET, UDP_CSUM_OFFSET } from '../../../base/wire.ts'
import { LINK_CSUM, LINK_SPLITS, LINK_TSO4, LINK_TSO6, LINK_USO } from '../../../streams/link-info.ts'
import { freemsg } from '../../../streams/mblk/alloc.ts'
import { datagramsIn } from '../../../streams/mblk/datagrams.ts'
import {
  type Mblk,
  OFFLOAD_CSUM_NEEDED,
  OFFLOAD_GSO,
  OFFLOAD_GSO_TCP4,
  OFFLOAD_GSO_TCP6,
  OFFLOAD_GSO_UDP,
} from '../../../streams/mblk/mblk.ts'
import { segment, segmentHeaderBytes } from '../../../streams/mblk/segmentation.ts'
import { putnext } from '../../../streams/putnext.ts'
import { canputnext } from '../../../streams/queue.ts'
import { ipv4Id } from '../../wire/ipv4.ts'
import type { IpInterface } from '../addresses/interfaces.ts'
import { fragment } from '../fragments/fragment.ts'
import type { Ip } from '../ip.ts'
import { finishChecksum } from './checksum-offload.ts'

/** The link capability that a GSO packet requires. */
function gsoCapability(gso: number): number {
  return gso === OFFLOAD_GSO_UDP
    ? LINK_USO
    : gso === OFFLOAD_GSO_TCP4
      ? LINK_TSO4
      : gso === OFFLOAD_GSO_TCP6
        ? LINK_TSO6
        : -1
}

/**
 * Size in bytes of the largest packet that this message puts on the wire.
 * @param mp - borrowed
 * @param headerBytes - offset of the transport header
 */
export function largestPacket(mp: Mblk, headerBytes: number, size: number): number {
  if ((mp.offload & OFFLOAD_GSO) === 0) return size
  return Math.min(size, headerBytes + segmentHeaderBytes(mp, headerBytes) + mp.gsoSize)
}

/** Sends a packet of this stack, if the filter lets it out. The arguments are those of {@link transmitUnfiltered}. */
export function transmit(
  ip: Ip,
  out: IpInterface,
  mp: Mblk,
  family: number,
  size: number,
  mtu: number,
): void {
  if (ip.filter === null || ip.filter.output(mp, size, out))
    transmitUnfiltered(ip, out, mp, family, size, mtu)
}

/**
 * Sends a packet, split into as many as it takes. The caller must have checked that it may be split.
 * @param mp - consumed; IP header first, contiguous
 * @param size - its bytes
 * @param mtu - the path's, or the link's
 */
export function transmitUnfiltered(
  ip: Ip,
  out: IpInterface,
  mp: Mblk,
  family: number,
  size: number,
  mtu: number,
): void {
  if (!canputnext(out.out)) {
    ip.counters['link-full']++
    ip.runtime.drops.countOverrun(out.out)
    ip.runtime.watcher?.refused(out.name)
    freemsg(mp)
    return
  }
  transmitWithRoom(ip, out, mp, family, size, mtu)
}

function sendOut(ip: Ip, out: IpInterface, mp: Mblk): void {
  const count = datagramsIn(mp)
  ip.counters['packets-out'] += count
  out.packetsOut += count
  ip.runtime.watcher?.packet(out.name, mp, true)
  if (ip.guard === null) putnext(out.out, mp)
  else ip.guard.send(out, mp)
}

/** As {@link transmitUnfiltered}, for a caller that has found room on the link. */
export function transmitWithRoom(
  ip: Ip,
  out: IpInterface,
  mp: Mblk,
  family: number,
  size: number,
  mtu: number,
): void {
  // Clear the "checksum valid" flag that a device set on input: it means nothing on output.
  mp.offload &= OFFLOAD_CSUM_NEEDED | OFFLOAD_GSO
  const gso = mp.offload & OFFLOAD_GSO
  if (gso !== 0) {
    if (gso !== OFFLOAD_GSO_UDP && isOneSegment(mp, size)) {
      mp.offload &= ~OFFLOAD_GSO
      mp.gsoSize = 0
    } else if ((out.capabilities & gsoCapability(gso)) !== 0) return sendOut(ip, out, mp)
    else return transmitSegments(ip, out, mp, size)
  }
  const finished = finishChecksumFor(ip, out, mp, size, size > mtu)
  if (finished === null) return
  if (size <= mtu) return sendOut(ip, out, finished)
  ip.counters['datagrams-fragmented']++
  ip.splitOut = out
  // IPv6 gets an unpredictable identification (RFC 7739). An IPv4 packet already has one in its header.
  const id = family === 4 ? ipv4Id(finished.bytes, finished.rptr) : ip.random.int32()
  const count = fragment(finished, family as 4 | 6, mtu, id, ip.emitSplit)
  ip.counters['fragments-out'] += count
  if (count === 0) ip.counters['no-buffers']++
}

/**
 * Whether a TCP super-segment holds only one segment, and so needs no splitting. Fitting the MTU is not enough, because
 * the peer's MSS may be smaller (RFC 9293 MUST-16).
 */
function isOneSegment(mp: Mblk, size: number): boolean {
  const header = segmentHeaderBytes(mp, mp.csumStart)
  return header > 0 && size - mp.csumStart - header <= mp.gsoSize
}

/** Finishes the checksum here if the link does not. @returns null when no block is left */
function finishChecksumFor(ip: Ip, out: IpInterface, mp: Mblk, size: number, always: boolean): Mblk | null {
  if ((mp.offload & OFFLOAD_CSUM_NEEDED) === 0) return mp
  const byLink = mp.csumOffset === UDP_CSUM_OFFSET || mp.csumOffset === TCP_CSUM_OFFSET
  if (!always && byLink && (out.capabilities & LINK_CSUM) !== 0) return mp
  ip.counters['checksums-in-software']++
  const finished = finishChecksum(mp, size)
  if (finished === null) ip.counters['no-buffers']++
  return finished
}

function transmitSegments(ip: Ip, out: IpInterface, mp: Mblk, size: number): void {
  ip.counters['segmented-in-software']++
  // A module or a watcher must see the segments that leave.
  const isBare = out.out.next?.next === null && ip.runtime.watcher === null
  if ((out.capabilities & LINK_SPLITS) !== 0 && isBare && (mp.offload & OFFLOAD_GSO_UDP) === 0)
    return transmitTso(ip, out, mp, size)
  ip.splitOut = out
  if (segment(mp, 0, size, ip.emitSplit) === 0) ip.counters['no-buffers']++
}

/** Sends a TCP super-segment that the driver splits, and counts its segments. */
function transmitTso(ip: Ip, out: IpInterface, mp: Mblk, size: number): void {
  const segments = ceilDiv(size - mp.csumStart - segmentHeaderBytes(mp, mp.csumStart), mp.gsoSize)
  ip.counters['checksums-in-software'] += segments
  ip.counters['packets-out'] += segments
  out.packetsOut += segments
  putnext(out.out, mp)
}

/** Sends one packet produced by `fragment` or `segment`. @param mp - consumed; @param size - 0 for a fragment */
export function emitSplit(ip: Ip, mp: Mblk, size: number): void {
  const out = ip.splitOut!
  const finished = size === 0 ? mp : finishChecksumFor(ip, out, mp, size, false)
  if (finished === null) return
  sendOut(ip, out, finished)
  // Restore `splitOut`: a synchronous link may have re-entered this code and changed it.
  ip.splitOut = out
}
