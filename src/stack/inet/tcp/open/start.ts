/** Initializes the sending side of a newly established connection, and computes its segment sizes. */

import { IPV4_HEADER_SIZE, IPV6_HEADER_SIZE, PACKET_BYTES_MAX, TCP_HEADER_SIZE } from '../../../base/wire.ts'
import { attachControl } from '../congestion/controller.ts'
import { sampleMinRtt, sampleRtt } from '../recover/rtt.ts'
import { clearSoftError } from '../recover/soft-errors.ts'
import { clearTimer, setTimer } from '../tables/deadlines.ts'
import { F_SYN_RETRANSMITTED, F_TIMESTAMPS, T_KEEP, T_RETRANSMIT, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'

const TIMESTAMPS_BYTES = 12
/** RFC 6928: cap in bytes on the initial window of ten segments. At least two segments are always allowed. */
const INITIAL_WINDOW_BYTES = 14_600
/** Payload of a packet of 68 bytes, the smallest MTU (RFC 791), with timestamps. */
const SEND_MSS_MIN = 16

export const ipHeaderBytes = (family: number): number => (family === 4 ? IPV4_HEADER_SIZE : IPV6_HEADER_SIZE)

/**
 * Initializes the effective MSS, initial window, send buffer, first RTT sample and keep-alive. Stops the SYN timer and
 * schedules queued data. Call it once on entering ESTABLISHED, with the options, `peerMss`, `sndWnd`, `sndUna` and
 * `sndNxt` set.
 * @param rttUs - RTT of the handshake; 0 if unknown, after a retransmission (Karn) or with a cookie
 */
export function beginSending(tcp: Tcp, tcb: Tcb, rttUs: number): void {
  const synRetransmits = tcb.backoff
  clearTimer(tcb, T_RETRANSMIT)
  tcb.backoff = 0
  tcb.troubleAt = tcp.clockMs
  clearSoftError(tcb)
  updateSendMss(tcp, tcb)
  if (rttUs > 0) {
    sampleRtt(tcp, tcb, rttUs)
    sampleMinRtt(tcp, tcb, rttUs)
  }
  // RFC 6298 §5.7: after a SYN retransmission, use an RTO of 3 s until there is a sample.
  else if ((tcb.flags & F_SYN_RETRANSMITTED) !== 0) tcb.rtoMs = Math.max(tcb.rtoMs, 3_000)
  else tcb.rtoMs = tcp.settings.rtoInitialMs
  // RFC 5681 §3.1: after SYN loss the initial window is one segment. Like Linux, tolerate a single loss.
  tcb.cwnd = synRetransmits > 1 ? tcb.sndMss : initialWindow(tcp, tcb)
  if (tcb.sndBuf === 0) tcb.sndBuf = tcb.settings.sendBytes || tcp.settings.sendBytes
  tcb.lastOutAt = tcp.clockMs
  armKeepAlive(tcp, tcb)
  const { flight } = tcb
  if (flight === null) return
  // Linux counts these too.
  flight.retransmits += synRetransmits
  attachControl(tcp, tcb, flight, false)
  tcp.schedule(tcb)
}

/** The initial congestion window in bytes (RFC 6928, RFC 5681 §3.1). */
export function initialWindow(tcp: Tcp, tcb: Tcb): number {
  const mss = tcb.sndMss
  const segments = tcp.settings.initialWindowSegments
  return Math.min(segments * mss, Math.max(2 * mss, Math.floor((INITIAL_WINDOW_BYTES * segments) / 10)))
}

/** Arms the keep-alive timer, only if enabled (RFC 9293 §3.8.4, MUST-24). Also called when the settings change. */
export function armKeepAlive(tcp: Tcp, tcb: Tcb): void {
  const { settings } = tcb
  if (!settings.keepAlive) return
  setTimer(tcp, tcb, T_KEEP, (tcp.nowMs + (settings.keepIdleMs || tcp.settings.keepIdleMs)) | 0)
}

/** Sets `sndMss` to the largest payload for this path and peer, less the timestamp option (RFC 9293 §3.7.1). */
export function updateSendMss(tcp: Tcp, tcb: Tcb): void {
  const path = pathMtuOf(tcp, tcb)
  if (tcb.pathMtu === 0 || tcb.pathMtu > path) tcb.pathMtu = path
  tcb.sndMss = mssFor(tcb, tcb.pathMtu)
}

/** Payload bytes that a packet of this size carries to this peer (MUST-16). */
export function mssFor(tcb: Tcb, packetBytes: number): number {
  let mss = Math.min(tcb.peerMss, packetBytes - ipHeaderBytes(tcb.family) - TCP_HEADER_SIZE)
  const { maxSegment } = tcb.settings
  if (maxSegment > 0) mss = Math.min(mss, maxSegment)
  if ((tcb.flags & F_TIMESTAMPS) !== 0) mss -= TIMESTAMPS_BYTES
  return Math.max(mss, SEND_MSS_MIN)
}

/** Size in bytes of an IP packet that carries a full segment. */
export function packetBytes(tcb: Tcb): number {
  const options = (tcb.flags & F_TIMESTAMPS) !== 0 ? TIMESTAMPS_BYTES : 0
  return tcb.sndMss + options + TCP_HEADER_SIZE + ipHeaderBytes(tcb.family)
}

/** IP's current path MTU to the peer. */
export function pathMtuOf(tcp: Tcp, tcb: Tcb): number {
  return tcp.host.paths.pathMtu(tcb.family, tcb.remote0, tcb.remote1, tcb.remote2, tcb.remote3)
}

/**
 * MSS to announce in a SYN: the MTU of the link to the peer, less the IP and TCP headers (MUST-14, 67; RFC 6691). The
 * path MTU that routers report applies to sending, not to receiving.
 * @param maxSegment - from the program's settings
 * @param at - index of the four words of the peer's address
 */
export function announcedMss(
  tcp: Tcp,
  family: number,
  maxSegment: number,
  words: Int32Array,
  at: number,
): number {
  const mtu = tcp.host.paths.linkMtu(family, words[at]!, words[at + 1]!, words[at + 2]!, words[at + 3]!)
  const mss = Math.min(mtu, PACKET_BYTES_MAX) - ipHeaderBytes(family) - TCP_HEADER_SIZE
  return maxSegment > 0 ? Math.min(mss, maxSegment) : mss
}
