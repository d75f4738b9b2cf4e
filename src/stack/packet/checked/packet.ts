/** The packet that users get: each member checks its arguments and the message, and then calls an unchecked cursor. */
import type { MacAddress } from '../../base/address/mac.ts'
import { type Call, misuse } from '../../checks/calls/misuse.ts'
import { type Mblk, markBitsOf } from '../../streams/mblk/mblk.ts'
import { NOT_NOTED } from '../editor.ts'
import type { PacketFault } from '../layout.ts'
import { replacePayload, TCP_LENGTH } from '../payload.ts'
import { makeRejection, makeReply, makeReturnPacket } from '../reply.ts'
import type { PacketWriter } from '../writer.ts'
import {
  type AnyPacketAddress,
  addressArgument,
  framedArgument,
  integerArgument,
  macArgument,
  numberArgument,
  packetArgument,
  payloadArgument,
  reasonArgument,
} from './arguments.ts'
import { getterOf, refuseAssignments } from './assignments.ts'
import { PacketReader } from './reader.ts'

const tcpLengthText = (before: number, after: number): string =>
  `a TCP payload of ${before} bytes cannot become ${after} bytes, because the peer would get wrong data. ` +
  'Keep the length, or change the stream in a connection module (defineConnectionModule of putnext/connection)'

/**
 * Reads and changes a packet. The packet that `up` or `down` receives is valid until that function returns, unless you
 * call {@link hold}.
 *
 * Each setter updates all affected checksums. It returns false if the packet lacks the field or was dropped. It
 * truncates its value to the field's width. An argument of the wrong type throws `ERR_BAD_ARGUMENT`. Assigning a field
 * throws too, and so does reading a name such as `ttl` or a misspelling of six letters or more. Other unknown names
 * read as `undefined`.
 */
export class Packet extends PacketReader {
  /** The open message. Its first block may be replaced by any change. */
  get message(): Mblk | null {
    const { message } = this.use('message')
    this.access.noteDamage()
    return message
  }

  set message(mp: Mblk | null) {
    const cursor = this.use('message')
    const { damage, headerDamage, isUnframed } = cursor
    cursor.take()
    if (mp === null) return
    this.open(mp, this.etherType >= 0)
    cursor.damage = damage
    cursor.headerDamage = headerDamage
    cursor.isUnframed = isUnframed
  }

  /** A number from 0 to 2³² - 1 that stays with the packet within this node, as Linux's `skb->mark`. Assign to set it. */
  override get mark(): number {
    return super.mark
  }

  override set mark(mark: number) {
    this.access.mustBeOpen(MARK)
    const mp = this.access.cursor.message
    if (mp !== null) mp.markBits = markBitsOf(mark)
  }

  /**
   * Why the message was dropped, until the next one is opened. The library's own reasons are:
   * - `no-memory`: the arena had no free block.
   * - `super-packet`: the GSO packet must be split first, or its offload fields do not match its headers.
   * - `header-size`, `too-big`: a size argument is out of range, or the IP length would exceed 65,535 bytes.
   * - `checksum-offset`: the partial checksum lies beyond the end of the packet.
   * - `address-family`: the addresses of a new header have no family in common.
   * - `fragment`, `not-ip` or a `PacketFault`: `setPayload` or `translateIp` cannot change such a packet.
   * - `bad-checksum`: the packet is damaged, and the call would have removed the checksum that shows it.
   * - `untranslatable`: the other IP version has no such header or ICMP message.
   * - `tcp-length`: `setPayload` refused to change the length of a TCP segment.
   * - `tcp-truncated`: an address was set in a first fragment that ends before the TCP checksum.
   */
  get dropped(): string | null {
    return this.use('dropped').dropped
  }

  /** The node's monotonic time, in ms. Unlike `Date.now()`, it follows a simulation. Only for packet modules. */
  get nowMs(): number {
    this.use('nowMs')
    const { owner } = this.access
    if (owner !== null) return owner.queue.stream.runtime.clock.now() / 1_000
    const text =
      'only the packets of definePacketModule have a clock; a plain module uses q.stream.runtime.clock.now()'
    throw misuse(getterOf(this, 'nowMs'), null, text)
  }

