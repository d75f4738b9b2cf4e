/// <reference types="node" preserve="true" />
/**
 * `putnext/inet` has the IP stack without a node. An `InetStack` needs a `Runtime`, and code that drives that runtime.
 * A node normally provides both.
 */

export {
  type AddressWords,
  type Family,
  formatAddress,
  type IpAddress,
  parseAddress,
} from '../base/address/address.ts'
export { IPPROTO_UDP } from '../base/wire.ts'
export type { EndpointNames } from '../transport/datagram-end.ts'
export type { SocketName } from '../transport/names.ts'
export type { EndpointOptions, EndpointSettings } from '../transport/udp-options.ts'
export type { RateLimitOptions } from './icmp/rate-limit.ts'
export type { RouteOptions } from './ip/control.ts'
export type { ReassemblyLimits } from './ip/fragments/reassembly.ts'
export type { IpOptions } from './ip/ip.ts'
export { InetStack, type InetStackOptions, type LinkOptions, type StackCounters } from './stack.ts'

// @kept A part of IP, of the control messages between its modules, or of its handling of addresses.

export {
  addressBits,
  destinationOf,
  formatPrefix,
  formatV4Word,
  formatV6Words,
  fromV4Word,
  fromWords,
  isLinkLocal,
  isLinkLocalV4,
  isLinkLocalV6,
  isLoopback,
  isLoopbackV4,
  isLoopbackV6,
  isMapped,
  isMulticast,
  isMulticastV4,
  isMulticastV6,
  isReservedV4,
  isThisNetworkV4,
  isUniqueLocalV6,
  isUnspecified,
  isUnspecifiedV6,
  LIMITED_BROADCAST,
  LOOPBACK_V4,
  LOOPBACK_V6,
  MAPPED_WORD,
  maskWord,
  network,
  type Prefix,
  parsePrefix,
  prefixContains,
  rezoned,
  sameAddress,
  UNSPECIFIED_V4,
  UNSPECIFIED_V6,
} from '../base/address/address.ts'
export type { DatagramEnd } from '../transport/datagram-end.ts'
export {
  ERROR_BROADCAST,
  ERROR_FILTERED,
  ERROR_HEADER_CHAIN,
  ERROR_HOP_LIMIT,
  ERROR_HOST_UNREACHABLE,
  ERROR_MALFORMED,
  ERROR_MULTICAST,
  ERROR_NET_UNREACHABLE,
  ERROR_NEXT_HEADER,
  ERROR_NO_BUFFERS,
  ERROR_OPTION,
  ERROR_PARAMETER,
  ERROR_PORT_UNREACHABLE,
  ERROR_PROHIBITED,
  ERROR_PROTOCOL_UNREACHABLE,
  ERROR_REASSEMBLY_TIME,
  ERROR_SOURCE_NOT_OURS,
  ERROR_SOURCE_ROUTE,
  ERROR_TOO_BIG,
  ERROR_ZONE,
  errorMeaning,
} from '../transport/path-errors.ts'
export {
  allocUnitdata,
  ERROR_CODE,
  ERROR_IND,
  ERROR_MTU,
  FAMILY,
  FLAGS,
  HEADER_SIZE_FIELD as HEADER_BYTES,
  HOP_LIMIT,
  INTERFACE,
  isUnitdata,
  KIND,
  LOCAL,
  LOCAL_PORT,
  PROTOCOL,
  QUOTED_SEQ,
  REJECT_REQ,
  REMOTE,
  REMOTE_PORT,
  SEGMENT_SIZE_FIELD as SEGMENT_BYTES,
  TAG,
  TRAFFIC_CLASS,
  turnRound,
  UD_BROADCAST,
  UD_DONT_FRAGMENT,
  UD_GROUP,
  UD_GROUP_NO_LOOP,
  UD_GROUP_STAYS,
  UD_NOT_UNICAST,
  UD_REFUSED_HERE,
  UDP_PAYLOAD_MAX_V4,
  UDP_PAYLOAD_MAX_V6,
  UNITDATA_BYTES,
  UNITDATA_IND,
  UNITDATA_REQ,
  UNITDATA_WORDS,
  unitdataAt,
} from '../transport/unitdata.ts'
export { errorOfIcmp4, errorOfIcmp6, icmpOfError } from './icmp/errors.ts'
export { ECHO_ENDPOINTS_MAX } from './icmp/module.ts'
export { BUCKETS, RATE_LIMIT_DEFAULTS, RateLimit } from './icmp/rate-limit.ts'
export {
  doubtPath,
  findInterface,
  hasRoute,
  isBroadcast,
  linkAddresses,
  linkChanged,
  linkMtu,
  pathMtu,
  withZone,
} from './ip/control.ts'
export {
  REASSEMBLY_COUNTERS,
  REASSEMBLY_LIMITS,
  Reassembly,
  type ReassemblyCounter,
  type ReassemblyOptions,
} from './ip/fragments/reassembly.ts'
export { HOP_LIMIT_DEFAULT, type SegmentTaker } from './ip/ip.ts'
export { packetInput } from './ip/module.ts'
export { LOOPBACK_ADDRESSES, type PlumbedIp } from './ip/plumb.ts'
export type { StackView } from './stack.ts'
export type { UdpCounter, UdpCounters } from './udp/counters.ts'
export type { UdpLinkOptions } from './udp/module.ts'
export type { SourceChoice } from './udp/state.ts'

// @deprecated A part of IP. Use `InetStack`, as in `stack.addRoute(route)` for `addRoute(ip, route)`.

export { makeIcmpDriver } from './icmp/module.ts'
export {
  addAddress,
  addRoute,
  attachInterface,
  clearPathMtu,
  createIp,
  describeIp,
  describeRoutes,
  detachInterface,
  isOwnAddress,
  removeAddress,
  removeRoute,
  setErrorLimit,
  setForwarding,
  setHopLimit,
  sourceFor,
} from './ip/control.ts'
export { Ip } from './ip/ip.ts'
export { makeIpDriver } from './ip/module.ts'
export { plumbIp } from './ip/plumb.ts'
export { udpDriver } from './udp/module.ts'
