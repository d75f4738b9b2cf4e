/**
 * Counts the payload: the bytes that programs pass through their sockets. Every report of copies per byte divides by it.
 * It is counted at the stream head, so no header, retransmission or forwarded packet is part of it.
 */
import { declareCounters, plainCounters, TALLY } from '../base/counter-classes.ts'
import { sharedHook } from '../base/shared-table.ts'
import type { BorrowedMblk } from './mblk/mblk.ts'
import { msgdsize } from './mblk/message.ts'
import type { Stream } from './stream.ts'

/** @internal */
export interface PayloadCounts {
  'bytes-sent': number
  'bytes-received': number
}

const COUNTERS = declareCounters({ 'bytes-sent': TALLY, 'bytes-received': TALLY })

/** @internal */
export const makePayloadCounts = (): PayloadCounts => plainCounters(COUNTERS)

/** The copy profiler's view of the sockets in a process. @internal */
export interface PayloadWatcher {
  /** @returns the counts for a new socket, which must also add to `totals` */
  socket(stream: Stream, options: unknown, totals: PayloadCounts): PayloadCounts
  /** A stack has a user's module, which may open sockets of the kernel. */
  modules(stack: object, isRunning: () => boolean): void
  /** A socket of the kernel carries packets or messages of a stack, and so no payload. @param socket - or its descriptor */
  carrier(socket: object | number): void
}

/** Undefined unless the process runs under the copy profiler. @internal */
export const payloadWatcher = sharedHook<PayloadWatcher>('payloadWatcher')

/** @returns null if a module or driver opens the socket for itself @internal */
export function payloadOfNew(stream: Stream, options: unknown): PayloadCounts | null {
  const { arena, payload } = stream.runtime
  if (arena.running !== null) return null
  return payloadWatcher?.socket(stream, options, payload) ?? payload
}

/** A module may also open its socket outside its hooks, as after an `await`. Its first use then shows whose it is. */
function payloadOf(stream: Stream): PayloadCounts | null {
  if (stream.payload !== null && stream.runtime.arena.running !== null) stream.payload = null
  return stream.payload
}

export function countSent(stream: Stream, mp: BorrowedMblk): void {
  const counts = payloadOf(stream)
  if (counts !== null) counts['bytes-sent'] += msgdsize(mp)
}

/** @param bytes - negative for data that is put back */
export function countReceived(stream: Stream, bytes: number): void {
  const counts = payloadOf(stream)
  if (counts !== null) counts['bytes-received'] += bytes
}
