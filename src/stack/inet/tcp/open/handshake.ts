/**
 * The passive open handshake, from a SYN to a connection in the accept queue (RFC 9293 §3.10.7.2, RFC 4987). A SYN
 * creates only a small record, or no state at all with a cookie. The control block is created once the peer has proven
 * its address.
 */

import { isMulticastV4, isMulticastV6, LIMITED_BROADCAST } from '../../../base/address/address.ts'
import { ACK, FIN, RST, SYN } from '../../../base/wire.ts'
import { type ConnectionSettings, ipMarks, TCP_SETTINGS } from '../../../transport/settings.ts'
import { REMOTE } from '../../../transport/unitdata.ts'
import { EXHAUSTED_PERCENT, memoryInUse, SEGMENT_BYTES } from '../memory.ts'
import { countChallenge } from '../receive/challenge.ts'
import { closedIn } from '../receive/input-closed.ts'
import { WINDOW_FIELD_MAX } from '../receive/receive-window.ts'
import type { Segment } from '../segment.ts'
import { emitBare, emitReset, emitSynAck } from '../send/emit-bare.ts'
import { agreedOptions, O_ECN, O_TIMESTAMPS, ownOptions, ownShiftOf } from '../syn-options.ts'
import { F_SYN_RETRANSMITTED } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import { hasRoom, join } from './accept-queue.ts'
import { cookieAckIn, sendCookie, tryCookie } from './cookie-handshake.ts'
import { defaultMss, firstReceiveBytes, makeTcbFor, scaleToOffer } from './establish.ts'
import {
  HO_CHALLENGE,
  HO_CREATED_AT,
  HO_FAMILY,
  HO_FLAGS,
  HO_IRS,
  HO_ISS,
  HO_LISTENER,
  HO_LOCAL,
  HO_MSS,
  HO_OPTIONS,
  HO_PORTS,
  HO_REMOTE,
  HO_RETRIES,
  HO_SENT_US,
  HO_TS_OFFSET,
  HO_TS_RECENT,
  HO_WINDOW,
} from './half-open.ts'
import type { Listener } from './listener.ts'
import { announcedMss } from './start.ts'

/**
 * Handles a segment for a listener (RFC 9293 §3.10.7.2).
 * @param recycled - the tuple was in TIME-WAIT, so the new sequence numbers must start after `beyond`, the old
 * `SND.NXT`
 */
export function listenIn(tcp: Tcp, listener: Listener, seg: Segment, recycled = false, beyond = 0): void {
  const { control } = seg
  if ((control & RST) !== 0) {
    tcp.counters['reset-out-of-window']++
    return
  }
  if ((control & ACK) !== 0) {
    if ((control & SYN) !== 0 || !cookieAckIn(tcp, listener, seg)) closedIn(tcp, seg, listener.settings)
    return
  }
  if ((control & (SYN | FIN)) !== SYN) {
    tcp.counters['flags-invalid']++
    return
  }
  synIn(tcp, listener, seg, recycled, beyond)
}

function synIn(tcp: Tcp, listener: Listener, seg: Segment, recycled: boolean, beyond: number): void {
  const { counters, settings } = tcp
  counters['syn-in']++
  if (!hasUnicastSource(seg)) {
    counters['not-unicast']++
    return
  }
  // Also if there is no room: the client may repeat this SYN without ECN.
  if (settings.ecn !== 0 && agreedOptions(O_ECN, seg) !== 0) tcp.ecnPeers.add(seg)
  if (!hasRoom(tcp, listener, false)) return
  const cookies = listener.holder === null ? settings.synCookies : 0
  if (cookies === 2 && !recycled) return sendCookie(tcp, listener, seg)
  const index = tcp.halfOpen.add(seg.words, seg.at, seg.ports, tcp.nowMs)
  if (index < 0) {
    counters['syn-backlog-full']++
    if (settings.synBacklog === TCP_SETTINGS.synBacklog) tcp.shortages['half-open-too-many']++
    if (cookies !== 0) sendCookie(tcp, listener, seg)
    return
  }
  fillRecord(tcp, index, listener, seg)
  if (recycled) {
    const own = tcp.halfOpen.words
    // RFC 9293 §3.6.1: the ISN must exceed every sequence number that the old connection used.
    if (((own[index + HO_ISS]! - beyond) | 0) <= 0)
      own[index + HO_ISS] = (beyond + 65_537 + tcp.random.below(65_536)) | 0
  }
  if (listener.holder === null) answerSyn(tcp, index, listener)
  else listener.holder.hold(index, seg)
}

