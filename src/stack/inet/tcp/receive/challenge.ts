/** Challenge ACKs (RFC 5961). The real peer responds to one, while a blind attacker learns nothing. */

import type { Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import { ackNow } from './ack-policy.ts'

const COUNT_BITS = 8
const COUNT_MASK = (1 << COUNT_BITS) - 1
const SECOND_MS = 1_000

/**
 * Charges one reply to a connection's quota for this second. The quota is per connection and varies, because a count
 * visible to others would be a side channel (CVE-2016-5696).
 * @param word - `Tcb.challenge` or an equivalent
 * @returns the new word, or 0 if the quota is used up and the old word must be kept
 */
export function countChallenge(tcp: Tcp, word: number): number {
  const limit = Math.min(COUNT_MASK, tcp.settings.challengeAcksPerSecond)
  // Add 1, so that `second` is never 0, the value of a connection that was never challenged.
  const second = (Math.floor((tcp.nowMs >>> 0) / SECOND_MS) & 0x3fffff) + 1
  if (word >>> COUNT_BITS !== second)
    word = (second << COUNT_BITS) | (limit > 1 ? tcp.random.below((limit >> 1) + 1) : 0)
  if ((word & COUNT_MASK) >= limit) {
    tcp.counters['challenge-acks-limited']++
    return 0
  }
  tcp.counters['challenge-acks-out']++
  return word + 1
}

/** Sends an ACK at the next flush, unless the connection's quota for this second is used up (RFC 5961 §7). */
export function challengeAck(tcp: Tcp, tcb: Tcb): void {
  const word = countChallenge(tcp, tcb.challenge)
  if (word === 0) return
  tcb.challenge = word
  ackNow(tcp, tcb)
}
