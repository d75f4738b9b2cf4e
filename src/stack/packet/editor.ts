/** Owns one message at a time, writes its bytes, and updates the checksums that cover them (RFC 1624). */

import type { PacketAddress } from '../base/address/packet-address.ts'
import { fold, swapSum } from '../base/checksum.ts'
import { IPPROTO_ICMP, IPPROTO_TCP, IPPROTO_UDP, IPV4_CHECKSUM, RST, UDP_CSUM_OFFSET } from '../base/wire.ts'
import { ICMP4_ECHO_REPLY } from '../inet/wire/icmp.ts'
import { allocb, copyHead, freemsg } from '../streams/mblk/alloc.ts'
import { HEADROOM_BYTES } from '../streams/mblk/arena.ts'
import { type CopyContext, copyBytes } from '../streams/mblk/copy.ts'
import {
  type Mblk,
  OFFLOAD_CSUM_NEEDED,
  OFFLOAD_CSUM_VALID,
  OFFLOAD_GSO,
  OFFLOAD_GSO_TCP4,
  OFFLOAD_GSO_TCP6,
} from '../streams/mblk/mblk.ts'
import { adjmsg, dropEmptyHead } from '../streams/mblk/message.ts'
import { readMessage } from '../streams/mblk/pullup.ts'
import { sumMessage } from '../streams/mblk/sum.ts'
import { coveredBytes, headerDamageOf, pseudoHeaderSumOf, transportDamageOf } from './damage.ts'
import type { PacketFault } from './layout.ts'
import { etherTypeOf, type LinkHeader } from './link-header.ts'
import { PacketCursor } from './reader.ts'

export const NOT_NOTED = -1
const GSO_TCP = OFFLOAD_GSO_TCP4 | OFFLOAD_GSO_TCP6

/** A `delta` is the ones-complement amount by which a change raised the sum of the packet's words. */
export class PacketEditor extends PacketCursor {
  /** The open message. Its first block may be replaced by any change. */
  message: Mblk | null = null
  /** Why the message was dropped, until the next one is opened. */
  dropped: string | null = null
  /** The damage of the transport's checksum and of IPv4's, as {@link noteDamage} found it. See damage.ts. */
  damage = NOT_NOTED
  headerDamage = 0
  /** The size and the place of a TCP payload, as {@link noteDamage} found them. */
  tcpBytes = NOT_NOTED
  tcpSequence = 0
  /** True if the open message was a frame, whose header `popHeaders` has moved to `poppedLink`. */
  isUnframed = false
  poppedLink: LinkHeader | null = null

  /** @param mp - consumed, until {@link take} returns it. @param framed - it begins with an Ethernet header */
  open(mp: Mblk, framed = false): PacketFault | null {
    if (this.message !== mp) {
      if (this.message !== null) freemsg(this.message)
      this.damage = NOT_NOTED
      this.isUnframed = false
    }
    this.message = mp
    this.dropped = null
    return this.read(mp, framed)
  }

  /** Opens a message that was made from the one that was taken, and keeps what is known about that one. */
  reopen(mp: Mblk, framed = false): void {
    this.message = mp
    this.read(mp, framed)
  }

  /** As {@link reopen}, for a message that begins with neither IP nor Ethernet. */
  reopenRaw(mp: Mblk): void {
    this.reopen(mp)
    this.reset(0, this.size)
  }

  /** As {@link open}, for a message that begins with neither IP nor Ethernet: no field is known. */
  openRaw(mp: Mblk): void {
    this.open(mp)
    this.reset(0, this.size)
  }

  /** @returns the message, now the caller's, or null if it was dropped */
  take(): Mblk | null {
    const mp = this.message
    this.message = null
    return mp
  }

  /** Frees the message. From now on every field is absent. @returns false */
  drop(reason: string): false {
    if (this.outer !== null) return this.outer.drop(reason)
    if (this.message !== null) freemsg(this.take()!)
    this.dropped ??= reason
    this.clearView()
    this.inner?.clearView()
    return false
  }