export function answerSyn(tcp: Tcp, index: number, listener: Listener): void {
  emitSynAck(tcp, index, listener)
  tcp.halfOpen.schedule(index, (tcp.nowMs + tcp.settings.rtoInitialMs + tcp.roundUpMs) | 0, tcp.nowMs)
  tcp.host.timerMoved()
}

/** MUST-63. IP drops such packets too; this check protects a core that is driven without IP. */
function hasUnicastSource({ words, at, family }: Segment): boolean {
  if (family !== 4) return !isMulticastV6(words[at + REMOTE]!)
  const word = words[at + REMOTE + 3]!
  return !isMulticastV4(word) && word !== LIMITED_BROADCAST && word !== 0
}

function fillRecord(tcp: Tcp, index: number, listener: Listener, seg: Segment): void {
  const { keys, settings } = tcp
  const own = tcp.halfOpen.words
  const r0 = own[index + HO_REMOTE]!
  const r1 = own[index + HO_REMOTE + 1]!
  const r2 = own[index + HO_REMOTE + 2]!
  const r3 = own[index + HO_REMOTE + 3]!
  const l0 = own[index + HO_LOCAL]!
  const l1 = own[index + HO_LOCAL + 1]!
  const l2 = own[index + HO_LOCAL + 2]!
  const l3 = own[index + HO_LOCAL + 3]!
  own[index + HO_ISS] = keys.isn(tcp.isnClock, r0, r1, r2, r3, l0, l1, l2, l3, seg.ports)
  own[index + HO_TS_OFFSET] = keys.tsOffset(r0, r1, r2, r3, l0, l1, l2, l3)
  own[index + HO_FAMILY] = seg.family
  own[index + HO_IRS] = seg.seq
  own[index + HO_MSS] = seg.mss !== 0 ? seg.mss : defaultMss(seg.family)
  own[index + HO_WINDOW] = firstWindow(tcp, index, listener.settings)
  own[index + HO_LISTENER] = listener.id
  own[index + HO_SENT_US] = tcp.nowUs
  const options = agreedOptions(ownOptions(settings, scaleToOffer(settings, listener.settings), false), seg)
  own[index + HO_OPTIONS] = options
  if ((options & O_TIMESTAMPS) !== 0) own[index + HO_TS_RECENT] = seg.tsValue
}

function firstWindow(tcp: Tcp, index: number, settings: ConnectionSettings): number {
  let most = WINDOW_FIELD_MAX
  if (memoryInUse(tcp) >= EXHAUSTED_PERCENT) {
    // Memory is exhausted, so advertise only one segment: the rest of a burst would be dropped.
    const own = tcp.halfOpen.words
    const mss = announcedMss(tcp, own[index + HO_FAMILY]!, settings.maxSegment, own, index + HO_REMOTE)
    most = Math.max(mss, SEGMENT_BYTES)
  }
  return Math.min(firstReceiveBytes(tcp.settings, settings), most)
}

