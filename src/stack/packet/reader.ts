/** The fields of a packet by name. */

import { fromV4Word, fromWords, type IpAddress } from '../base/address/address.ts'
import type { MacAddress } from '../base/address/mac.ts'
import type { PacketAddress } from '../base/address/packet-address.ts'
import { isTagType, TAG_AT } from '../base/vlan.ts'
import * as wire from '../base/wire.ts'
import * as arp from '../inet/wire/arp.ts'
import * as ethernet from '../inet/wire/ethernet.ts'
import * as icmp from '../inet/wire/icmp.ts'
import { TIME_TO_LIVE } from '../inet/wire/ipv4.ts'
import { HOP_LIMIT } from '../inet/wire/ipv6.ts'
import * as tcp from '../inet/wire/tcp.ts'
import { PacketLayout } from './layout.ts'

export const VLAN_MASK = 0x0fff
const OPTION_MSS = 2

/**
 * Reads the header fields of a packet. One cursor can be reused for many packets. It checks no argument: users get
 * `PacketReader` from `checked/`.
 *
 * A field that the packet lacks reads as -1. Fields of 32 bits are signed integers. In an ARP packet, the source and
 * destination are the IPv4 addresses of the sender and the target.
 */
export class PacketCursor extends PacketLayout {
  /** The cursor on the ICMP error that quotes this packet. */
  protected outer: this | null = null
  protected inner: this | null = null

  /** VLAN ID in the outermost tag. */
  get vlan(): number {
    return this.etherType >= 0 && isTagType(this.u16(TAG_AT)) ? this.u16(TAG_AT + 2) & VLAN_MASK : -1
  }

  get arpOperation(): number {
    return this.u16(this.arpAt(arp.OPERATION))
  }

  get destinationAt(): number {
    if (this.family !== 0) return this.sourceAt + (this.family === 4 ? 4 : 16)
    return this.arpAt(arp.TARGET)
  }

  /** Hop limit, or IPv4's time to live. */
  get hopLimit(): number {
    return this.u8(this.hopLimitAt)
  }

  /** DSCP and ECN. */
  get trafficClass(): number {
    return this.family === 0 ? -1 : (this.u16(this.networkAt) >> (this.family === 4 ? 0 : 4)) & 0xff
  }

  get identification(): number {
    if (this.family === 4) return this.u16(this.networkAt + wire.IPV4_IDENTIFICATION)
    const at = this.extensionAt(wire.NH_FRAGMENT)
    return at < 0 ? -1 : this.i32(at + wire.FRAGMENT_IDENTIFICATION)
  }

  get dontFragment(): boolean {
    return this.family === 4 && (this.u16(this.networkAt + wire.IPV4_FRAGMENT) & wire.IPV4_DF) !== 0
  }

  get isFragment(): boolean {
    return this.fragment !== 0
  }

  /** Offset of a fragment in its datagram, in bytes. */
  get fragmentOffset(): number {
    return this.fragment & wire.FRAGMENT_OFFSET_MASK
  }

  get moreFragments(): boolean {
    return (this.fragment & wire.FRAGMENT_MORE) !== 0
  }

  /** Bytes from `payloadAt` to `end`. */
  get payloadBytes(): number {
    return Math.max(0, this.end - this.payloadAt)
  }

  get sourcePort(): number {
    return this.u16(this.portAt(tcp.SOURCE_PORT))
  }

  get destinationPort(): number {
    return this.u16(this.portAt(tcp.DESTINATION_PORT))
  }

  /** Bits such as `SYN`; 0 without a TCP header, so that a test for a bit is false. */
  get tcpFlags(): number {
    const at = this.transportAt + wire.TCP_FLAGS
    return this.protocol === wire.IPPROTO_TCP && this.transportAt >= 0 && at < this.limit ? this.u8(at) : 0
  }

  get sequence(): number {
    return this.i32(this.tcpAt(wire.TCP_SEQUENCE, 4))
  }

  get acknowledgment(): number {
    return this.i32(this.tcpAt(tcp.ACKNOWLEDGMENT, 4))
  }

  get window(): number {
    return this.u16(this.tcpAt(tcp.WINDOW, 2))
  }

  /** Maximum segment size that a SYN announces. */
  get mss(): number {
    return (this.tcpFlags & wire.SYN) === 0 ? -1 : this.u16(this.mssAt)
  }

  get icmpType(): number {
    return this.u8(this.icmpAt(icmp.ICMP_TYPE, 1))
  }

  get icmpCode(): number {
    return this.u8(this.icmpAt(icmp.ICMP_CODE, 1))
  }

  get icmpIdentifier(): number {
    return this.u16(this.echoAt(icmp.ICMP_IDENTIFIER))
  }

  get icmpSequence(): number {
    return this.u16(this.echoAt(icmp.ICMP_SEQUENCE))
  }

  /**
   * A reader for the packet that an ICMP error quotes. Most quotes are truncated, and the reader then has a `fault`.
   */
  get quoted(): this | null {
    return this.isIcmp ? this.readQuote() : null
  }

