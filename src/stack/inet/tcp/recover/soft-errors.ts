/**
 * Problems on a connection that continues: repeated retransmissions (R1 of RFC 9293 §3.8.3), and ICMP errors meanwhile.
 * IP is advised to look for another route, and the program is notified (§3.9.1.8), long before R2 ends the connection.
 */
import { describePathError } from '../../../transport/path-errors.ts'
import { F_ERROR_REPORTED, F_TROUBLE_REPORTED, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'

/**
 * Called before a SYN, data or a window probe is resent.
 * @param expiries - timeouts since the last progress, or since the last answer to a probe
 */
export function checkR1(tcp: Tcp, tcb: Tcb, expiries: number): void {
  if (expiries < Math.max(1, tcp.settings.r1Retries)) return
  // RFC 9293 §3.8.3 (b), MUST-20: advise IP at R1 and at every later timeout, since routes may change.
  tcp.host.paths.negativeAdvice(tcb.remote0, tcb.remote1, tcb.remote2, tcb.remote3)
  if ((tcb.flags & F_TROUBLE_REPORTED) !== 0) return
  tcb.flags |= F_TROUBLE_REPORTED
  tcp.counters['delivery-doubted']++
  // Notify the program (§3.8.3 (e), SHLD-9).
  tcp.host.onSoftError(tcb, 0)
}

/**
 * Records an ICMP error that does not end the connection (RFC 9293 §3.9.2.2, SHLD-25). Reports only the first error in
 * each period without progress.
 * @param code - from `transport/path-errors.ts`
 */
export function onSoftError(tcp: Tcp, tcb: Tcb, code: number): void {
  tcb.softError = code
  tcp.counters['errors-soft']++
  if ((tcb.flags & F_ERROR_REPORTED) !== 0) return
  tcb.flags |= F_ERROR_REPORTED
  tcp.host.onSoftError(tcb, code)
}

/** The peer acknowledged data or answered a probe, so any later soft error is reported again. */
export function clearSoftError(tcb: Tcb): void {
  tcb.flags &= ~(F_TROUBLE_REPORTED | F_ERROR_REPORTED)
}

/** A one-line description for users. @param code - code of an ICMP error; 0: the peer does not answer */
export function softErrorText(code: number): string {
  return code === 0 ? 'what is sent is not acknowledged' : describePathError(code).text
}
