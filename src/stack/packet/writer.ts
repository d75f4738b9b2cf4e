import type { MacAddress } from '../base/address/mac.ts'
import type { PacketAddress } from '../base/address/packet-address.ts'
import { TAG_AT } from '../base/vlan.ts'
import { IPPROTO_SCTP, TCP_FLAGS, TCP_SEQUENCE } from '../base/wire.ts'
import * as arp from '../inet/wire/arp.ts'
import * as ethernet from '../inet/wire/ethernet.ts'
import { ICMP_IDENTIFIER } from '../inet/wire/icmp.ts'
import * as tcp from '../inet/wire/tcp.ts'
import { PacketEditor } from './editor.ts'
import { OPTION_NOP } from './layout.ts'
import { VLAN_MASK } from './reader.ts'

/**
 * A cursor that also sets fields by name. It checks no argument: users get `Packet` from `checked/`.
 *
 * Each setter updates all affected checksums. It returns false if the packet lacks the field or was dropped.
 */
export class PacketWriter extends PacketEditor {
  setSource(address: PacketAddress): boolean {
    return this.setAddress(this.sourceAt, address, true)
  }

  setDestination(address: PacketAddress): boolean {
    const at = this.destinationAt
    return this.setAddress(at, address, at === this.finalDestinationAt)
  }

  setHopLimit(hops: number): boolean {
    return this.set8(this.hopLimitAt, hops)
  }

  setTrafficClass(value: number): boolean {
    const change = ((this.trafficClass ^ value) & 0xff) << (this.family === 4 ? 0 : 4)
    return this.family !== 0 && this.set16(this.networkAt, this.u16(this.networkAt) ^ change)
  }

  /** Sets the source port. Returns false for SCTP, whose CRC cannot be updated. */
  setSourcePort(port: number): boolean {
    return this.protocol !== IPPROTO_SCTP && this.setField(this.portAt(tcp.SOURCE_PORT), port)
  }

  /** Sets the destination port. Returns false for SCTP, whose CRC cannot be updated. */
  setDestinationPort(port: number): boolean {
    return this.protocol !== IPPROTO_SCTP && this.setField(this.portAt(tcp.DESTINATION_PORT), port)
  }

  setSequence(value: number): boolean {
    return this.set32(this.tcpAt(TCP_SEQUENCE, 4), value)
  }

  setAcknowledgment(value: number): boolean {
    return this.set32(this.tcpAt(tcp.ACKNOWLEDGMENT, 4), value)
  }

  setTcpFlags(flags: number): boolean {
    return this.set8(this.tcpAt(TCP_FLAGS, 1), flags)
  }

  setWindow(value: number): boolean {
    return this.setField(this.tcpAt(tcp.WINDOW, 2), value)
  }

  /** Changes the maximum segment size that a SYN announces. It does not add the option. */
  setMss(bytes: number): boolean {
    return this.setField(this.mssAt, bytes)
  }

  /** Removes a TCP option by overwriting it with NOP options. */
  removeTcpOption(kind: number): boolean {
    const at = kind === OPTION_NOP ? -1 : this.tcpOptionAt(kind)
    if (at < 0 || !this.writable()) return false
    for (let i = this.u8(at + 1) - 1; i >= 0; i--) this.set8(at + i, OPTION_NOP)
    return true
  }

  setIcmpIdentifier(value: number): boolean {
    return this.setField(this.echoAt(ICMP_IDENTIFIER), value)
  }

  /** Changes the VLAN ID in the outermost tag. It does not add a tag. */
  setVlan(id: number): boolean {
    return this.vlan >= 0 && this.set16(TAG_AT + 2, (this.u16(TAG_AT + 2) & ~VLAN_MASK) | (id & VLAN_MASK))
  }

  setSourceMac(mac: MacAddress): boolean {
    return this.setMac(ethernet.SOURCE, mac)
  }

  setDestinationMac(mac: MacAddress): boolean {
    return this.setMac(ethernet.DESTINATION, mac)
  }

  setArpSenderMac(mac: MacAddress): boolean {
    return this.setMac(this.arpAt(arp.SENDER_MAC), mac)
  }

  setArpTargetMac(mac: MacAddress): boolean {
    return this.setMac(this.arpAt(arp.TARGET_MAC), mac)
  }

  private setMac(at: number, mac: MacAddress): boolean {
    return this.etherType >= 0 && this.set16(at, mac.high) && this.set32(at + 2, mac.low)
  }
}
