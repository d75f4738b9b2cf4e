/** How much one direction of a link may hold: by the user's `limitBytes`, and by Putnext's own bounds. */

import { declareCounters, limit } from '../../base/counters.ts'
import { FRAME_BLOCK_BYTES } from '../../streams/mblk/arena.ts'
import type { ImpairSettings } from './impair-options.ts'

/** Most packets in a direction. An arena tracks 262,144 outside blocks. */
export const HELD_PACKETS_MAX = 250_000
const HELD_BYTES_MAX = 2 ** 31

/** @param packets - held before a new one. @param bytes - held with it */
export function exceedsLimitBytes(settings: ImpairSettings, packets: number, bytes: number): boolean {
  const { hasLimitBytes, limit, limitBytes } = settings
  // A small packet holds a whole block, too.
  return (
    hasLimitBytes && (bytes > limitBytes || (packets >= limit && packets * FRAME_BLOCK_BYTES >= limitBytes))
  )
}

/** The default of `limitBytes` bounds only the delayed packets, so that a queue holds what its `limit` says. */
export function exceedsBounds(
  { hasLimitBytes, limitBytes }: ImpairSettings,
  packets: number,
  delayedBytes: number,
  queuedBytes: number,
): boolean {
  if (packets >= HELD_PACKETS_MAX || delayedBytes + queuedBytes > HELD_BYTES_MAX) return true
  return !hasLimitBytes && delayedBytes > limitBytes
}

export const CAPACITY_LIMITS = declareCounters({
  full: limit(
    'memory',
    'dropped, because the link held as much as its memory allows',
    'give the link a rate or a shorter queue, or set limitBytes',
  ),
})
