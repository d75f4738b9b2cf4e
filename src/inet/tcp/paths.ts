/** TCP's direct calls to IP, as opposed to messages. */
import type { IpAddress } from '../../base/address.ts'
import type { SourceChoice } from '../udp/state.ts'

/** TCP's direct calls to IP, as opposed to messages. */
export interface Paths extends SourceChoice {
  /** Whether a route leads to an address, by a link that is up. */
  hasRoute(remote: IpAddress): boolean
  /** Bytes of the largest IP packet on the path to an address, as IP knows it now. */
  pathMtu(family: number, w0: number, w1: number, w2: number, w3: number): number
  /** Bytes of the largest IP packet on the link that leads to an address. */
  linkMtu(family: number, w0: number, w1: number, w2: number, w3: number): number
  /** A router's error about a segment that is in flight says that the path takes less: IP is to know (RFC 1191, RFC 8201). */
  lowerPathMtu(family: number, w0: number, w1: number, w2: number, w3: number, mtu: number): void
  /** Segments to an address are lost again and again: IP is to find the way anew (RFC 1122 §3.3.1.4, RFC 9293 §3.8.3 (b)). */
  doubtPath(w0: number, w1: number, w2: number, w3: number): void
}

/** RFC 9293 §3.7.1: the size that every IPv4 host accepts, used until the path MTU is known. */
const PATH_MTU_UNKNOWN = 576

/** While no IP is linked below. */
export const NO_PATHS: Paths = {
  isLocal: () => false,
  sourceFor: () => null,
  hasRoute: () => false,
  pathMtu: () => PATH_MTU_UNKNOWN,
  linkMtu: () => PATH_MTU_UNKNOWN,
  lowerPathMtu() {},
  doubtPath() {},
}
