/**
 * Counts the data that a stack still has to deliver before it closes, on connections that programs closed gracefully.
 */
import { CLOSING, FIN_WAIT_1, LAST_ACK } from '../../../transport/states.ts'
import type { Tcp } from '../tcp.ts'

/** @returns unacknowledged bytes, plus one per unacknowledged FIN; 0 if the peers have everything */
export function unfinished(tcp: Tcp): number {
  let left = 0
  tcp.connections.each(({ state, flight }) => {
    if (state === FIN_WAIT_1 || state === CLOSING || state === LAST_ACK)
      left += 1 + (flight?.queue.bytes ?? 0)
  })
  return left
}

/** @returns bytes that programs have written and peers have not acknowledged, over all connections */
export function unacknowledged(tcp: Tcp): number {
  let left = 0
  tcp.connections.each(({ flight }) => {
    left += flight?.queue.bytes ?? 0
  })
  return left
}
