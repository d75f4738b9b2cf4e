/** Processing of an acknowledgment (RFC 9293 §3.10.7.4, fifth; RFC 5681, 6675, 8985). */

import { ECE, FIN, SYN } from '../../../base/wire.ts'
import { freemsg } from '../../../streams/mblk/alloc.ts'
import type { Mblk } from '../../../streams/mblk/mblk.ts'
import { CLOSED } from '../../../transport/states.ts'
import { CWND_MAX } from '../congestion/controller.ts'
import { memoryInUse, PRESSURE_PERCENT } from '../memory.ts'
import { urgentAcknowledged } from '../receive/urgent.ts'
import type { Segment } from '../segment.ts'
import type { Flight } from '../send/flight.ts'
import { probeAcked } from '../send/path-mtu.ts'
import { afterProbe } from '../send/persist.ts'
import { sendLimit, sendRoom } from '../send/send.ts'
import { isWindowTiny, leaveZeroWindow } from '../send/zero-window.ts'
import { setTimer } from '../tables/deadlines.ts'
import {
  F_APP_LIMITED,
  F_ECN,
  F_FIN_QUEUED,
  F_SACK,
  F_TIMESTAMPS,
  F_URGENT_OUT,
  F_WANTS_ROOM,
  F_WINDOW_BOUND,
  F_YOUNG,
  T_PERSIST,
  T_RETRANSMIT,
  type Tcb,
} from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import { AckResult } from './ack-result.ts'
import { ecnEcho } from './ecn.ts'
import { timerAfterAck } from './loss-timer.ts'
import { RETIRE_SHIFT, retireSequences } from './old-marks.ts'
import { rackDelivered } from './rack.ts'
import { recoveryOnAck } from './recovery.ts'
import { sampleMinRtt, sampleRtt } from './rtt.ts'
import { processSack } from './sack.ts'
import { SACKED } from './scoreboard.ts'
import { clearSoftError } from './soft-errors.ts'
import { processProbeAck } from './tail-loss.ts'

const result = new AckResult()
/** Time in ms to wait, after a peer reneged on a SACK, before everything is retransmitted. */
const RENEGE_WAIT_MS = 10

/**
 * Processes a segment's ACK field, window, SACK blocks and echoed timestamp in a synchronized state. In SYN-RECEIVED it
 * moves `sndUna` past the SYN. The caller checks `sndUna === sndNxt` to see whether its FIN is acknowledged.
 * @returns false if the ACK is not acceptable (RFC 5961 §5); the caller then drops the segment and sends an ACK
 */
export function ackIn(tcp: Tcp, tcb: Tcb, seg: Segment): boolean {
  const advanced = (seg.ack - tcb.sndUna) | 0
  if (((seg.ack - tcb.sndNxt) | 0) > 0) {
    // Ignore an optimistic ACK for data that was never sent.
    tcp.counters['ack-beyond-sent']++
    return false
  }
  if (advanced < 0 && (-advanced > tcb.sndWndMax || isBeforeFirst(tcb, seg.ack))) {
    tcp.counters['ack-unacceptable']++
    return false
  }
  const opened = advanced < 0 ? 0 : updateWindow(tcb, seg, advanced)
  if (opened > 0 && !isWindowTiny(tcb)) leaveZeroWindow(tcp, tcb)
  const { flight } = tcb
  if (flight === null) {
    if (advanced > 0) tcb.sndUna = seg.ack
    return true
  }
  if (advanced < 0) {
    tcp.counters['ack-old']++
    // This ACK was overtaken by a later one, but its SACK blocks are still valid.
    if (seg.sackCount === 0 || flight.board.count === 0) return true
  }
  const inFlight = flight.board.count > 0
  const freed = processAck(tcp, tcb, flight, seg, Math.max(advanced, 0), opened)
  const isDrained = flight.queue.bytes === 0
  if (isDrained) leaveZeroWindow(tcp, tcb)
  if ((tcb.timers & T_PERSIST) !== 0 || flight.probing) afterProbe(tcp, tcb, flight)
  // A flush would find nothing to send or to note.
  const isAtRest =
    isDrained &&
    (tcb.flags & (F_APP_LIMITED | F_FIN_QUEUED)) === F_APP_LIMITED &&
    !flight.newDataFirst &&
    !flight.sendFirst
  if (!isAtRest && (advanced > 0 || inFlight || opened > 0)) tcp.schedule(tcb)
  if (freed !== null) {
    tcp.memoryUsed -= weightFreed
    // Free last, once the state is consistent, because a free routine may call back.
    freemsg(freed)
  }
  if (advanced > 0 || (opened > 0 && (tcb.flags & F_WINDOW_BOUND) !== 0)) notifyWritable(tcp, tcb)
  return true
}

