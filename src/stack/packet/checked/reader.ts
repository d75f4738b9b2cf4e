/** The reader that users get: each member checks its arguments, and then asks an unchecked cursor. */
import type { IpAddress } from '../../base/address/address.ts'
import type { MacAddress } from '../../base/address/mac.ts'
import type { ReadonlyBytes } from '../../base/checksum.ts'
import { mustBeBytes, mustBeInteger } from '../../checks/calls/arguments.ts'
import type { Call } from '../../checks/calls/misuse.ts'
import { checkBorrowed } from '../../checks/calls/ownership.ts'
import type { BorrowedMblk } from '../../streams/mblk/mblk.ts'
import { INSPECT } from '../../streams/mblk/print.ts'
import type { PacketFault } from '../layout.ts'
import { copyPayload } from '../payload.ts'
import type { PacketWriter } from '../writer.ts'
import { PacketAccess } from './access.ts'
import {
  type AnyPacketAddress,
  addressArgument,
  framedArgument,
  integerArgument,
  macArgument,
} from './arguments.ts'
import { getterOf, refuseAssignments, rejectUnknownNames } from './assignments.ts'

/**
 * Reads the header fields of a packet. One reader can be reused for many packets.
 *
 * A field that the packet lacks reads as -1, and so does the offset of a part that it lacks. Offsets count from the
 * first byte of the message. Fields of 32 bits are signed integers. In an ARP packet, the source and destination are
 * the IPv4 addresses of the sender and the target.
 * @example
 * ```js
 * import { buildPacket, PacketReader, SYN } from 'putnext/packet'
 *
 * const tcp = { destinationPort: 80, flags: SYN, options: [{ mss: 1440 }] }
 * const bytes = buildPacket({ source: 'fd00::1', destination: 'fd00::2', tcp })
 * const packet = new PacketReader()
 * console.log(packet.readBytes(bytes), packet.destinationPort, packet.mss)
 * console.log(packet.readBytes(bytes, 0, 50), packet.destinationPort, packet.mss)
 * ```
 * Output:
 * ```text
 * null 80 1440
 * ipv6-payload-length 80 -1
 * ```
 */
export class PacketReader {
  /** @internal */
  protected access = new PacketAccess()
  /** The cursor of `access`, or its cursor on a quoted packet. */
  protected cursor: PacketWriter = this.access.cursor
  private quote: this | null = null

  /** @param mp - borrowed while fields are read. @param framed - it begins with an Ethernet header */
  read(mp: BorrowedMblk, framed = false): PacketFault | null {
    // Capture filters also get plain views, which have no data block.
    const isView = mp?.dblk === undefined && ArrayBuffer.isView(mp?.bytes)
    if (!isView) checkBorrowed(this.read, mp)
    const cursor = this.use(this.read)
    this.access.noteBorrowed(isView ? null : mp)
    return cursor.read(mp, framedArgument(this.read, framed))
  }

  /** Reads plain bytes, which a capture may have cut short. */
  readBytes(bytes: ReadonlyBytes, start = 0, end = bytes?.length, framed = false): PacketFault | null {
    const call = this.readBytes
    if (typeof bytes !== 'object' || !(bytes?.length >= 0)) mustBeBytes(call, 'the packet', bytes)
    mustBeInteger(call, 'start', start, 0, Infinity)
    if (end !== Infinity) integerArgument(call, 'end', end)
    const cursor = this.use(call)
    this.access.noteBorrowed(null)
    return cursor.readBytes(bytes, start, end, framedArgument(call, framed))
  }

  /** The first fault found. Fields that are present can be read in spite of it. */
  get fault(): PacketFault | null {
    return this.use('fault').fault
  }

  /** The message's mark, which is no part of its bytes; 0 if there is no message. */
  get mark(): number {
    this.use('mark')
    return this.access.currentMark
  }

  /** Bytes present, with link header and padding. */
  get size(): number {
    return this.use('size').size
  }

  /** IP version, or 0 without a whole IP header. */
  get family(): 0 | 4 | 6 {
    return this.use('family').family
  }

  /** Type of a frame, behind its VLAN tags. */
  get etherType(): number {
    return this.use('etherType').etherType
  }

  /** IP protocol number, behind all extension headers. */
  get protocol(): number {
    return this.use('protocol').protocol
  }