  /**
   * Makes the headers, and at least the first `size` bytes, contiguous and unshared. Only those bytes are copied.
   * @returns false if the packet is shorter, or was dropped (as `no-memory`, if no block is left)
   */
  writable(size = 0): boolean {
    const mp = this.message
    const wanted = Math.max(size, this.payloadAt)
    if (mp === null) return wanted <= this.size && this.outer?.writable(wanted) === true
    // Memory outside the arena is a program's, even if no other block refers to it.
    return (
      (wanted <= this.contiguous && mp.dblk.ref === 1 && mp.dblk.sizeClass !== null) ||
      this.copyFront(mp, wanted)
    )
  }

  /** Moves the open message into one block of the smallest size that fits. @returns false if it was dropped */
  compact(): boolean {
    return this.copyFront(this.message!, this.size)
  }

  /** Copies `length` bytes of the packet, from the offset `at`. */
  copyOut(context: CopyContext, at: number, to: Uint8Array, toOffset: number, length: number): void {
    const first = Math.max(0, Math.min(length, this.contiguous - at))
    if (first > 0) copyBytes(context, 'stack', to, toOffset, this.bytes, this.base + at, first)
    if (first < length)
      readMessage(this.rest!, at + first - this.contiguous, to, toOffset + first, length - first, 'stack')
  }

  /** Finishes a checksum that was left to the device. @returns false for a GSO packet, or if it was dropped */
  finishChecksum(): boolean {
    if (this.message === null || (this.message.offload & OFFLOAD_GSO) !== 0) return false
    const { offload, csumStart, csumOffset } = this.message
    if ((offload & OFFLOAD_CSUM_NEEDED) === 0) return true
    if (!this.writable(csumStart + csumOffset + 2)) return this.drop('checksum-offset')
    const sum = ~sumMessage(this.message, csumStart, this.size - csumStart) & 0xffff
    this.store(csumStart + csumOffset, sum === 0 && csumOffset === UDP_CSUM_OFFSET ? 0xffff : sum)
    this.message.offload &= ~OFFLOAD_CSUM_NEEDED
    return true
  }

  /**
   * Remembers how wrong the checksums are, for {@link computeChecksum}. Call it before a change that does not fix them,
   * because the change cannot be told from damage afterwards.
   */
  noteDamage(): void {
    if (this.damage !== NOT_NOTED || this.message === null) return
    this.damage = transportDamageOf(this, this.message)
    this.headerDamage = headerDamageOf(this, this.message)
    // A damaged segment's length may be wrong, and its receiver drops it anyway.
    const isIntact = this.damage === 0 && this.headerDamage === 0
    this.tcpBytes = isIntact && this.isCompleteTcp ? this.payloadBytes : NOT_NOTED
    this.tcpSequence = this.sequence
  }

  private get isCompleteTcp(): boolean {
    return this.protocol === IPPROTO_TCP && this.fault === null && !this.isFragment
  }

  /** True if the segment of {@link noteDamage} has another number of bytes now. A reset's payload is no data. */
  get isTcpResized(): boolean {
    if (this.tcpBytes === NOT_NOTED || !this.isCompleteTcp || (this.tcpFlags & RST) !== 0) return false
    return this.sequence === this.tcpSequence && this.payloadBytes !== this.tcpBytes
  }

  /** Calls {@link noteDamage} if `size` bytes at an offset include a length, a protocol or a checksum. */
  noteDamageBefore(at: number, size: number): void {
    const { checksumAt } = this
    const isInIpHeader =
      at + size > this.networkAt && at < (this.transportAt < 0 ? this.payloadAt : this.transportAt)
    // UDP's length precedes its checksum.
    if (isInIpHeader || (at + size > checksumAt - 2 && at < checksumAt + 2)) this.noteDamage()
  }

  /** For headers that were just made, and have no checksums yet. */
  assumeIntact(): void {
    this.damage = this.headerDamage = 0
    this.tcpBytes = NOT_NOTED
  }

  /** Sums the bytes. Of a fragment or a truncated quote, only IPv4's header can be verified. */
  verifyChecksum(): boolean {
    const mp = (this.outer ?? this).message
    if (mp === null || headerDamageOf(this, mp) !== 0) return false
    if (this.fault !== null) return this.outer !== null
    return this.isFragment || transportDamageOf(this, mp) === 0
  }

