import { StackError } from '../base/errors.ts'
import { describePathError } from './path-errors.ts'

/** Why a connection ended. */
export type CloseReason =
  /** Both directions closed gracefully. */
  | 'done'
  /** There is no listener at that address, or the peer reset the connection during the handshake. */
  | 'refused'
  /** The peer reset it. */
  | 'reset'
  /** Retransmissions, keep-alive or the user timeout gave up (an ICMP error may say more). */
  | 'timed-out'
  /** An ICMP hard error while opening. */
  | 'unreachable'
  /** This side aborted. */
  | 'aborted'
  /** No memory within the budget. */
  | 'no-memory'

/**
 * The error that a program sees for a close reason.
 * @param softError - the last ICMP error that concerned the connection, 0 if none did
 * @returns null for a graceful close
 */
export function closeError(reason: CloseReason, softError: number): StackError | null {
  switch (reason) {
    case 'done':
      return null
    case 'refused':
      return new StackError('ERR_CONN_REFUSED', 'the peer refused the connection')
    case 'reset':
      return new StackError('ERR_CONN_RESET', 'the peer reset the connection')
    case 'aborted':
      return new StackError('ERR_CONN_ABORTED', 'this side aborted the connection')
    case 'no-memory':
      return new StackError('ERR_NO_BUFFERS', 'the connection was given up for lack of memory')
    case 'timed-out':
    case 'unreachable': {
      // RFC 9293 §3.9.2.2: the last ICMP error is more informative than a plain timeout.
      if (softError === 0) return new StackError('ERR_TIMED_OUT', 'the peer does not answer')
      const { error, text } = describePathError(softError)
      return new StackError(error, text)
    }
  }
}
