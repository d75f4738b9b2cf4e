/** TCP's direct calls to IP, as opposed to messages. */
import type { IpAddress } from '../../base/address/address.ts'
import type { SourceChoice } from '../udp/state.ts'

/** TCP's direct calls to IP, as opposed to messages. */
export interface Paths extends SourceChoice {
  /** On a gateway: whether the stack stands in for this address of another host. */
  isForeign?(address: IpAddress): boolean
  /** Whether a route leads to an address, by a link that is up. */
  hasRoute(remote: IpAddress): boolean
  /** IP's current path MTU to an address. */
  pathMtu(family: number, w0: number, w1: number, w2: number, w3: number): number
  /** MTU of the outgoing link for an address. */
  linkMtu(family: number, w0: number, w1: number, w2: number, w3: number): number
  /** Reports a smaller path MTU to IP, from an ICMP error that matches a segment in flight (RFC 1191, RFC 8201). */
  lowerPathMtu(family: number, w0: number, w1: number, w2: number, w3: number, mtu: number): void
  /** Asks IP to reroute an address after repeated segment loss (RFC 1122 §3.3.1.4, RFC 9293 §3.8.3 (b)). */
  negativeAdvice(w0: number, w1: number, w2: number, w3: number): void
}

/** RFC 9293 §3.7.1: the size that every IPv4 host accepts, used until the path MTU is known. */
const PATH_MTU_UNKNOWN = 576

/** Placeholder used while no IP is linked below. */
export const NO_PATHS: Paths = {
  isLocal: () => false,
  sourceFor: () => null,
  hasRoute: () => false,
  pathMtu: () => PATH_MTU_UNKNOWN,
  linkMtu: () => PATH_MTU_UNKNOWN,
  lowerPathMtu() {},
  negativeAdvice() {},
}
