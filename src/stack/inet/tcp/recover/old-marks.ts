/**
 * Keeps a sender's marks comparable. They have 32 bits, so a sequence number that stays behind for 2 GiB, or a time in
 * microseconds that stays for 36 minutes, would seem to lie ahead.
 */
import { CA_CWR, type Flight } from '../send/flight.ts'
import { F_YOUNG, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import { endUndo } from './undo.ts'

/** {@link retireSequences} runs whenever `sndUna` changes above this bit, which is every 256 MiB. */
export const RETIRE_SHIFT = 28
/** Age in µs at which a send time stops ageing. It gives no RTT sample, and stays valid over the longest RTO. */
const SENT_AGE_MAX_US = 700_000_000
/** Age in ms at which a timestamp stops ageing: above every timeout. */
const AGE_MAX_MS = 2 ** 30

/** Drops or advances the marks that `sndUna` has passed. */
export function retireSequences(tcb: Tcb, flight: Flight): void {
  const { sndUna } = tcb
  if (((sndUna - tcb.firstAck) | 0) > tcb.sndWndMax) tcb.flags &= ~F_YOUNG
  if (((sndUna - flight.dsackRoundEnd) | 0) >= 0) flight.dsackRound = false
  if (((sndUna - flight.roundEnd) | 0) > 0) flight.roundEnd = (sndUna - 1) | 0
  // No D-SACK is accepted from further back than one window.
  flight.resent.pruneOutside((sndUna - tcb.sndWndMax) | 0, tcb.sndNxt)
  if (flight.caState < CA_CWR && ((sndUna - flight.recoveryPoint) | 0) > tcb.sndWndMax) endUndo(flight)
}

const capped = (then: number, now: number, ageMax: number): number =>
  (now - then) >>> 0 > ageMax ? (now - ageMax) | 0 : then

/** Limits the age of a flight's times. Called when a timer fires, and before sending after a pause without timers. */
export function capAges({ nowUs, nowMs }: Tcp, tcb: Tcb, flight: Flight): void {
  flight.rackXmitUs = capped(flight.rackXmitUs, nowUs, SENT_AGE_MAX_US)
  // Records grow old only during repeated timeouts.
  if (tcb.backoff === 0) return
  flight.retransmitStamp = capped(flight.retransmitStamp, (nowMs + tcb.tsOffset) | 0, AGE_MAX_MS)
  const { board } = flight
  for (let i = 0; i < board.count; i++) {
    const slot = board.slot(i)
    board.setXmitUs(slot, capped(board.xmitUs(slot), nowUs, SENT_AGE_MAX_US))
  }
}
