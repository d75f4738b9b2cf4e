/**
 * Memory that a program has lent with `writeOwned`. It waits in the socket's write queue like any chunk, so that order,
 * `cork`, `end` and errors work as for `write`. Only the outbox treats it differently.
 */

import type { Writable } from 'node:stream'
import { callGuarded } from '../../base/rethrow.ts'
import { closedError, hasErrorListener } from './errors.ts'

export interface Loan {
  /** True once the connection has accepted the memory. */
  isSent: boolean
  /** Returns the memory to the program. Only the first call has an effect. */
  release(): void
}

const loans = new WeakMap<object, Loan>()

const ignore = (): void => {}

export const loanOf = (chunk: Uint8Array): Loan | undefined => loans.get(chunk)

/** See `Socket.writeOwned`. */
export function writeLoan(
  socket: Writable,
  bytes: Uint8Array,
  onReleased: (bytes: Uint8Array) => void,
): Promise<void> {
  // A view of its own, because the program may also pass `bytes` to `write`, or lend it twice.
  const chunk = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  let isReleased = false
  const release = (): void => {
    if (isReleased) return
    isReleased = true
    callGuarded(() => onReleased(bytes))
  }
  const loan: Loan = { isSent: false, release }
  if (chunk.length > 0) loans.set(chunk, loan)
  const sent = new Promise<void>((resolve, reject) => {
    socket.write(chunk, error => {
      // A write also ends without an error if the `onReleased` of an earlier loan closes the socket.
      if (error || (!loan.isSent && chunk.length > 0)) reject(error ?? socket.errored ?? closedError())
      else resolve()
      if (!loan.isSent) release()
    })
  })
  // As with `write`, a program may leave failures to its `error` listener.
  if (hasErrorListener(socket)) sent.catch(ignore)
  return sent
}
