/** Counts the payload at the stream head, so that no header, retransmission or forwarded packet is part of it. */
import { declareCounters, plainCounters, TALLY } from '../base/counters.ts'
import { type PayloadCounts, payloadWatcher } from '../base/payload.ts'
import type { BorrowedMblk } from './mblk/mblk.ts'
import { msgdsize } from './mblk/message.ts'
import type { AnyQueue } from './module.ts'

type CountedStream = AnyQueue['stream']

const COUNTERS = declareCounters({ 'bytes-sent': TALLY, 'bytes-received': TALLY })

export const makePayloadCounts = (): PayloadCounts => plainCounters(COUNTERS)

/** @returns null if a module or driver opens the socket for itself */
export function payloadOfNew(stream: CountedStream, options: unknown): PayloadCounts | null {
  const { arena, payload, registry } = stream.runtime
  if (arena.running !== null) return null
  return (
    payloadWatcher?.socket({ isHosted: !registry.has('ip'), options, state: stream.driverState }, payload) ??
    payload
  )
}

/** A module may also open its socket outside its hooks, as after an `await`. Its first use then shows whose it is. */
function payloadOf(stream: CountedStream): PayloadCounts | null {
  if (stream.payload !== null && stream.runtime.arena.running !== null) stream.payload = null
  return stream.payload
}

export function countSent(stream: CountedStream, mp: BorrowedMblk): void {
  const counts = payloadOf(stream)
  if (counts !== null) counts['bytes-sent'] += msgdsize(mp)
}

/** @param bytes - negative for data that is put back */
export function countReceived(stream: CountedStream, bytes: number): void {
  const counts = payloadOf(stream)
  if (counts !== null) counts['bytes-received'] += bytes
}
