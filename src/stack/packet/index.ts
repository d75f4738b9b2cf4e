/// <reference types="node" preserve="true" />
/** `putnext/packet` reads, changes and builds packets. See docs/reference/packet.md. */
// Built-in code imports the unchecked classes and calls.

export { type MacAddress, parseMac } from '../base/address/mac.ts'
export { type PacketAddress, packetAddress } from '../base/address/packet-address.ts'
export type { PacketModuleOptions } from '../base/module-options.ts'
export {
  ACK,
  CWR,
  ECE,
  ETHERTYPE_ARP,
  ETHERTYPE_IPV4,
  ETHERTYPE_IPV6,
  FIN,
  IPPROTO_GRE,
  IPPROTO_ICMP,
  IPPROTO_ICMPV6,
  IPPROTO_TCP,
  IPPROTO_UDP,
  PSH,
  RST,
  SYN,
  URG,
} from '../base/wire.ts'
export type { PacketSpec, PortsSpec, TcpOptionSpec, TcpSpec } from './build-spec.ts'
export { type AnyPacketAddress, formatAddress } from './checked/arguments.ts'
export { buildFragments, buildMessage, buildPacket } from './checked/build.ts'
export {
  fragmentPacket,
  popHeaders,
  popVlan,
  pushHeader,
  pushIp,
  pushUdp,
  pushVlan,
  setTcpOption,
  splitPacket,
  translateIp,
} from './checked/headers.ts'
export { Packet } from './checked/packet.ts'
export { PacketReader } from './checked/reader.ts'
export { definePacketModule, type PacketModule, type PacketModuleInstance } from './define.ts'
export type { HoldLimits } from './held.ts'
export type { PacketFault } from './layout.ts'