/** A segment for a connection in SYN-RECEIVED that came from a listener (RFC 9293 §3.10.7.4). */
export function halfOpenIn(tcp: Tcp, index: number, seg: Segment): void {
  const { counters } = tcp
  const own = tcp.halfOpen.words
  const { control } = seg
  const listener = listenerOf(tcp, index, seg)
  if (listener === null) {
    tcp.halfOpen.remove(index)
    return closedIn(tcp, seg, tcp.connectionDefaults)
  }
  if (listener.holder?.intercepts(index, seg)) return
  const irs = own[index + HO_IRS]!
  if ((control & (SYN | ACK | RST | FIN)) === SYN && seg.seq === irs)
    return repeatedSyn(tcp, index, listener, seg)
  if (seg.seq !== ((irs + 1) | 0) && tryCookie(tcp, index, listener, seg)) return
  if (!halfOpenAcceptable(tcp, index, listener, seg)) return
  if ((control & RST) !== 0) {
    if (seg.seq === ((irs + 1) | 0)) {
      // MUST-11: back to LISTEN, and the user need not be informed.
      counters['reset-accepted']++
      counters['opens-failed']++
      tcp.halfOpen.remove(index)
    } else {
      counters['reset-challenged']++
      challengeHalfOpen(tcp, index, listener, seg)
    }
    return
  }
  if ((control & SYN) !== 0) {
    // Step 4: a SYN in the window means that the peer restarted, so return to LISTEN.
    counters['opens-failed']++
    tcp.halfOpen.remove(index)
    return
  }
  if ((control & ACK) === 0) {
    counters['flags-invalid']++
    return
  }
  if (seg.ack !== ((own[index + HO_ISS]! + 1) | 0)) {
    counters['ack-unacceptable']++
    emitReset(tcp, seg, listener.settings)
    return
  }
  if (hasRoom(tcp, listener, true)) complete(tcp, index, listener, seg)
}

/** The listener that the record came from, if it still listens. */
function listenerOf(tcp: Tcp, index: number, seg: Segment): Listener | null {
  const listener = tcp.listeners.find(seg.words, seg.at, seg.ports >>> 16, seg.ports & 0xffff)
  const id = tcp.halfOpen.words[index + HO_LISTENER]!
  // The choice among listeners that share a port changes when one of them opens or closes.
  if (listener?.reusePort === true) return tcp.listeners.withId(seg.ports >>> 16, id)
  return listener?.id === id ? listener : null
}

/** Handles a retransmitted SYN: our SYN-ACK was lost or is still in flight. */
function repeatedSyn(tcp: Tcp, index: number, listener: Listener, seg: Segment): void {
  const own = tcp.halfOpen.words
  const word = countChallenge(tcp, own[index + HO_CHALLENGE]!)
  if (word === 0) return
  // Ignore the timestamp of an older, reordered SYN.
  const timestamps = (own[index + HO_OPTIONS]! & O_TIMESTAMPS) !== 0 && seg.hasTimestamps
  if (timestamps && ((seg.tsValue - own[index + HO_TS_RECENT]!) | 0) > 0)
    own[index + HO_TS_RECENT] = seg.tsValue
  own[index + HO_CHALLENGE] = word
  own[index + HO_FLAGS]! |= F_SYN_RETRANSMITTED
  emitSynAck(tcp, index, listener)
}

/** Step 1: checks the sequence number and timestamp. */
function halfOpenAcceptable(tcp: Tcp, index: number, listener: Listener, seg: Segment): boolean {
  const { counters } = tcp
  const own = tcp.halfOpen.words
  const { control } = seg
  const window = own[index + HO_WINDOW]!
  const ahead = (seg.seq - own[index + HO_IRS]! - 1) | 0
  const inWindow = ahead >= 0 && ahead <= window
  if ((control & RST) !== 0) {
    if (!inWindow) counters['reset-out-of-window']++
    return inWindow
  }
  if ((own[index + HO_OPTIONS]! & O_TIMESTAMPS) !== 0) {
    if (!seg.hasTimestamps) counters['timestamp-missing']++
    else if (((seg.tsValue - own[index + HO_TS_RECENT]!) | 0) < 0) {
      counters['paws-rejected']++
      challengeHalfOpen(tcp, index, listener, seg)
      return false
    }
  }
  if (inWindow) return true
  counters['out-of-window']++
  challengeHalfOpen(tcp, index, listener, seg)
  return false
}