  /** Offset of the IP or ARP header. */
  get networkAt(): number {
    return this.use('networkAt').networkAt
  }

  /** Offset of the source address. */
  get sourceAt(): number {
    return this.use('sourceAt').sourceAt
  }

  /** Offset of the destination address. */
  get destinationAt(): number {
    return this.use('destinationAt').destinationAt
  }

  /** Offset of the pseudo-header's destination: the last hop, if the packet has a source route. */
  get finalDestinationAt(): number {
    return this.use('finalDestinationAt').finalDestinationAt
  }

  /** Offset of the header that `protocol` names. Later fragments have none. */
  get transportAt(): number {
    return this.use('transportAt').transportAt
  }

  /** Offset of the checksum of TCP, UDP or ICMP. */
  get checksumAt(): number {
    return this.use('checksumAt').checksumAt
  }

  /** Offset of the first byte behind the headers that were understood. */
  get payloadAt(): number {
    return this.use('payloadAt').payloadAt
  }

  /** Bytes from `payloadAt` to `end`. */
  get payloadBytes(): number {
    return this.use('payloadBytes').payloadBytes
  }

  /** Offset of the end of the IP packet, by its length field. */
  get end(): number {
    return this.use('end').end
  }

  /** VLAN ID in the outermost tag. */
  get vlan(): number {
    return this.use('vlan').vlan
  }

  /** The operation of an ARP packet: 1 for a request, 2 for a reply. */
  get arpOperation(): number {
    return this.use('arpOperation').arpOperation
  }

  /** Hop limit, or IPv4's time to live. */
  get hopLimit(): number {
    return this.use('hopLimit').hopLimit
  }

  /** DSCP and ECN. */
  get trafficClass(): number {
    return this.use('trafficClass').trafficClass
  }

  /** The number that the fragments of one datagram share. */
  get identification(): number {
    return this.use('identification').identification
  }

  /** True if IPv4's "don't fragment" flag is set. */
  get dontFragment(): boolean {
    return this.use('dontFragment').dontFragment
  }

  /** True for any fragment of a datagram, also the first. */
  get isFragment(): boolean {
    return this.use('isFragment').isFragment
  }

  /** Offset of a fragment in its datagram, in bytes. It is 0 for any other packet. */
  get fragmentOffset(): number {
    return this.use('fragmentOffset').fragmentOffset
  }

  /** True for a fragment that is not the last one. */
  get moreFragments(): boolean {
    return this.use('moreFragments').moreFragments
  }

  /** The source port of the transport protocol. */
  get sourcePort(): number {
    return this.use('sourcePort').sourcePort
  }

  /** The destination port of the transport protocol. */
  get destinationPort(): number {
    return this.use('destinationPort').destinationPort
  }

  /** Bits such as `SYN`; 0 without a TCP header, so that a test for a bit is false. */
  get tcpFlags(): number {
    return this.use('tcpFlags').tcpFlags
  }

  /** TCP's sequence number, as a signed integer. */
  get sequence(): number {
    return this.use('sequence').sequence
  }

  /** TCP's acknowledgment number, as a signed integer. */
  get acknowledgment(): number {
    return this.use('acknowledgment').acknowledgment
  }

  /** TCP's window field, without window scaling. */
  get window(): number {
    return this.use('window').window
  }

  /** Maximum segment size that a SYN announces. */
  get mss(): number {
    return this.use('mss').mss
  }

  /** True for ICMP over IPv4 and for ICMPv6. */
  get isIcmp(): boolean {
    return this.use('isIcmp').isIcmp
  }

  /** The type of an ICMP message. IPv4 and IPv6 use different numbers. */
  get icmpType(): number {
    return this.use('icmpType').icmpType
  }

  /** The code of an ICMP message. */
  get icmpCode(): number {
    return this.use('icmpCode').icmpCode
  }

  /** The identifier of an ICMP echo request or reply. */
  get icmpIdentifier(): number {
    return this.use('icmpIdentifier').icmpIdentifier
  }

  /** The sequence number of an ICMP echo request or reply. */
  get icmpSequence(): number {
    return this.use('icmpSequence').icmpSequence
  }

  /**
   * A reader for the packet that an ICMP error quotes. Most quotes are truncated, and the reader then has a `fault`.
   */
  get quoted(): this | null {
    const inner = this.use('quoted').quoted
    return inner === null ? null : (this.quote ?? this.makeQuote(inner))
  }