  /**
   * Parses the headers again, and computes the checksums of TCP, UDP or ICMP and of IPv4's header from the bytes. Each
   * keeps the damage that it had. A sum that was left to the device stays so.
   * @returns false for a fragment, a quote, a malformed packet or another protocol, or if it was dropped
   */
  computeChecksum(): boolean {
    this.noteDamage()
    this.matchEtherTypeToVersion()
    if (this.message === null || this.read(this.message, this.etherType >= 0) !== null) return false
    if (this.isFragment || this.checksumAt < 0 || this.finalDestinationAt < 0) return false
    const { networkAt, transportAt, checksumAt } = this
    const damage = this.family === 4 ? this.damage : this.damage || this.headerDamage
    // A tunnel's sum covers that of the packet inside, so the inner one must be finished first.
    const isOwn = this.message.csumStart === transportAt && !this.isIcmp
    if (!(isOwn || this.finishChecksum()) || !this.writable()) return false
    const mp = this.message
    const length = coveredBytes(this)
    this.store(checksumAt, pseudoHeaderSumOf(this, mp, length))
    if ((mp.offload & OFFLOAD_CSUM_NEEDED) !== 0) {
      if (damage !== 0) return this.drop('bad-checksum')
      mp.csumOffset = checksumAt - transportAt
      this.matchGsoToFamily()
    } else {
      const sum = fold((sumMessage(mp, transportAt, length) ^ 0xffff) + damage)
      this.store(checksumAt, sum === 0 && this.protocol === IPPROTO_UDP ? 0xffff : sum)
    }
    mp.offload &= ~OFFLOAD_CSUM_VALID
    if (this.family === 4) {
      this.store(networkAt + IPV4_CHECKSUM, 0)
      const sum = sumMessage(mp, networkAt, transportAt - networkAt) ^ 0xffff
      this.store(networkAt + IPV4_CHECKSUM, fold(sum + this.headerDamage))
    }
    return true
  }

  /** Devices have a kind of TCP segmentation for each IP version. */
  matchGsoToFamily(): void {
    const mp = this.message!
    if ((mp.offload & GSO_TCP) !== 0)
      mp.offload = (mp.offload & ~GSO_TCP) | (this.family === 4 ? OFFLOAD_GSO_TCP4 : OFFLOAD_GSO_TCP6)
  }

  private matchEtherTypeToVersion(): void {
    const version = this.u8(this.networkAt) >> 4
    if (this.etherType < 0 || this.family === 0 || version === this.family) return
    if (version === 4 || version === 6) this.set16(this.networkAt - 2, etherTypeOf(version))
  }

  /** Writes any byte, and mends the checksums that cover it. The headers are not parsed again. */
  set8(at: number, value: number): boolean {
    if (!(at >= 0 && this.writable(at + 1))) return false
    const low = (this.u8(at) ^ 0xffff) + (value & 0xff)
    this.data.setUint8(this.base + at, value)
    const delta = (at & 1) === 1 ? low : swapSum(low)
    this.outer?.adjustTransportSum(at, delta)
    if (this.family === 0 || at < this.networkAt || at >= this.limit) return true
    if ((at & ~1) === this.checksumAt) {
      if (this.message !== null) this.message.offload &= ~OFFLOAD_CSUM_VALID
    } else if (at >= (this.transportAt < 0 ? this.payloadAt : this.transportAt))
      this.adjustTransportSum(at, delta)
    else if ((at & ~1) !== this.networkAt + IPV4_CHECKSUM) this.adjustIpSum(delta)
    const address = at < this.destinationAt ? this.sourceAt : this.finalDestinationAt
    if (address < 0 || at < address || at >= address + this.destinationAt - this.sourceAt) return true
    return this.adjustPseudoSum((address & 1) === 0 ? delta : swapSum(delta))
  }

  set16(at: number, value: number): boolean {
    return at >= 0 && this.writable(at + 2) && this.set8(at, value >> 8) && this.set8(at + 1, value)
  }

  set32(at: number, value: number): boolean {
    return at >= 0 && this.writable(at + 4) && this.set16(at, value >> 16) && this.set16(at + 2, value)
  }

  /** A faster {@link set16} for a field of the transport header. */
  protected setField(at: number, value: number): boolean {
    if ((at & 1) === 1 || !this.writable(at + 2)) return this.set16(at, value)
    this.adjustSumForWord(at, value & 0xffff)
    this.store(at, value & 0xffff)
    return true
  }

