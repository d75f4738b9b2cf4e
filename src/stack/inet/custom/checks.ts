/** Checks the messages and timers that a user's protocol passes to the stack, and frees those that it was lent. */

import { shown } from '../../base/user-code.ts'
import { type Call, misuse } from '../../checks/calls/misuse.ts'
import { checkBorrowed, release } from '../../checks/calls/ownership.ts'
import type { BorrowedMblk, Mblk } from '../../streams/mblk/mblk.ts'
import { M_DATA } from '../../streams/mblk/types.ts'

export const isMessage = (value: unknown): value is BorrowedMblk =>
  typeof value === 'object' && value !== null && 'dblk' in value

/** @returns its size in bytes */
export function checkPayload(call: Call, data: BorrowedMblk): number {
  if (!isMessage(data)) {
    const remedy = 'pass the data of input, or a result of take, keep or messageFrom that is not null'
    throw misuse(call, null, `the payload must be a message, not ${shown(data)}; ${remedy}`)
  }
  const size = checkBorrowed(call, data)
  if (data.type !== M_DATA) throw misuse(call, null, 'the payload must be a message of the type M_DATA')
  return size
}

/** @param max - the most that IP can carry in fragments */
export function checkSize(call: Call, size: number, max: number): void {
  if (size > max)
    throw misuse(
      call,
      null,
      `${size} bytes do not fit in a packet, which holds ${max}; send payloadMax at a time`,
    )
}

/** @param more - the further arguments. With a delay among them, the author expects a timer that is running */
export function checkCallback(call: Call, callback: () => void, more: readonly unknown[]): void {
  if (typeof callback !== 'function' || (more.length === 1 && typeof more[0] === 'number'))
    throw misuse(call, null, 'it takes only a function; start the timer with timer(callback).set(delayMs)')
}

/** Frees a message that was lent. A later access to its bytes then throws. */
export function freeLent(mp: Mblk): void {
  for (let bp: Mblk | null = mp; bp !== null;) {
    const next: Mblk | null = bp.cont
    release(bp)
    bp = next
  }
}
