/**
 * A segment for a connection in SYN-RECEIVED (of a simultaneous opening) or a synchronized state: the eight steps of
 * RFC 9293 §3.10.7.4, with RFC 7323 §5 (PAWS) and RFC 5961.
 *
 * These checks deliberately differ from the RFCs:
 *
 * - An empty segment is also accepted at the window's right edge, or if it ends no earlier than the last ACK sent, as
 *   in Linux. Transfers in both directions then stall less.
 * - A pure ACK at RCV.NXT passes PAWS if its timestamp is at most one RTO older. As in Linux, data beyond a gap passes
 *   if its timestamp is one tick older, because a retransmission may overtake it.
 * - A timestamp is recorded only if the ACK is acceptable, as in Linux. Otherwise a forged segment could block the peer
 *   for 24 days (compare RFC 7323 §4.3).
 * - An ACK below the initial sequence number is a guess, and is rejected as in Linux (compare RFC 5961 §5).
 */

import { ACK, CWR, ECN_CE, FIN, PSH, RST, SYN } from '../../../base/wire.ts'
import { findControl } from '../../../transport/congestion/controls.ts'
import {
  CLOSED,
  CLOSING,
  ESTABLISHED,
  FIN_WAIT_1,
  FIN_WAIT_2,
  LAST_ACK,
  SYN_RECEIVED,
} from '../../../transport/states.ts'
import { enterTimeWait, finish, finWait2, isAllAcked, resetNow } from '../close/close.ts'
import { establish } from '../open/establish.ts'
import { ackIn } from '../recover/acknowledge.ts'
import type { Segment } from '../segment.ts'
import { emitAck } from '../send/emit.ts'
import { emitReset } from '../send/emit-bare.ts'
import {
  F_ECE_OUT,
  F_ECN,
  F_FIN_SENT,
  F_ORPHAN,
  F_RESET_LAST,
  F_SACK,
  F_TIMESTAMPS,
  type Tcb,
} from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import { ackNow } from './ack-policy.ts'
import { challengeAck } from './challenge.ts'
import { textIn } from './input-text.ts'
import { recordDsack } from './receive-queue.ts'
import { acquireRcv } from './receive-scan.ts'
import { urgentIn } from './urgent.ts'

/** RFC 7323 §5.5: after this idle time (24 days), the peer's timestamp clock may have advanced by half its range. */
export const TS_RECENT_MAX_AGE_MS = 24 * 24 * 3_600 * 1_000

export function synchronizedIn(tcp: Tcp, tcb: Tcb, seg: Segment): void {
  const { control } = seg
  // Fast path for nearly all segments. The slow path below has the same effect.
  const expected =
    tcb.state === ESTABLISHED &&
    (control & ~PSH) === ACK &&
    seg.seq === tcb.rcvNxt &&
    ((tcb.rcvAdv - seg.seq - seg.length) | 0) >= 0 &&
    ((tcb.flags & F_TIMESTAMPS) === 0 || (seg.hasTimestamps && ((seg.tsValue - tcb.tsRecent) | 0) >= 0))
  if (!expected && !isAcceptable(tcp, tcb, seg)) return
  if (tcb.state === SYN_RECEIVED) {
    if (!completeOpening(tcp, tcb, seg)) return
  } else if (!ackIn(tcp, tcb, seg)) {
    // Step 5, RFC 5961 §5: drop the segment and send an ACK.
    challengeAck(tcp, tcb)
    return
  }
  // Update state only now that the segment is validated, so that dropped ones leave no trace.
  tcb.lastInAt = tcp.clockMs
  if (tcb.probes !== 0) tcb.probes = 0
  updateTsRecent(tcp, tcb, seg)
  // Processing the ACK may have ended the connection, if its zero window exceeded the limits of `zero-window.ts`.
  if (tcb.state === CLOSED) return
  const ends = (tcb.flags & (F_FIN_SENT | F_RESET_LAST)) !== 0
  if (ends && tcb.sndUna === tcb.sndNxt && !allAcknowledged(tcp, tcb)) return
  if ((tcb.flags & F_ECN) !== 0 && seg.length > 0) congestionMarks(tcp, tcb, seg)
  if (!expected) urgentIn(tcp, tcb, seg)
  if (seg.length > 0 || (control & FIN) !== 0) textIn(tcp, tcb, seg)
  else if (control === ACK) tcp.counters['pure-acks-in']++
}

