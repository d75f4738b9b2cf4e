/** Stateless passive open: the SYN-ACK carries a cookie, which returns in the ACK (RFC 4987 §3.6). */

import { ACK, FIN, RST, SYN } from '../../../base/wire.ts'
import { LOCAL, REMOTE } from '../../../transport/unitdata.ts'
import { WINDOW_FIELD_MAX } from '../receive/receive-window.ts'
import type { Segment } from '../segment.ts'
import { emitSynAckTo } from '../send/emit-bare.ts'
import { agreedOptions, O_TIMESTAMPS, ownOptions } from '../syn-options.ts'
import type { Tcp } from '../tcp.ts'
import { hasRoom, join } from './accept-queue.ts'
import { defaultMss, firstReceiveBytes, makeTcbFor, scaleToOffer } from './establish.ts'
import type { Listener } from './listener.ts'
import { checkCookie, cookieOptions, cookieTimestamp, makeCookie } from './syn-cookie.ts'

/** Time in ms after the last cookie was sent during which cookies are accepted. */
const COOKIE_LIFETIME_MS = 2 << 16

/** Answers a SYN with a cookie. Without timestamps, it can carry no option but the MSS. */
export function sendCookie(tcp: Tcp, listener: Listener, seg: Segment): void {
  const { words, at } = seg
  const { keys, settings } = tcp
  const r0 = words[at + REMOTE]!
  const r1 = words[at + REMOTE + 1]!
  const r2 = words[at + REMOTE + 2]!
  const r3 = words[at + REMOTE + 3]!
  const l0 = words[at + LOCAL]!
  const l1 = words[at + LOCAL + 1]!
  const l2 = words[at + LOCAL + 2]!
  const l3 = words[at + LOCAL + 3]!
  const mss = seg.mss !== 0 ? seg.mss : defaultMss(seg.family)
  const iss = makeCookie(keys, tcp.nowMs, r0, r1, r2, r3, l0, l1, l2, l3, seg.ports, seg.seq, mss)
  const shift = scaleToOffer(settings, listener.settings)
  const agreed = agreedOptions(ownOptions(settings, shift, false), seg)
  let options = 0
  let tsValue = 0
  if ((agreed & O_TIMESTAMPS) !== 0) {
    tsValue = cookieTimestamp((tcp.nowMs + keys.tsOffset(r0, r1, r2, r3, l0, l1, l2, l3)) | 0, agreed)
    // Confirm only the options that the ACK will bring back, so that both ends agree on the same.
    options = cookieOptions(tsValue, shift)
  }
  tcp.cookieAt = tcp.clockMs
  tcp.cookiesSent = true
  tcp.counters['syn-cookies-sent']++
  const window = Math.min(firstReceiveBytes(settings, listener.settings), WINDOW_FIELD_MAX)
  emitSynAckTo(tcp, seg, listener.settings, iss, window, options, tsValue)
}

/**
 * Handles an ACK that belongs to no connection, but may carry a SYN cookie.
 * @returns false if the caller still has to answer the segment
 */
export function cookieAckIn(tcp: Tcp, listener: Listener, seg: Segment): boolean {
  const mss = cookieMss(tcp, seg.words, seg.at, seg.ports, seg.seq, seg.ack)
  if (mss < 0 || listener.holder !== null) return false
  if (mss > 0) openByCookie(tcp, listener, seg, mss)
  else {
    tcp.counters['syn-cookies-wrong']++
    // Only the first segment after the SYN validates a cookie. Drop data that overtook it: the peer will resend it,
    // whereas a reset would kill a valid connection.
    return seg.length > 0 || (seg.control & FIN) !== 0
  }
  return true
}

/**
 * Tries the cookie of an ACK that does not match its half-open connection. This happens if the peer got a cookie, and
 * another SYN from its address arrived later. A valid cookie outweighs that SYN, which could be spoofed.
 * @returns false if the ACK has no valid cookie; nothing has changed then
 */
export function tryCookie(tcp: Tcp, index: number, listener: Listener, seg: Segment): boolean {
  if ((seg.control & (SYN | RST | ACK)) !== ACK) return false
  const mss = cookieMss(tcp, seg.words, seg.at, seg.ports, seg.seq, seg.ack)
  if (mss <= 0 || listener.holder !== null) return false
  tcp.halfOpen.remove(index)
  openByCookie(tcp, listener, seg, mss)
  return true
}

/** The MSS encoded in an ACK's cookie. 0 if the ACK has no valid cookie, -1 if no cookies are outstanding. */
export function cookieMss(
  tcp: Tcp,
  words: Int32Array,
  at: number,
  ports: number,
  seq: number,
  ack: number,
): number {
  if (!tcp.cookiesSent || tcp.settings.synCookies === 0) return -1
  if (tcp.clockMs - tcp.cookieAt > COOKIE_LIFETIME_MS) {
    tcp.cookiesSent = false
    return -1
  }
  return checkCookie(
    tcp.keys,
    tcp.nowMs,
    words[at + REMOTE]!,
    words[at + REMOTE + 1]!,
    words[at + REMOTE + 2]!,
    words[at + REMOTE + 3]!,
    words[at + LOCAL]!,
    words[at + LOCAL + 1]!,
    words[at + LOCAL + 2]!,
    words[at + LOCAL + 3]!,
    ports,
    (seq - 1) | 0,
    (ack - 1) | 0,
  )
}

function openByCookie(tcp: Tcp, listener: Listener, seg: Segment, mss: number): void {
  if (!hasRoom(tcp, listener, true)) return
  tcp.counters['syn-cookies-accepted']++
  const tcb = makeTcbFor(tcp, listener.settings, seg)
  tcb.peerMss = mss
  tcb.sndUna = (seg.ack - 1) | 0
  tcb.rcvNxt = seg.seq
  if (seg.hasTimestamps && tcp.settings.timestamps !== 0) {
    tcb.options = cookieOptions(seg.tsEcho, scaleToOffer(tcp.settings, listener.settings))
    tcb.tsOffset = tcp.keys.tsOffset(
      tcb.remote0,
      tcb.remote1,
      tcb.remote2,
      tcb.remote3,
      tcb.local0,
      tcb.local1,
      tcb.local2,
      tcb.local3,
    )
  }
  tcb.rcvAdv = (tcb.rcvNxt + Math.min(tcb.rcvBuf, WINDOW_FIELD_MAX)) | 0
  join(tcp, tcb, listener, seg, 0)
}
