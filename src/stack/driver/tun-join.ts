/**
 * Joins queued TCP segments into one GSO packet, so that the kernel handles them once. As in Linux's GRO, segments are
 * joined only if the kernel would cut the result into the very same segments. No payload is copied.
 *
 * A segment is joined when it reaches the queue. Its header's block is then free for the next one, so a burst of
 * thousands of segments stays within the processor's cache.
 *
 * Only unfinished checksums are joined. A finished one may be wrong, and the kernel would replace it with a right one.
 */

import { putU16, u16 } from '../base/bytes.ts'
import { fold, sumBytes } from '../base/checksum.ts'
import {
  ACK,
  ECE,
  ETHERTYPE_IPV4,
  ETHERTYPE_IPV6,
  IPPROTO_TCP,
  IPV4_DF,
  IPV4_FRAGMENT,
  IPV4_HEADER_SIZE,
  IPV4_IDENTIFICATION,
  IPV4_PROTOCOL,
  IPV4_SOURCE,
  IPV4_TOTAL_LENGTH,
  IPV6_HEADER_SIZE,
  IPV6_NEXT_HEADER,
  IPV6_PAYLOAD_LENGTH,
  PSH,
  TCP_CSUM_OFFSET,
  TCP_DATA_OFFSET,
  TCP_FLAGS,
  TCP_HEADER_SIZE,
  TCP_SEQUENCE,
} from '../base/wire.ts'
import { LINK_TSO4, LINK_TSO6 } from '../streams/link-info.ts'
import { append, JOINED_BLOCKS_MAX } from '../streams/mblk/append.ts'
import { type Mblk, OFFLOAD_CSUM_NEEDED, OFFLOAD_GSO_TCP4, OFFLOAD_GSO_TCP6 } from '../streams/mblk/mblk.ts'
import { blockCount, messageBytes } from '../streams/mblk/message.ts'
import { adaptIp, headerBytesOf, pseudoHeaderSum } from '../streams/mblk/segmentation.ts'
import type { AnyQueue } from '../streams/module.ts'
import { countAppended } from '../streams/queue.ts'

/** A segment with fewer bytes of payload starts no GSO packet: it is a message of its own, and no part of a bulk. */
const PAYLOAD_BYTES_MIN = 256
const JOINED_BYTES_MAX = 65_535
/** The first byte of an IPv4 header without options. */
const PLAIN_IPV4 = 0x45
/** Offset of the acknowledgment number in a TCP header. */
const TCP_ACKNOWLEDGMENT = 8

/** Whether a packet is a single TCP segment with an unfinished checksum. */
const isPartialCsumSegment = (mp: Mblk): boolean =>
  mp.offload === OFFLOAD_CSUM_NEEDED && mp.csumOffset === TCP_CSUM_OFFSET

/** The state of the device that decides what may be joined. */
export interface JoiningDevice {
  /** Size of the link header in front of IP's. */
  readonly linkBytes: number
  /** Its `LINK_*` bits. */
  readonly capabilities: number
  readonly options: { readonly mtu: number }
}

/** Extends the last packet of a device's queue. That packet is complete and valid after each step. */
export class SegmentJoiner {
  private readonly device: JoiningDevice
  /** The packet that may grow further, and its last block; null if there is none. */
  private first: Mblk | null = null
  private tail: Mblk | null = null
  private headerBytes = 0
  /** Bytes of payload in its first segment. */
  private segmentBytes = 0
  private segments = 0
  private blocks = 0
  /** The sum of its pseudo-header, without the length. */
  private pseudoSum = 0

  constructor(device: JoiningDevice) {
    this.device = device
  }

  /**
   * Appends a packet to the last one of the queue, if it is the next segment. Must see every packet that is queued.
   * @param mp - consumed if the result is true
   */
  join(q: AnyQueue, mp: Mblk): boolean {
    const { last } = q
    const canGrow = last !== null && isPartialCsumSegment(mp) && (last === this.first || this.begin(last))
    const isJoined = canGrow && this.add(q, last, mp)
    if (!isJoined) this.end()
    return isJoined
  }