  /** @param mp - consumed, until {@link take} returns it. @param framed - it begins with an Ethernet header */
  open(mp: Mblk, framed = false): PacketFault | null {
    framedArgument(this.open, framed)
    return this.access.receive(this.open, mp).open(mp, framed)
  }

  /** As {@link open}, for a message that begins with neither IP nor Ethernet: no field is known. */
  openRaw(mp: Mblk): void {
    this.access.receive(this.openRaw, mp).openRaw(mp)
  }

  /** @returns the message, now the caller's, or null if it was dropped */
  take(): Mblk | null {
    return this.use(this.take).message === null ? null : this.access.takeMessage()
  }

  /**
   * Frees the message. From now on every field is absent. A module counts up to 64 different reasons.
   * @param reason - the name of a counter
   * @returns false
   */
  drop(reason = 'dropped'): false {
    return this.access.drop(this.drop, reasonArgument(this.drop, reason))
  }

  /**
   * Keeps the packet after `up` or `down` has returned, until you call {@link accept}, {@link drop}, {@link reply} or
   * {@link reject}. A packet that exceeds the module's `holdLimits` is dropped, and its fields stay readable.
   * @returns this packet
   */
  hold(): this {
    this.access.ownerFor(this.hold).hold(this.access)
    return this
  }

  /**
   * Passes the packet on now. It must not be used afterwards. Flow control does not delay it, and an answer to it may
   * reach your other function during the call.
   * @returns false if it was dropped, for the reason `dropped`
   */
  accept(): boolean {
    return this.access.ownerFor(this.accept).accept(this.access)
  }

  /**
   * Answers a UDP datagram or an ICMP echo request in place of its destination, and drops it as `replied`. A packet
   * that cannot be answered is dropped as `no-reply`.
   *
   * Like `reject`, it answers no fragment, no damaged or malformed packet, and no packet to or from a multicast address,
   * `0.0.0.0`, `::` or `255.255.255.255`. The counter `replies` counts all answers, and `replies-lost` those that could
   * not be sent, for example because the queue was full.
   * @param payload - by default that of the packet
   * @returns whether the answer was sent
   */
  reply(payload?: Uint8Array | string): boolean {
    const { access } = this
    const owner = access.ownerFor(this.reply)
    const response = makeReply(
      access.cursor,
      payload === undefined ? null : payloadArgument(this.reply, payload),
    )
    access.drop(this.reply, response === null ? 'no-reply' : 'replied')
    return response !== null && owner.sendBack(response)
  }

  /**
   * Drops the packet, and answers as a closed port does: with a TCP reset, or with ICMP "port unreachable". A reset or
   * an ICMP error gets no answer.
   * @param reason - the name of a counter
   * @returns whether an answer was sent
   */
  reject(reason = 'rejected'): boolean {
    const { access } = this
    const owner = access.ownerFor(this.reject)
    const name = reasonArgument(this.reject, reason)
    const rejection = makeRejection(access.cursor)
    access.drop(this.reject, name)
    return rejection !== null && owner.sendBack(rejection)
  }

  /**
   * Sends a packet of your own in the direction from which this one came. This packet is not affected. On a link of
   * frames, the answer gets this packet's Ethernet header and VLAN tags, with the addresses swapped. To answer a
   * broadcast or multicast frame, pass a whole frame.
   * @param bytes - an IP packet, as from `buildPacket`. On a link of frames it can also be a whole frame
   * @returns whether it was sent
   */
  sendBack(bytes: Uint8Array): boolean {
    const { access } = this
    const owner = access.ownerFor(this.sendBack)
    const isFrame = packetArgument(this.sendBack, bytes, owner.framed) === 'frame'
    const { arena } = owner.queue.stream.runtime
    return owner.sendBack(makeReturnPacket(arena, access.cursor, bytes, owner.framed && !isFrame))
  }

