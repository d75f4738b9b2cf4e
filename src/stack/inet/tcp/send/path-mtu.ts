/**
 * Path MTU discovery: from ICMP (RFC 1191, 8201), or without ICMP by black hole detection and upward probing (RFC 4821,
 * RFC 8899).
 */
import { SYN_RECEIVED } from '../../../transport/states.ts'
import { mssFor, packetBytes, pathMtuOf } from '../open/start.ts'
import { SACKED } from '../recover/scoreboard.ts'
import { endUndo } from '../recover/undo.ts'
import { F_BLACK_HOLE, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import { CA_LOSS, CA_OPEN, type Flight } from './flight.ts'
import { sendNewData } from './send-new-data.ts'

/**
 * Smallest accepted path MTU, as in `ip/routing/path-mtu.ts` and RFC 8200 §5. A smaller reported MTU is an attempt to make us
 * send little but headers.
 */
const FLOOR_4 = 552
const FLOOR_6 = 1_280
/** Packet sizes tried in order after a black hole is detected. The minimum is tried last. */
const STEPS = [1_280, 1_024] as const
/** RFC 1191 §6.3, RFC 8201 §4: how long until a larger size is tried again. */
const RAISE_MS = 600_000
/** Delay in ms from a lost probe or a detected black hole to the next probe. */
const SEARCH_MS = 500
/** The search ends when it could gain fewer bytes than this. */
const SEARCH_END_BYTES = 16
/**
 * Smallest window for an MTU probe, in segments. Others must follow the probe, to tell its loss from congestion (RFC
 * 4821 §7.4).
 */
const PROBE_WINDOW_SEGMENTS = 8

const minMtu = (tcb: Tcb): number => (tcb.family === 4 ? FLOOR_4 : FLOOR_6)

/**
 * Applies a path MTU from IP or from a validated ICMP error (RFC 5927). Oversized segments are resent in smaller
 * pieces, without a congestion response (RFC 1191 §6.5).
 * @param mtu - maximum IP packet size in bytes
 */
export function pathMtuChanged(tcp: Tcp, tcb: Tcb, mtu: number): void {
  const size = Math.max(mtu, minMtu(tcb))
  if (tcb.pathMtu !== 0 && size >= tcb.pathMtu) return
  tcp.counters['path-mtu-lowered']++
  const before = tcb.sndMss
  tcb.pathMtu = size
  tcb.sndMss = mssFor(tcb, size)
  const { flight } = tcb
  if (flight === null || tcb.state <= SYN_RECEIVED || tcb.sndMss >= before) return
  flight.mtuProbeSize = 0
  markTooLong(tcb, flight)
  if (flight.board.waitingBytes === 0) return
  resendWithoutReduction(tcb, flight)
  tcp.schedule(tcb)
}

/** Marks the segments in flight that exceed the new path MTU as lost. */
function markTooLong(tcb: Tcb, flight: Flight): void {
  const { board } = flight
  for (let i = 0; i < board.count; i++) {
    const slot = board.slot(i)
    if ((board.flags(slot) & SACKED) !== 0) continue
    if (board.mss(slot) > tcb.sndMss && board.payloadBytes(slot) > tcb.sndMss) board.markLost(slot)
  }
}

/** Resends the marked data without reducing the window: the loss was not caused by congestion. */
function resendWithoutReduction(tcb: Tcb, flight: Flight): void {
  if (flight.caState === CA_LOSS) return
  flight.recoveryPoint = tcb.sndNxt
  tcb.ssthresh = Math.max(tcb.ssthresh, (tcb.cwnd >> 1) + (tcb.cwnd >> 2))
  endUndo(flight)
  flight.frto = false
  flight.caState = CA_LOSS
}

/**
 * Detects a black hole: several consecutive timeouts of full-sized segments suggest that the path drops large packets
 * (RFC 2923, RFC 4821 §7.7).
 */
export function detectBlackHole(tcp: Tcp, tcb: Tcb, flight: Flight): void {
  const { mtuProbing, r1Retries } = tcp.settings
  if (flight.mtuProbeSize > 0) probeFailed(tcp, flight)
  if (mtuProbing === 0 || flight.timeouts + 1 < r1Retries || tcb.sndWnd === 0) return
  const { board } = flight
  const floor = minMtu(tcb)
  const packet = packetBytes(tcb)
  if (board.payloadBytes(board.slot(0)) < tcb.sndMss || packet <= floor) return
  if (flight.mtuCeiling === 0 || packet < flight.mtuCeiling) flight.mtuCeiling = packet
  let size = floor
  for (const step of STEPS) {
    if (step >= packet || step < floor) continue
    size = step
    break
  }
  tcp.counters['path-mtu-black-holes']++
  tcb.flags |= F_BLACK_HOLE
  tcb.pathMtu = size
  tcb.sndMss = mssFor(tcb, size)
  flight.mtuProbeAtMs = tcp.clockMs + SEARCH_MS
}

/**
 * Continues the path MTU search. Called before sending new data, once `flight.mtuProbeAtMs` is due.
 * @returns true if the data was sent as a probe
 */
export function searchPathMtu(tcp: Tcp, tcb: Tcb, flight: Flight): boolean {
  const path = pathMtuOf(tcp, tcb)
  flight.mtuProbeAtMs = tcp.clockMs + RAISE_MS
  // `mtuCeiling` is lost when the flight record returns to the pool. Rebuild it if F_BLACK_HOLE is still set.
  if (flight.mtuCeiling === 0 && (tcb.flags & F_BLACK_HOLE) !== 0) flight.mtuCeiling = path + 1
  if (flight.mtuCeiling === 0 && tcp.settings.mtuProbing < 2) {
    // IP's entry for the ICMP-reported MTU has expired (RFC 8201 §5.3).
    if (path > tcb.pathMtu) {
      tcb.pathMtu = path
      tcb.sndMss = mssFor(tcb, path)
    }
    return false
  }
  const most = flight.mtuCeiling > 0 ? Math.min(path, flight.mtuCeiling - 1) : path
  if (most - tcb.pathMtu < SEARCH_END_BYTES) {
    // The search is over. The next search starts from the largest size again.
    flight.mtuCeiling = path > tcb.pathMtu ? path + 1 : 0
    if (flight.mtuCeiling === 0) tcb.flags &= ~F_BLACK_HOLE
    return false
  }
  flight.mtuProbeAtMs = tcp.clockMs + SEARCH_MS
  return sendProbe(tcp, tcb, flight, (tcb.pathMtu + most + 1) >> 1)
}

/** RFC 4821 §7.3: sends new data as one segment of the probed size. More data must follow it. */
function sendProbe(tcp: Tcp, tcb: Tcb, flight: Flight, size: number): boolean {
  const mss = tcb.sndMss
  const length = mssFor(tcb, size)
  const unsent = (flight.queue.endSeq - tcb.sndNxt) | 0
  const window = (tcb.sndUna + tcb.sndWnd - tcb.sndNxt) | 0
  if (length <= mss || flight.caState !== CA_OPEN || tcb.cwnd < PROBE_WINDOW_SEGMENTS * mss) return false
  if (unsent < length + PROBE_WINDOW_SEGMENTS * mss || window < length + PROBE_WINDOW_SEGMENTS * mss)
    return false
  if (flight.queue.fittingBytes(flight.queue.cursor, flight.queue.cursorOffset, length) < length) return false
  const seq = tcb.sndNxt
  // Raise the MSS for this one segment, so that it is not split.
  tcb.sndMss = length
  flight.mtuProbeSeq = seq
  flight.mtuProbeEnd = (seq + length) | 0
  flight.mtuProbeSize = size
  const sent = sendNewData(tcp, tcb, flight, length, false)
  tcb.sndMss = mss
  if (sent) tcp.counters['path-mtu-probes']++
  else flight.mtuProbeSize = 0
  return sent
}

/** Raises the path MTU to the probed size once the probe is acknowledged. */
export function probeAcked(tcp: Tcp, tcb: Tcb, flight: Flight): void {
  if (((tcb.sndUna - flight.mtuProbeEnd) | 0) < 0) return
  tcb.pathMtu = flight.mtuProbeSize
  tcb.sndMss = mssFor(tcb, tcb.pathMtu)
  flight.mtuProbeSize = 0
  flight.mtuProbeAtMs = tcp.clockMs
}

/** Cancels a probe that a retransmission overlaps, since its ACK would no longer prove the size (RFC 4821 §7.6.4). */
export function probeResent(flight: Flight, seq: number, end: number): void {
  if (((end - flight.mtuProbeSeq) | 0) > 0 && ((seq - flight.mtuProbeEnd) | 0) < 0) flight.mtuProbeSize = 0
}

function probeFailed(tcp: Tcp, flight: Flight): void {
  flight.mtuCeiling = flight.mtuProbeSize
  flight.mtuProbeSize = 0
  flight.mtuProbeAtMs = tcp.clockMs + SEARCH_MS
}

/**
 * Checks whether only the probe was lost. Then its size is the cause, and there is no congestion response (RFC 4821
 * §7.4).
 * @returns true in that case; the lost data is resent in ordinary segments
 */
export function probeLost(tcp: Tcp, tcb: Tcb, flight: Flight): boolean {
  if (flight.mtuProbeSize === 0) return false
  const { board } = flight
  const index = board.nextWaiting()
  if (index < 0) return false
  const slot = board.slot(index)
  if (board.seq(slot) !== flight.mtuProbeSeq || board.lostBytes !== board.bytes(slot)) return false
  probeFailed(tcp, flight)
  resendWithoutReduction(tcb, flight)
  return true
}