  /** Must be called before a packet is taken from the queue. */
  end(): void {
    this.first = this.tail = null
  }

  /** @returns whether the packet can be the first segment of a GSO packet */
  private begin(first: Mblk): boolean {
    if (!isPartialCsumSegment(first)) return false
    const { linkBytes, capabilities, options } = this.device
    const size = first.queuedBytes
    const headerBytes = headerBytesOf(first)
    // A bridge forwards a GSO packet whatever the size of its segments.
    if (size - headerBytes < PAYLOAD_BYTES_MIN || size - linkBytes > options.mtu) return false
    if (!canStartGso(first, linkBytes, headerBytes, capabilities)) return false
    this.pseudoSum = pseudoHeaderSum(first.bytes, first.rptr + linkBytes, IPPROTO_TCP, 0)
    if (!isIntact(first, linkBytes, size, this.pseudoSum)) return false
    this.first = first
    this.headerBytes = headerBytes
    this.segmentBytes = size - headerBytes
    this.segments = this.blocks = 1
    this.findTail(first)
    return true
  }

  /** @param next - consumed if the result is true */
  private add(q: AnyQueue, first: Mblk, next: Mblk): boolean {
    const { headerBytes, segmentBytes: each, pseudoSum } = this
    const { linkBytes } = this.device
    const { csumStart, queuedBytes: before } = first
    const part = messageBytes(next) - headerBytes
    const size = before + part
    if (part <= 0 || part > each || size > JOINED_BYTES_MAX) return false
    if (next.csumStart !== csumStart || next.wptr - next.rptr < headerBytes) return false
    if (next.band !== first.band || next.bytes !== first.bytes) return false
    if (this.blocks + blockCount(next) > JOINED_BLOCKS_MAX) return false
    const { view, bytes } = first.dblk.arena
    const ip = first.rptr + linkBytes
    const tcp = first.rptr + csumStart
    const distance = next.rptr - first.rptr
    const isV4 = isIpv4(first, linkBytes)
    if (linkBytes !== 0 && !isSame(view, first.rptr, ip, distance)) return false
    if (!(isV4 ? continuesIpv4(view, ip, distance, this.segments) : continuesIpv6(view, ip, distance)))
      return false
    if (!continuesTcp(view, tcp, first.rptr + headerBytes, distance, before - headerBytes)) return false
    if (!isIntact(next, linkBytes, headerBytes + part, pseudoSum)) return false

    const flags = bytes[tcp + distance + TCP_FLAGS]!
    next.rptr += headerBytes
    append(this.tail!, next)
    this.findTail(this.tail!)
    this.segments++
    countAppended(q, first, part)
    first.offload |= isV4 ? OFFLOAD_GSO_TCP4 : OFFLOAD_GSO_TCP6
    first.gsoSize = each
    adaptIp(bytes, ip, size - linkBytes, 0)
    bytes[tcp + TCP_FLAGS] = flags
    putU16(bytes, tcp + TCP_CSUM_OFFSET, fold(pseudoSum + size - csumStart))
    if (part < each || (flags & PSH) !== 0) this.end()
    return true
  }

  private findTail(from: Mblk): void {
    let tail = from
    for (; tail.cont !== null; tail = tail.cont) this.blocks++
    this.tail = tail
  }
}

const isIpv4 = ({ csumStart }: Mblk, linkBytes: number): boolean => csumStart - linkBytes === IPV4_HEADER_SIZE

