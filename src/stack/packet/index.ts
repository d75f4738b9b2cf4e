/// <reference types="node" preserve="true" />
/** `putnext/packet`: reads, changes and builds packets. */
export { formatAddress } from '../base/address/address.ts'
export { type MacAddress, parseMac } from '../base/address/mac.ts'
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
export { type PacketAddress, packetAddress } from './address.ts'
export { buildFragments, buildMessage, buildPacket } from './build.ts'
export type { PacketSpec, PortsSpec, TcpOptionSpec, TcpSpec } from './build-spec.ts'
export { definePacketModule, type PacketModule, type PacketModuleInstance } from './define.ts'
export { popHeaders, pushHeader, pushIp, pushUdp, splitPacket } from './headers.ts'
export type { PacketFault } from './layout.ts'
export type { PacketModuleOptions } from './options.ts'
export { Packet } from './packet.ts'
export { PacketReader } from './reader.ts'
export { popVlan, pushVlan, setTcpOption } from './resize.ts'
