/** Checks that the data of a load has arrived. A benchmark that loses data fails, because its rate would mean nothing. */
import { setTimeout as delay } from 'node:timers/promises'
import { StackError } from '../../../stack/base/errors.ts'
import { TIMEOUT_MS } from './harness.ts'

export const wrongLength = (arrived: number, sent: number): StackError =>
  new StackError('ERR_PROTOCOL', `${arrived} of ${sent} bytes arrived`)

/** @throws StackError `ERR_PROTOCOL` */
export function requireSameDigest({ sent, arrived }: Readonly<Record<'sent' | 'arrived', string>>): void {
  if (sent !== arrived)
    throw new StackError('ERR_PROTOCOL', `other bytes arrived (${arrived}) than were sent (${sent})`)
}

/**
 * Waits until a sender has no data left.
 * @param pendingBytes - returns the bytes that were written, and have not arrived
 * @throws StackError `ERR_TIMED_OUT`
 */
export async function drain(pendingBytes: () => number, limitMs = TIMEOUT_MS): Promise<void> {
  for (const end = performance.now() + limitMs; pendingBytes() > 0; await delay(1))
    if (performance.now() > end)
      throw new StackError('ERR_TIMED_OUT', `${pendingBytes()} bytes were sent, but did not arrive`)
}