/**
 * Updates the send window (RFC 9293 §3.10.7.4, fifth; RFC 7323 §2.3). As in Linux, a segment that advances the ACK
 * always counts as the newest, even if its data is an old retransmission. Ignoring its window would move the right edge
 * forward by the bytes acknowledged.
 * @returns 0: unchanged, 1: changed, 2: the window opened
 */
function updateWindow(tcb: Tcb, seg: Segment, advanced: number): number {
  const newer = (seg.seq - tcb.sndWl1) | 0
  const window = (seg.control & SYN) !== 0 ? seg.window : seg.window << (tcb.scales & 0xff)
  if (advanced <= 0 && (newer < 0 || (newer === 0 && ((seg.ack - tcb.sndWl2) | 0) < 0))) return 0
  tcb.sndWl1 = seg.seq
  tcb.sndWl2 = seg.ack
  const before = tcb.sndWnd
  if (window === before) return 0
  tcb.sndWnd = window
  if (window > tcb.sndWndMax) tcb.sndWndMax = window
  return window > before ? 2 : 1
}

/**
 * Whether an ACK lies before the first byte ever sent, so that it must be a guess. As in Linux, it is rejected,
 * although RFC 5961 §5 would accept it and its data.
 */
function isBeforeFirst({ flags, firstAck }: Tcb, ack: number): boolean {
  return (flags & F_YOUNG) !== 0 && ((ack - firstAck) | 0) < 0
}

let weightFreed = 0

/** @returns blocks that are no longer needed */
function processAck(
  tcp: Tcp,
  tcb: Tcb,
  flight: Flight,
  seg: Segment,
  advanced: number,
  opened: number,
): Mblk | null {
  const { board, queue } = flight
  result.begin(seg, advanced, flight.fack)
  let freed: Mblk | null = null
  if (advanced > 0) {
    processCumulativeAck(tcp, tcb, flight, seg.ack)
    const changedBits = seg.ack ^ tcb.sndUna
    tcb.sndUna = seg.ack
    if (changedBits >>> RETIRE_SHIFT !== 0) retireSequences(tcb, flight)
    tcb.troubleAt = tcp.clockMs
    flight.timeouts = 0
    clearSoftError(tcb)
    // Forget the last short segment once it is acknowledged, because sequence numbers wrap.
    if (flight.hasSmall && ((seg.ack - flight.smallEnd) | 0) >= 0) flight.hasSmall = false
    if ((tcb.flags & F_URGENT_OUT) !== 0) urgentAcknowledged(tcb, flight)
    const data = ((seg.ack - queue.endSeq) | 0) > 0 ? queue.endSeq : seg.ack
    if (((data - queue.headSeq) | 0) > 0) {
      const weight = queue.arenaBytes
      freed = queue.acknowledge(data)
      weightFreed = weight - queue.arenaBytes
    }
    if (flight.mtuProbeSize > 0) probeAcked(tcp, tcb, flight)
  } else if (board.count === 0) return null
  else if (opened === 0 && seg.length === 0 && (seg.control & (SYN | FIN)) === 0) {
    // A duplicate ACK as defined in RFC 5681 §2.
    tcp.counters['duplicate-acks-in']++
    result.duplicate = true
  }
  if (seg.sackCount > 0 && (tcb.flags & F_SACK) !== 0) processSack(tcp, tcb, flight, seg, result)
  takeSamples(tcp, tcb)
  if ((seg.control & ECE) !== 0 && (tcb.flags & F_ECN) !== 0) {
    tcp.counters['ecn-ece-in']++
    result.ece = true
    ecnEcho(tcp, tcb, flight, result.delivered)
  }
  if (flight.isProbeInFlight) processProbeAck(tcp, tcb, flight, result, seg.ack)
  const reorderUs = recoveryOnAck(tcp, tcb, flight, result)
  if (advanced > 0 || result.sacked > 0 || reorderUs > 0)
    timerAfterAck(tcp, tcb, flight, advanced > 0, reorderUs)
  if (board.count > 0 && (board.flags(board.slot(0)) & SACKED) !== 0)
    setTimer(tcp, tcb, T_RETRANSMIT, (tcp.nowMs + Math.max(RENEGE_WAIT_MS, tcb.srtt >> 11)) | 0)
  if (advanced > 0) growBuffer(tcp, tcb, flight.ownsWindow ? 3 : 2)
  return freed
}