  /**
   * Replaces the payload, and updates all lengths and checksums. Text is encoded as UTF-8.
   *
   * Another length would corrupt a TCP connection, so the module fails. Pass `{ ownSequence: true }` only if you
   * translate the sequence numbers, acknowledgments and SACK blocks of all later segments yourself.
   *
   * It drops malformed and non-IP packets and later fragments. It also drops a first fragment or a UDP GSO packet whose
   * length would change. A TCP GSO packet keeps its segment size. Link padding is removed. The copy is counted under
   * `stack`.
   * @returns false for a quoted packet, or if the packet was dropped
   */
  setPayload(payload: Uint8Array | string, options?: { readonly ownSequence?: boolean }): boolean {
    const cursor = this.edit(this.setPayload)
    const bytes = payloadArgument(this.setPayload, payload)
    const { message, payloadBytes } = cursor
    const isSet = replacePayload(cursor, bytes, options?.ownSequence === true)
    if (isSet || message === null || cursor.dropped !== TCP_LENGTH) return this.access.markNewBlocks(isSet)
    throw this.access.fail(this.setPayload, message.dblk.arena, tcpLengthText(payloadBytes, bytes.length))
  }

  /**
   * Makes the headers, and at least the first `size` bytes, contiguous and unshared. Only those bytes are copied.
   * @returns false if the packet is shorter, or was dropped (as `no-memory`, if no block is left)
   */
  writable(size = 0): boolean {
    const cursor = this.edit(this.writable)
    this.access.noteDamage()
    return cursor.writable(integerArgument(this.writable, 'size', size))
  }

  /** Finishes a checksum that was left to the device. @returns false for a GSO packet, or if it was dropped */
  finishChecksum(): boolean {
    return this.edit(this.finishChecksum).finishChecksum()
  }

  /**
   * Verifies the checksums of IPv4's header and of TCP, UDP or ICMP, by summing the bytes. Of a fragment or a truncated
   * quote, only IPv4's header is verified. A partial checksum counts as right, and so does a UDP checksum of 0 over IPv4.
   * @returns false if a checksum is wrong, or if the packet is malformed or was dropped
   */
  verifyChecksum(): boolean {
    return this.edit(this.verifyChecksum).verifyChecksum()
  }

  /**
   * Parses the headers again, and computes the checksums of TCP, UDP or ICMP and of IPv4's header from the bytes. A
   * checksum that was wrong when the packet was opened stays wrong. A sum that was left to the device stays so.
   * `OFFLOAD_CSUM_VALID` is cleared, and a UDP packet without a checksum gets one.
   *
   * To give bytes of your own their first checksums, open them with {@link openRaw}. A new length of a TCP payload is
   * refused, as in {@link setPayload}.
   * @returns false for a fragment, a quote, a malformed packet or another protocol, or if it was dropped
   */
  computeChecksum(options?: { readonly ownSequence?: boolean }): boolean {
    const cursor = this.edit(this.computeChecksum)
    const isComputed = cursor.computeChecksum()
    if (options?.ownSequence === true) cursor.tcpBytes = NOT_NOTED
    if (!isComputed || !cursor.isTcpResized) return isComputed
    const { arena } = cursor.message!.dblk
    const text = tcpLengthText(cursor.tcpBytes, cursor.payloadBytes)
    cursor.drop(TCP_LENGTH)
    throw this.access.fail(this.computeChecksum, arena, text)
  }

  /** Sets the source address. */
  setSource(address: AnyPacketAddress): boolean {
    return this.edit(this.setSource).setSource(addressArgument(this.setSource, address, this.cursor))
  }

  /** Sets the destination address. With a source route or a routing header, that is only the next hop. */
  setDestination(address: AnyPacketAddress): boolean {
    return this.edit(this.setDestination).setDestination(
      addressArgument(this.setDestination, address, this.cursor),
    )
  }

  /** Sets the hop limit, or IPv4's time to live. */
  setHopLimit(hops: number): boolean {
    return this.edit(this.setHopLimit).setHopLimit(numberArgument(this.setHopLimit, hops))
  }

  /** Sets the byte that holds DSCP and ECN. */
  setTrafficClass(value: number): boolean {
    return this.edit(this.setTrafficClass).setTrafficClass(numberArgument(this.setTrafficClass, value))
  }

  /** Sets the source port. Returns false for SCTP, whose CRC cannot be updated. */
  setSourcePort(port: number): boolean {
    return this.edit(this.setSourcePort).setSourcePort(numberArgument(this.setSourcePort, port))
  }

  /** Sets the destination port. Returns false for SCTP, whose CRC cannot be updated. */
  setDestinationPort(port: number): boolean {
    return this.edit(this.setDestinationPort).setDestinationPort(
      numberArgument(this.setDestinationPort, port),
    )
  }