  /** Offset of a TCP option's kind; its length and value follow. */
  tcpOptionAt(kind: number): number {
    const at = this.tcpAt(wire.TCP_HEADER_SIZE, 1)
    return at < 0 ? -1 : this.optionAt(kind, at, this.payloadAt)
  }

  sourceIs(address: PacketAddress): boolean {
    return this.hasAddress(this.sourceAt, address)
  }

  destinationIs(address: PacketAddress): boolean {
    return this.hasAddress(this.destinationAt, address)
  }

  sourceMacIs(mac: MacAddress): boolean {
    return this.hasMac(ethernet.SOURCE, mac)
  }

  destinationMacIs(mac: MacAddress): boolean {
    return this.hasMac(ethernet.DESTINATION, mac)
  }

  arpSenderMacIs(mac: MacAddress): boolean {
    return this.hasMac(this.arpAt(arp.SENDER_MAC), mac)
  }

  arpTargetMacIs(mac: MacAddress): boolean {
    return this.hasMac(this.arpAt(arp.TARGET_MAC), mac)
  }

  /** Returns the source address. It allocates memory, so prefer {@link sourceIs} on the data path. */
  source(): IpAddress | null {
    return this.addressAt(this.sourceAt)
  }

  /** Returns the destination address. It allocates memory, so prefer {@link destinationIs} on the data path. */
  destination(): IpAddress | null {
    return this.addressAt(this.destinationAt)
  }

  protected get hopLimitAt(): number {
    return this.family === 0 ? -1 : this.networkAt + (this.family === 4 ? TIME_TO_LIVE : HOP_LIMIT)
  }

  protected get mssAt(): number {
    const at = (this.tcpFlags & wire.SYN) === 0 ? -1 : this.tcpOptionAt(OPTION_MSS)
    return at >= 0 && this.u8(at + 1) === 4 ? at + 2 : -1
  }

  protected arpAt(field: number): number {
    return this.family === 0 && this.networkAt >= 0 ? this.networkAt + field : -1
  }

  protected portAt(field: number): number {
    const hasPorts = this.protocol === wire.IPPROTO_UDP || this.protocol === wire.IPPROTO_SCTP
    return hasPorts ? this.fieldAt(field, 2) : this.tcpAt(field, 2)
  }

  protected tcpAt(field: number, size: number): number {
    return this.protocol === wire.IPPROTO_TCP ? this.fieldAt(field, size) : -1
  }

  protected echoAt(field: number): number {
    const type = this.icmpType
    const request = this.family === 4 ? icmp.ICMP4_ECHO_REQUEST : icmp.ICMP6_ECHO_REQUEST
    const reply = this.family === 4 ? icmp.ICMP4_ECHO_REPLY : icmp.ICMP6_ECHO_REPLY
    return type === request || type === reply ? this.fieldAt(field, 2) : -1
  }

  private icmpAt(field: number, size: number): number {
    return this.isIcmp ? this.fieldAt(field, size) : -1
  }

  private fieldAt(field: number, size: number): number {
    const at = this.transportAt
    return at >= 0 && at + field + size <= this.limit ? at + field : -1
  }

  private readQuote(): this | null {
    if (this.isQuoteParsed) return this.inner
    const type = this.icmpType
    const isError = this.family === 4 ? icmp.isIcmp4Error(type) : type >= 0 && type < icmp.ICMP6_ECHO_REQUEST
    if (!isError || this.outer !== null) return null
    this.inner ??= new (this.constructor as new () => this)()
    const { inner } = this
    inner.outer = this
    this.shareView(inner)
    inner.parse(this.payloadAt, this.limit, false)
    this.isQuoteParsed = inner.family === this.family
    return this.isQuoteParsed ? inner : null
  }

  protected shareView(inner: this): void {
    inner.viewed = this.viewed
    inner.data = this.data
    inner.view(this.bytes, this.base, this.base + Math.min(this.contiguous, this.limit), this.rest)
  }

  private hasAddress(at: number, address: PacketAddress): boolean {
    const words = this.family === 6 ? address.v6 : address.v4
    if (at < 0 || words === null) return false
    const { data, base } = this
    const isDirect = this.bytes === this.viewed && this.payloadAt <= this.contiguous
    if (isDirect && this.family === 4) return data.getInt32(base + at) === address.word
    for (let i = 0; i < words.length; i++, at += 4)
      if ((isDirect ? data.getInt32(base + at) : this.i32(at)) !== words[i]) return false
    return true
  }

  private hasMac(at: number, mac: MacAddress): boolean {
    return this.etherType >= 0 && this.u16(at) === mac.high && this.i32(at + 2) === mac.low
  }

  private addressAt(at: number): IpAddress | null {
    if (this.family !== 6) return at < 0 ? null : fromV4Word(this.i32(at))
    return fromWords(6, this.i32(at), this.i32(at + 4), this.i32(at + 8), this.i32(at + 12))
  }
}
