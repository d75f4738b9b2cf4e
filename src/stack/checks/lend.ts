/** Marks the messages that a user's protocol or queue may only read. The calls in `calls/` refuse all else. */
import type { Mblk } from '../streams/mblk/mblk.ts'

/** Lends a message until it is freed, or until {@link endLoan}. @returns `mp` */
export function lend(mp: Mblk): Mblk {
  for (let bp: Mblk | null = mp; bp !== null; bp = bp.cont) bp.keeper = 'lent'
  return mp
}

/** Lets a lent message travel on. The borrower still cannot use a reference that it has kept. */
export function endLoan(mp: Mblk): void {
  for (let bp: Mblk | null = mp; bp !== null; bp = bp.cont) bp.keeper = 'passed'
}