  /** The byte at an offset, or -1 outside the packet. */
  u8(at: number): number {
    return this.use(this.u8).u8(integerArgument(this.u8, 'the offset', at))
  }

  /** Two bytes in network order, or -1 outside the packet. */
  u16(at: number): number {
    return this.use(this.u16).u16(integerArgument(this.u16, 'the offset', at))
  }

  /** Four bytes as int32, or -1 outside the packet. */
  i32(at: number): number {
    return this.use(this.i32).i32(integerArgument(this.i32, 'the offset', at))
  }

  /** Offset of the first IPv6 extension header of a type. */
  extensionAt(type: number): number {
    return this.use(this.extensionAt).extensionAt(integerArgument(this.extensionAt, 'type', type))
  }

  /** Offset of a TCP option's kind; its length and value follow. */
  tcpOptionAt(kind: number): number {
    return this.use(this.tcpOptionAt).tcpOptionAt(integerArgument(this.tcpOptionAt, 'kind', kind))
  }

  /** Whether the source is this address. */
  sourceIs(address: AnyPacketAddress): boolean {
    return this.use(this.sourceIs).sourceIs(addressArgument(this.sourceIs, address, this.cursor))
  }

  /** Whether the destination is this address. */
  destinationIs(address: AnyPacketAddress): boolean {
    return this.use(this.destinationIs).destinationIs(
      addressArgument(this.destinationIs, address, this.cursor),
    )
  }

  /** Whether the source in the Ethernet header is this address. */
  sourceMacIs(mac: MacAddress | string): boolean {
    return this.use(this.sourceMacIs).sourceMacIs(macArgument(this.sourceMacIs, mac))
  }

  /** Whether the destination in the Ethernet header is this address. */
  destinationMacIs(mac: MacAddress | string): boolean {
    return this.use(this.destinationMacIs).destinationMacIs(macArgument(this.destinationMacIs, mac))
  }

  /** Whether the sender of an ARP packet has this hardware address. */
  arpSenderMacIs(mac: MacAddress | string): boolean {
    return this.use(this.arpSenderMacIs).arpSenderMacIs(macArgument(this.arpSenderMacIs, mac))
  }

  /** Whether the target of an ARP packet has this hardware address. */
  arpTargetMacIs(mac: MacAddress | string): boolean {
    return this.use(this.arpTargetMacIs).arpTargetMacIs(macArgument(this.arpTargetMacIs, mac))
  }

  /** Returns the source address. It allocates memory, so prefer {@link sourceIs} on the data path. */
  source(): IpAddress | null {
    return this.use(this.source).source()
  }

  /** Returns the destination address. It allocates memory, so prefer {@link destinationIs} on the data path. */
  destination(): IpAddress | null {
    return this.use(this.destination).destination()
  }

  /**
   * Returns a copy of the payload, which you may keep. Changing the copy does not change the packet. For other
   * protocols than TCP, UDP and ICMP, and for later fragments, it begins behind the IP headers.
   */
  getPayload(): Buffer {
    return copyPayload(this.use(this.getPayload), this.access.prepareCopy(this.getPayload))
  }

  /** Describes the packet in one line, much as tcpdump does. */
  toString(): string {
    return this.access.describe(this.cursor)[0]!
  }

  [INSPECT](): string {
    const [summary, ...details] = this.access.describe(this.cursor)
    return [`${'take' in this ? 'Packet' : 'PacketReader'} { ${summary} }`, ...details].join('\n  ')
  }

  /** @param member - the calling method, or the name of the calling getter */
  protected use(member: Call | string): PacketWriter {
    if (this.access.isPassedOn) this.refuseLateUse(member)
    return this.cursor
  }

  private refuseLateUse(member: Call | string): never {
    throw this.access.lateUseError(typeof member === 'string' ? getterOf(this, member) : member)
  }

  private makeQuote(inner: PacketWriter): this {
    const quote = new (this.constructor as new () => this)()
    quote.access = this.access
    quote.cursor = inner
    this.quote = quote
    return quote
  }

  static {
    refuseAssignments(PacketReader.prototype)
    rejectUnknownNames(PacketReader.prototype)
  }
}