/** Sends `<SEQ=SND.NXT><ACK=RCV.NXT><CTL=ACK>` for a half-open connection, limited to a few per second. */
function challengeHalfOpen(tcp: Tcp, index: number, listener: Listener, seg: Segment): void {
  const own = tcp.halfOpen.words
  const word = countChallenge(tcp, own[index + HO_CHALLENGE]!)
  if (word === 0) return
  own[index + HO_CHALLENGE] = word
  const window = own[index + HO_WINDOW]! >> ownShiftOf(own[index + HO_OPTIONS]!)
  emitBare(
    tcp,
    seg,
    ipMarks(listener.settings),
    (own[index + HO_ISS]! + 1) | 0,
    (own[index + HO_IRS]! + 1) | 0,
    ACK,
    window,
    (own[index + HO_OPTIONS]! & O_TIMESTAMPS) !== 0,
    (tcp.nowMs + own[index + HO_TS_OFFSET]!) | 0,
    own[index + HO_TS_RECENT]!,
  )
}

/** Step 5: completes the handshake. */
function complete(tcp: Tcp, index: number, listener: Listener, seg: Segment): void {
  const own = tcp.halfOpen.words
  const tcb = makeTcbFor(tcp, listener.settings, seg)
  tcb.flags = own[index + HO_FLAGS]!
  tcb.options = own[index + HO_OPTIONS]!
  tcb.peerMss = own[index + HO_MSS]!
  tcb.tsRecent = own[index + HO_TS_RECENT]!
  tcb.tsRecentAt = tcp.clockMs - ((tcp.nowMs - own[index + HO_CREATED_AT]!) | 0)
  tcb.tsOffset = own[index + HO_TS_OFFSET]!
  tcb.sndUna = own[index + HO_ISS]!
  tcb.rcvNxt = (own[index + HO_IRS]! + 1) | 0
  tcb.challenge = own[index + HO_CHALLENGE]!
  tcb.rcvAdv = (tcb.rcvNxt + own[index + HO_WINDOW]!) | 0
  const rttUs = Math.max(1, (tcp.nowUs - own[index + HO_SENT_US]!) | 0)
  listener.holder?.completed(index)
  tcp.halfOpen.remove(index)
  join(tcp, tcb, listener, seg, rttUs)
}

/** Retransmits a half-open connection's SYN-ACK, or gives up. `timers.ts` calls it from `HalfOpenTable.expire`. */
export function halfOpenTimer(tcp: Tcp, index: number): void {
  const { counters, halfOpen, settings } = tcp
  const own = halfOpen.words
  const retries = own[index + HO_RETRIES]! + 1
  const listener = tcp.listeners.withId(own[index + HO_PORTS]! >>> 16, own[index + HO_LISTENER]!)
  if (retries > settings.synAckRetries || listener === null) {
    counters['half-open-expired']++
    counters['opens-failed']++
    halfOpen.remove(index)
    return
  }
  own[index + HO_RETRIES] = retries
  own[index + HO_FLAGS]! |= F_SYN_RETRANSMITTED
  counters['retransmitted-segments']++
  // RFC 6298 §5.5: exponential backoff, up to the maximum.
  const wait = Math.min(settings.rtoMaxMs, settings.rtoInitialMs * 2 ** retries)
  halfOpen.schedule(index, (tcp.nowMs + wait + tcp.roundUpMs) | 0, tcp.nowMs)
  emitSynAck(tcp, index, listener)
}

/** Drops the half-open connections of a closed listener. */
export function dropHalfOpen(tcp: Tcp, listener: Listener): void {
  const { halfOpen } = tcp
  halfOpen.each(index => {
    if (halfOpen.words[index + HO_LISTENER] === listener.id) halfOpen.remove(index)
  })
}
