/**
 * The options that a handshake negotiates, as one int32: an option set. The set travels whole from the parser, through
 * a half-open record or a SYN cookie, into `Tcb.options`. `options.ts` has the format on the wire.
 *
 * | bits     | contents                                                        |
 * | -------- | --------------------------------------------------------------- |
 * | 0 to 3   | the options that the data path tests in `Tcb.flags`             |
 * | 4 to 19  | window scale shifts, as in `Tcb.scales`: the peer's, then ours  |
 * | 20 to 30 | further options, one bit each                                   |
 */

import { ACK, CWR, ECE } from '../../base/wire.ts'
import type { TcpSettings } from '../../transport/settings.ts'
import type { Segment } from './segment.ts'
import { F_ECN, F_SACK, F_TIMESTAMPS, F_WINDOW_SCALE } from './tcb.ts'

export const O_TIMESTAMPS = F_TIMESTAMPS
export const O_SACK = F_SACK
export const O_WINDOW_SCALE = F_WINDOW_SCALE
/** ECN is negotiated like an option, but in the header's flags. */
export const O_ECN = F_ECN

const PEER_SHIFT_AT = 4
const OWN_SHIFT_AT = 12
const SHIFTS = 0xffff << PEER_SHIFT_AT

/** The option set with nothing but window scaling. */
export const scaling = (peerShift: number, ownShift: number): number =>
  O_WINDOW_SCALE | (peerShift << PEER_SHIFT_AT) | (ownShift << OWN_SHIFT_AT)

export const peerShiftOf = (options: number): number => (options >> PEER_SHIFT_AT) & 0xff
export const ownShiftOf = (options: number): number => (options >> OWN_SHIFT_AT) & 0xff

/**
 * The options that we offer in a SYN, or accept in a SYN-ACK.
 * @param shift - our window scale shift
 * @param isActive - we send the first SYN
 * @param wantsEcn - the connection's congestion control needs ECN
 */
export function ownOptions(
  settings: TcpSettings,
  shift: number,
  isActive: boolean,
  wantsEcn = false,
): number {
  let options = 0
  if (settings.timestamps !== 0) options |= O_TIMESTAMPS
  if (settings.sack !== 0) options |= O_SACK
  if (settings.windowScaling !== 0) options |= scaling(0, shift)
  if (isActive && !wantsEcn ? settings.ecn === 2 : settings.ecn !== 0) options |= O_ECN
  return options
}

/** The options that both we and the peer's SYN or SYN-ACK have (RFC 7323 §2.2, §3.2; RFC 2018 §2). */
export function agreedOptions(own: number, seg: Segment): number {
  let peer = seg.synOptions
  if (seg.hasTimestamps) peer |= O_TIMESTAMPS
  if ((seg.control & (ECE | CWR)) === ecnFlags(O_ECN, (seg.control & ACK) !== 0)) peer |= O_ECN
  const both = own & peer & ~SHIFTS
  return (both & O_WINDOW_SCALE) === 0 ? both : both | ((own | peer) & SHIFTS)
}

/** RFC 3168 §6.1.1: a SYN requests ECN with ECE and CWR, and a SYN-ACK accepts with ECE alone. */
export function ecnFlags(options: number, isSynAck: boolean): number {
  if ((options & O_ECN) === 0) return 0
  return isSynAck ? ECE : ECE | CWR
}
