/** Data that a stack about to close still owes to peers, on connections that its programs have ended in order. */
import { CLOSING, FIN_WAIT_1, LAST_ACK } from '../../../transport/states.ts'
import type { Tcp } from '../tcp.ts'

/** @returns bytes that were not acknowledged, and one for each end that was not; 0 if peers have all of it */
export function unfinished(tcp: Tcp): number {
  let left = 0
  tcp.connections.each(({ state, flight }) => {
    if (state === FIN_WAIT_1 || state === CLOSING || state === LAST_ACK)
      left += 1 + (flight?.queue.bytes ?? 0)
  })
  return left
}

/** @returns bytes that programs have written and peers have not acknowledged, on whatever connections */
export function unacknowledged(tcp: Tcp): number {
  let left = 0
  tcp.connections.each(({ flight }) => {
    left += flight?.queue.bytes ?? 0
  })
  return left
}