/** Steps 1 to 4, plus the check for the ACK bit. */
function isAcceptable(tcp: Tcp, tcb: Tcb, seg: Segment): boolean {
  const { counters } = tcp
  const { control } = seg
  if ((control & RST) !== 0) {
    resetIn(tcp, tcb, seg)
    return false
  }
  if ((control & SYN) !== 0) {
    synIn(tcp, tcb, seg)
    return false
  }
  if ((tcb.flags & F_TIMESTAMPS) !== 0 && !passesTimestamps(tcp, tcb, seg)) return false
  const end = (seg.seq + seg.length + (control & FIN)) | 0
  // The window check of RFC 9293 §3.4, widened at both ends as in Linux. An ACK that was overtaken by data is not an
  // old duplicate. An ACK exactly at the right edge comes from a peer that filled the window.
  if (((end - tcb.lastAckSent) | 0) < 0 || ((seg.seq - tcb.rcvAdv) | 0) > 0) {
    counters['out-of-window']++
    if (seg.length > 0 && (tcb.flags & F_SACK) !== 0 && ((end - tcb.rcvNxt) | 0) <= 0)
      recordDsack(acquireRcv(tcp, tcb), seg.seq, (seg.seq + seg.length) | 0)
    // Rate-limit answers to segments without data or FIN: they are not urgent, and two ends that disagree would cause
    // an ACK storm.
    if (end === seg.seq) challengeAck(tcp, tcb)
    else ackNow(tcp, tcb)
    return false
  }
  if ((control & ACK) !== 0) return true
  counters['flags-invalid']++
  return false
}

/** The PAWS check (RFC 7323 §5.3 R1). A segment without the option passes, as on Linux (see ../tcp.ts). */
function passesTimestamps(tcp: Tcp, tcb: Tcb, seg: Segment): boolean {
  if (!seg.hasTimestamps) {
    tcp.counters['timestamp-missing']++
    return true
  }
  if (((seg.tsValue - tcb.tsRecent) | 0) >= 0 || isTimestampStale(tcp, tcb)) return true
  if (isOvertakenAck(tcb, seg) || isOvertakenData(tcb, seg)) return true
  tcp.counters['paws-rejected']++
  // This is an original segment that arrived after its retransmission. Report the duplicate to the sender (RFC 2883 §4,
  // as Linux does).
  const old = (tcb.rcvNxt - seg.seq) | 0
  if (seg.length > 0 && old > 0 && (tcb.flags & F_SACK) !== 0)
    recordDsack(acquireRcv(tcp, tcb), seg.seq, (seg.seq + Math.min(old, seg.length)) | 0)
  if (seg.length > 0 || (seg.control & FIN) !== 0) ackNow(tcp, tcb)
  else challengeAck(tcp, tcb)
  return false
}

/** RFC 7323 §5.5: whether the saved timestamp is too old to be used for refusing a segment. */
function isTimestampStale(tcp: Tcp, tcb: Tcb): boolean {
  return tcp.clockMs - tcb.tsRecentAt > TS_RECENT_MAX_AGE_MS
}

/**
 * Whether a segment is a pure ACK that a later ACK overtook. Such an ACK cannot be mistaken for new data, and answering
 * it would only add noise on a reordering path (as in Linux). Still older ACKs are stale
 * duplicates, which PAWS rejects.
 */
function isOvertakenAck(tcb: Tcb, seg: Segment): boolean {
  return (
    seg.length === 0 &&
    (seg.control & FIN) === 0 &&
    seg.seq === tcb.rcvNxt &&
    ((tcb.tsRecent - seg.tsValue) | 0) <= tcb.rtoMs
  )
}

/**
 * Detects an out-of-order segment whose timestamp is one tick too old, because a retransmission has overtaken it.
 * Linux accepts such a segment too. Dropping it would turn slight reordering during a recovery into further losses.
 */
function isOvertakenData(tcb: Tcb, seg: Segment): boolean {
  return ((tcb.tsRecent - seg.tsValue) | 0) === 1 && ((seg.seq - tcb.rcvNxt) | 0) > 0
}

/** RFC 7323 §4.3: saves a segment's timestamp if it starts at or before the last ACK sent. */
function updateTsRecent(tcp: Tcp, tcb: Tcb, seg: Segment): void {
  if (!seg.hasTimestamps || (tcb.flags & F_TIMESTAMPS) === 0 || ((seg.seq - tcb.lastAckSent) | 0) > 0) return
  if (((seg.tsValue - tcb.tsRecent) | 0) < 0 && !isTimestampStale(tcp, tcb)) return
  tcb.tsRecent = seg.tsValue
  tcb.tsRecentAt = tcp.clockMs
}