  /** Sets TCP's sequence number. */
  setSequence(value: number): boolean {
    return this.edit(this.setSequence).setSequence(numberArgument(this.setSequence, value))
  }

  /** Sets TCP's acknowledgment number. */
  setAcknowledgment(value: number): boolean {
    return this.edit(this.setAcknowledgment).setAcknowledgment(numberArgument(this.setAcknowledgment, value))
  }

  /** Replaces TCP's flags, as in `SYN | ACK`. */
  setTcpFlags(flags: number): boolean {
    return this.edit(this.setTcpFlags).setTcpFlags(numberArgument(this.setTcpFlags, flags))
  }

  /** Sets TCP's window field, without regard to window scaling. */
  setWindow(value: number): boolean {
    return this.edit(this.setWindow).setWindow(numberArgument(this.setWindow, value))
  }

  /** Changes the maximum segment size that a SYN announces. It does not add the option. */
  setMss(bytes: number): boolean {
    return this.edit(this.setMss).setMss(numberArgument(this.setMss, bytes))
  }

  /** Removes a TCP option by overwriting it with NOP options. */
  removeTcpOption(kind: number): boolean {
    return this.edit(this.removeTcpOption).removeTcpOption(
      integerArgument(this.removeTcpOption, 'kind', kind),
    )
  }

  /** Sets the identifier of an ICMP echo request or reply. */
  setIcmpIdentifier(value: number): boolean {
    return this.edit(this.setIcmpIdentifier).setIcmpIdentifier(numberArgument(this.setIcmpIdentifier, value))
  }

  /** Changes the VLAN ID in the outermost tag. It does not add a tag. */
  setVlan(id: number): boolean {
    return this.edit(this.setVlan).setVlan(numberArgument(this.setVlan, id))
  }

  /** Sets the source address in the Ethernet header. */
  setSourceMac(mac: MacAddress | string): boolean {
    return this.edit(this.setSourceMac).setSourceMac(macArgument(this.setSourceMac, mac))
  }

  /** Sets the destination address in the Ethernet header. */
  setDestinationMac(mac: MacAddress | string): boolean {
    return this.edit(this.setDestinationMac).setDestinationMac(macArgument(this.setDestinationMac, mac))
  }

  /** Sets the sender's hardware address in an ARP packet. */
  setArpSenderMac(mac: MacAddress | string): boolean {
    return this.edit(this.setArpSenderMac).setArpSenderMac(macArgument(this.setArpSenderMac, mac))
  }

  /** Sets the target's hardware address in an ARP packet. */
  setArpTargetMac(mac: MacAddress | string): boolean {
    return this.edit(this.setArpTargetMac).setArpTargetMac(macArgument(this.setArpTargetMac, mac))
  }

  /**
   * Writes any byte, and mends the checksums that cover it. The headers are not parsed again. After a change of IP's
   * length or protocol, call `computeChecksum`, because the transport's pseudo-header has them too.
   */
  set8(at: number, value: number): boolean {
    const call = this.set8
    return this.editAt(call, at, 1).set8(at, numberArgument(call, value))
  }

  /** As {@link set8}, for two bytes in network order. */
  set16(at: number, value: number): boolean {
    const call = this.set16
    return this.editAt(call, at, 2).set16(at, numberArgument(call, value))
  }

  /** As {@link set8}, for four bytes in network order. */
  set32(at: number, value: number): boolean {
    const call = this.set32
    return this.editAt(call, at, 4).set32(at, numberArgument(call, value))
  }

  /** Returns the cursor for a call that changes the packet. */
  protected edit(call: Call): PacketWriter {
    this.access.mustBeOpen(call)
    return this.cursor
  }

  private editAt(call: Call, at: number, size: number): PacketWriter {
    const cursor = this.edit(call)
    cursor.noteDamageBefore(integerArgument(call, 'the offset', at), size)
    return cursor
  }

  static {
    refuseAssignments(Packet.prototype)
  }
}

/** The setter, as the place where the stack trace of its error begins. */
const MARK = Object.getOwnPropertyDescriptor(Packet.prototype, 'mark')!.set as Call
