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
export { ERROR_IND, KIND, SEGMENT_SIZE_FIELD as SEGMENT_BYTES, UNITDATA_REQ } from '../transport/unitdata.ts'
export type { RateLimitOptions } from './icmp/rate-limit.ts'
export type { ReassemblyLimits } from './ip/fragments/reassembly.ts'
export type { IpOptions } from './ip/ip.ts'
export type { RouteOptions } from './ip/routing/route-options.ts'
export { InetStack, type InetStackOptions, type LinkOptions, type StackCounters } from './stack.ts'