/** Step 2: handles a reset (RFC 5961 §3). Neither PAWS (RFC 7323 §5.2) nor a zero window (MUST-66) blocks it. */
function resetIn(tcp: Tcp, tcb: Tcb, seg: Segment): void {
  const { counters } = tcp
  if (seg.seq === tcb.rcvNxt) {
    counters['reset-accepted']++
    // In SYN-RECEIVED, report a refusal (MUST-11): only an active open has a control block in this state.
    finish(tcp, tcb, tcb.state === SYN_RECEIVED ? 'refused' : isOnlyFinUnacked(tcb) ? 'done' : 'reset')
  } else if (((seg.seq - tcb.rcvNxt) | 0) > 0 && ((seg.seq - tcb.rcvAdv) | 0) < 0) {
    counters['reset-challenged']++
    challengeAck(tcp, tcb)
  } else counters['reset-out-of-window']++
}

/** Whether both sides have sent their FIN, and nothing is unacknowledged except perhaps our FIN. */
const isOnlyFinUnacked = ({ state, sndNxt, sndUna, flags }: Tcb): boolean =>
  state >= CLOSING && (flags & F_FIN_SENT) !== 0 && ((sndNxt - sndUna) | 0) <= 1

/** Step 4: handles a SYN, regardless of its sequence number (RFC 5961 §4). */
function synIn(tcp: Tcp, tcb: Tcb, seg: Segment): void {
  // The peer's SYN-ACK completes a simultaneous open: its SYN is a duplicate, but its ACK is new (RFC 9293 §3.5, figure
  // 8).
  const crossed =
    tcb.state === SYN_RECEIVED &&
    (seg.control & ACK) !== 0 &&
    seg.ack === tcb.sndNxt &&
    seg.seq === ((tcb.rcvNxt - 1) | 0)
  if (!crossed) {
    tcp.counters['syn-challenged']++
    challengeAck(tcp, tcb)
    return
  }
  // RFC 7323 §4.3: this segment is not beyond the last ACK sent, so save its timestamp.
  updateTsRecent(tcp, tcb, seg)
  seg.seq = tcb.rcvNxt
  establish(tcp, tcb, seg, false, 0)
  ackNow(tcp, tcb)
  if ((tcb.flags & F_ORPHAN) === 0) tcp.host.connected(tcb)
}

/** Step 5 in SYN-RECEIVED. @returns whether to continue processing the segment */
function completeOpening(tcp: Tcp, tcb: Tcb, seg: Segment): boolean {
  if (seg.ack !== tcb.sndNxt) {
    tcp.counters['ack-unacceptable']++
    emitReset(tcp, seg, tcb.settings)
    return false
  }
  establish(tcp, tcb, seg, true, 0)
  if ((tcb.flags & F_ORPHAN) === 0) tcp.host.connected(tcb)
  return true
}

/** Step 5 while our FIN is in flight or a reset is pending. @returns whether the connection still exists */
function allAcknowledged(tcp: Tcp, tcb: Tcb): boolean {
  if ((tcb.flags & F_RESET_LAST) !== 0) {
    if (!isAllAcked(tcb)) return true
    resetNow(tcp, tcb)
    return false
  }
  if (tcb.state === FIN_WAIT_1) {
    tcb.state = FIN_WAIT_2
    finWait2(tcp, tcb)
  } else if (tcb.state === CLOSING) {
    enterTimeWait(tcp, tcb)
    return false
  } else if (tcb.state === LAST_ACK) {
    finish(tcp, tcb, 'done')
    return false
  }
  return true
}

/**
 * RFC 3168 §6.1.3: set ECE from the first CE-marked segment until the sender confirms with CWR. With `exactEcn`, only
 * until the next unmarked one, and no ACK covers both kinds (RFC 8257 §3.2).
 */
function congestionMarks(tcp: Tcp, tcb: Tcb, seg: Segment): void {
  const marked = seg.ecn === ECN_CE
  if (
    marked !== ((tcb.flags & F_ECE_OUT) !== 0) &&
    findControl(tcb.settings.congestion, tcp.controls)?.exactEcn
  ) {
    if (tcb.lastAckSent !== tcb.rcvNxt && tcp.host.hasRoom()) emitAck(tcp, tcb)
    tcb.flags &= ~F_ECE_OUT
  }
  if ((seg.control & CWR) !== 0) tcb.flags &= ~F_ECE_OUT
  const rcv = acquireRcv(tcp, tcb)
  if (marked) {
    tcp.counters['ecn-ce-in']++
    tcb.flags |= F_ECE_OUT
  }
  if (marked !== rcv.sawCe) ackNow(tcp, tcb)
  rcv.sawCe = marked
}