/** Removes cumulatively acknowledged data from the scoreboard. */
function processCumulativeAck(tcp: Tcp, tcb: Tcb, flight: Flight, ack: number): void {
  const { board } = flight
  while (board.count > 0) {
    const slot = board.slot(0)
    const seq = board.seq(slot)
    if (((ack - seq) | 0) <= 0) break
    const flags = board.flags(slot)
    const end = board.end(slot)
    const isFullyAcked = ((end - ack) | 0) <= 0
    if ((flags & SACKED) === 0) {
      result.delivered += isFullyAcked ? board.bytes(slot) : (ack - seq) | 0
      board.rate?.onDelivered(slot)
      rackDelivered(tcp, tcb, flight, result, board.xmitUs(slot), isFullyAcked ? end : ack, flags)
    }
    if (isFullyAcked) board.shift()
    else {
      board.trimFirst(ack)
      break
    }
  }
}

/**
 * Takes RTT samples (RFC 6298, Karn's rule) from data sent only once, or else from the echoed timestamp (RFC 7323 §4).
 */
function takeSamples(tcp: Tcp, tcb: Tcb): void {
  // Take no sample if the ACK also covers a retransmission: the data sent once may have waited at the peer for it.
  if (result.oldestUs >= 0 && !result.retransmittedAcked) {
    sampleMinRtt(tcp, tcb, result.newestUs)
    sampleRtt(tcp, tcb, result.oldestUs)
    tcb.backoff = 0
    return
  }
  // Karn's rule again: if the first ACK was lost, the ACK for the retransmission echoes the original's timestamp.
  if (result.advanced <= 0 || result.ambiguous) return
  if (result.hasTimestamps && (tcb.flags & F_TIMESTAMPS) !== 0 && result.tsEcho !== 0) {
    const ms = (tcp.nowMs + tcb.tsOffset - result.tsEcho) | 0
    if (ms < 0) return
    sampleRtt(tcp, tcb, Math.max(1, ms) * 1_000)
    tcb.backoff = 0
  }
}

/**
 * Grows the send buffer to two congestion windows: one in flight, one queued (as Linux's tcp_sndbuf_expand). A control
 * that keeps its window in recovery needs a third, for what is SACKed.
 */
function growBuffer(tcp: Tcp, tcb: Tcb, windows: number): void {
  const { settings } = tcp
  if (settings.autoTuning === 0 || tcb.settings.sendBytes > 0) return
  const wanted = Math.min(windows * Math.min(tcb.cwnd, CWND_MAX), settings.sendBytesMax)
  if (wanted <= tcb.sndBuf) return
  if (memoryInUse(tcp) >= PRESSURE_PERCENT) tcp.shortages['growth-no-memory']++
  else tcb.sndBuf = wanted
}

/** Wakes a blocked writer once a third of the send buffer is free. */
function notifyWritable(tcp: Tcp, tcb: Tcb): void {
  if ((tcb.flags & F_WANTS_ROOM) === 0 || tcb.state === CLOSED) return
  if (3 * sendRoom(tcp, tcb) < sendLimit(tcp, tcb)) return
  tcb.flags &= ~F_WANTS_ROOM
  tcp.host.writable(tcb)
}