/** Whether the headers may be changed, and are those of plain data that the device can segment. */
function canStartGso(mp: Mblk, linkBytes: number, headerBytes: number, capabilities: number): boolean {
  const { bytes, rptr, csumStart, dblk } = mp
  if (dblk.ref !== 1 || dblk.sizeClass === null) return false
  if (headerBytes === csumStart || mp.wptr - rptr < headerBytes) return false
  if ((bytes[rptr + csumStart + TCP_FLAGS]! & ~ECE) !== ACK) return false
  const ip = rptr + linkBytes
  const isV4 = isIpv4(mp, linkBytes)
  if ((capabilities & (isV4 ? LINK_TSO4 : LINK_TSO6)) === 0) return false
  if (linkBytes !== 0 && u16(bytes, ip - 2) !== (isV4 ? ETHERTYPE_IPV4 : ETHERTYPE_IPV6)) return false
  if (isV4)
    return (
      bytes[ip] === PLAIN_IPV4 &&
      bytes[ip + IPV4_PROTOCOL] === IPPROTO_TCP &&
      (u16(bytes, ip + IPV4_FRAGMENT) & ~IPV4_DF) === 0
    )
  return (
    csumStart - linkBytes === IPV6_HEADER_SIZE &&
    bytes[ip]! >> 4 === 6 &&
    bytes[ip + IPV6_NEXT_HEADER] === IPPROTO_TCP
  )
}

/**
 * Whether the fields that the kernel computes anew are right: IP's length and checksum, and the pseudo-header's sum.
 * @param pseudoSum - without the length
 */
function isIntact(mp: Mblk, linkBytes: number, size: number, pseudoSum: number): boolean {
  const { bytes, rptr, csumStart } = mp
  const ip = rptr + linkBytes
  if (u16(bytes, rptr + csumStart + TCP_CSUM_OFFSET) !== fold(pseudoSum + size - csumStart)) return false
  if (!isIpv4(mp, linkBytes)) return u16(bytes, ip + IPV6_PAYLOAD_LENGTH) === size - csumStart
  return (
    u16(bytes, ip + IPV4_TOTAL_LENGTH) === size - linkBytes &&
    sumBytes(bytes, ip, ip + IPV4_HEADER_SIZE) === 0xffff
  )
}

// The functions below compare a header in the arena with that of a later segment, which lies `distance` bytes further.

/** The bits that differ in a word. */
const difference = (view: DataView, at: number, distance: number): number =>
  view.getInt32(at) ^ view.getInt32(at + distance)

/** @param to - at least 4 bytes after `from` */
function isSame(view: DataView, from: number, to: number, distance: number): boolean {
  let bits = difference(view, to - 4, distance)
  for (let at = from; at < to - 4; at += 4) bits |= difference(view, at, distance)
  return bits === 0
}

/** Only the length, the identification and the checksum differ. @param number - of the later segment, from 0 */
function continuesIpv4(view: DataView, ip: number, distance: number, number: number): boolean {
  const id = ip + IPV4_IDENTIFICATION
  return (
    difference(view, ip, distance) >>> 16 === 0 &&
    view.getUint16(id + distance) === ((view.getUint16(id) + number) & 0xffff) &&
    difference(view, ip + IPV4_FRAGMENT, distance) === 0 &&
    isSame(view, ip + IPV4_SOURCE, ip + IPV4_HEADER_SIZE, distance)
  )
}

/** Only the length differs. */
const continuesIpv6 = (view: DataView, ip: number, distance: number): boolean =>
  difference(view, ip, distance) === 0 && isSame(view, ip + IPV6_NEXT_HEADER, ip + IPV6_HEADER_SIZE, distance)

/** Only the sequence number, PSH and the checksum differ. @param before - bytes of payload in the earlier segments */
function continuesTcp(view: DataView, tcp: number, end: number, distance: number, before: number): boolean {
  const sequence = tcp + TCP_SEQUENCE
  return (
    view.getInt32(sequence + distance) === ((view.getInt32(sequence) + before) | 0) &&
    difference(view, tcp, distance) === 0 &&
    difference(view, tcp + TCP_ACKNOWLEDGMENT, distance) === 0 &&
    (difference(view, tcp + TCP_DATA_OFFSET, distance) & ~(PSH << 16)) === 0 &&
    (difference(view, tcp + TCP_CSUM_OFFSET, distance) & 0xffff) === 0 &&
    (end === tcp + TCP_HEADER_SIZE || isSame(view, tcp + TCP_HEADER_SIZE, end, distance))
  )
}
