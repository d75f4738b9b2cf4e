/**
 * Distinguishes shared blocks that are only sent from those that a program may read. A driver may change the former for
 * the time of a system call. A program could see that, through a file write on another thread for example.
 */
import { dupb } from './alloc.ts'
import type { BorrowedMblk, Mblk } from './mblk.ts'

/** Notes that the caller will only send this block. Has no effect if others share it already. */
export function markSendOnly({ dblk }: BorrowedMblk): void {
  if (dblk.ref === 1) dblk.onlySent = true
}

/** As {@link dupb}, for a view that goes down to a device and to no program. */
export function dupToSend(mp: BorrowedMblk): Mblk | null {
  const { dblk } = mp
  const { onlySent } = dblk
  const view = dupb(mp)
  dblk.onlySent = onlySent
  return view
}

/** Notes that a message that was sent is going up again, where a program may read it. */
export function clearSendOnly(mp: BorrowedMblk): void {
  for (let bp: BorrowedMblk | null = mp; bp !== null; bp = bp.cont) bp.dblk.onlySent = false
}

/** True if a program may be reading bytes of this message. */
export function hasOtherReaders(mp: BorrowedMblk): boolean {
  for (let bp: BorrowedMblk | null = mp; bp !== null; bp = bp.cont) {
    const { sizeClass, ref, onlySent } = bp.dblk
    if (sizeClass === null || (ref > 1 && !onlySent)) return true
  }
  return false
}