  protected setAddress(at: number, address: PacketAddress, isInPseudoHeader: boolean): boolean {
    const words = this.family === 6 ? address.v6 : address.v4
    if (at < 0 || words === null || !this.writable()) return false
    const { data } = this
    let delta = 0
    const count = this.family === 6 ? 4 : 1
    for (let i = 0, to = this.base + at; i < count; i++, to += 4) {
      const before = ~data.getInt32(to)
      const word = count === 1 ? address.word : words[i]!
      data.setInt32(to, word)
      delta = (delta + (before >>> 16) + (before & 0xffff) + (word >>> 16) + (word & 0xffff)) | 0
    }
    this.adjustIpSum(delta)
    this.outer?.adjustTransportSum(at, delta)
    return !isInPseudoHeader || this.adjustPseudoSum(delta)
  }

  private adjustIpSum(delta: number): void {
    if (this.family !== 4) return
    const at = this.networkAt + IPV4_CHECKSUM
    this.store(at, fold((this.data.getUint16(this.base + at) ^ 0xffff) + delta) ^ 0xffff)
  }

  private adjustPseudoSum(delta: number): boolean {
    const { checksumAt: at, message: mp } = this
    if (at < 0) return mp === null || this.dropIfTiny()
    if (this.protocol === IPPROTO_ICMP) return true
    if (mp !== null && (mp.offload & OFFLOAD_CSUM_NEEDED) !== 0 && mp.csumStart === this.transportAt)
      this.store(at, fold(this.data.getUint16(this.base + at) + delta))
    else this.adjustFinishedSum(delta)
    return true
  }

  /** The TCP sum of a tiny first fragment is in the next one, out of reach (RFC 1858). @returns false if dropped */
  private dropIfTiny(): boolean {
    return (
      !this.moreFragments ||
      this.transportAt < 0 ||
      this.protocol !== IPPROTO_TCP ||
      this.drop('tcp-truncated')
    )
  }

  /** @param at - offset of the change. From `csumStart` on, the device will sum it */
  private adjustTransportSum(at: number, delta: number): void {
    const mp = this.message
    const isLeft = mp !== null && (mp.offload & OFFLOAD_CSUM_NEEDED) !== 0 && at >= mp.csumStart
    if (!isLeft && this.checksumAt >= 0) this.adjustFinishedSum(delta)
  }

  /** Adjusts the transport's finished checksum. The headers must be writable. */
  adjustFinishedSum(delta: number): void {
    const before = this.data.getUint16(this.base + this.checksumAt)
    const isUdp = this.protocol === IPPROTO_UDP
    if (isUdp && before === 0) return
    const sum = fold((before ^ 0xffff) + delta) ^ 0xffff
    // In UDP, 0 means "no checksum". An echo reply may be all zeros, and then only 0xffff is right.
    this.store(this.checksumAt, sum === 0 && (isUdp || this.icmpType === ICMP4_ECHO_REPLY) ? 0xffff : sum)
  }

  /** Writes a word at an even offset, and updates only the ICMP error around the packet. */
  private store(at: number, word: number): void {
    if (this.outer !== null) this.outer.adjustSumForWord(at, word)
    this.data.setUint16(this.base + at, word)
  }

  /** Updates the transport's sum for a word that is about to be written. */
  private adjustSumForWord(at: number, word: number): void {
    this.adjustTransportSum(at, (this.data.getUint16(this.base + at) ^ 0xffff) + word)
  }

  private copyFront(mp: Mblk, size: number): boolean {
    if (size > this.size) return false
    const head = allocb(mp.dblk.arena, size, HEADROOM_BYTES)
    if (head === null) return this.drop('no-memory')
    copyHead(head, mp)
    head.at = mp.at
    // Outside a module's procedures, the arena does not know for whom it allocates.
    head.keeper = mp.keeper ?? head.keeper
    mp.at = null
    readMessage(mp, 0, head.dblk.bytes, head.wptr, size, 'stack')
    head.wptr += size
    adjmsg(mp, size)
    if (size === this.size) freemsg(mp)
    else head.cont = dropEmptyHead(mp)
    this.message = head
    this.viewBlock(head)
    if (this.inner !== null) this.shareView(this.inner)
    return true
  }

  private clearView(): void {
    this.view(this.bytes, 0, 0, null)
    this.reset(0, 0)
  }
}
