/**
 * Cuts a GSO packet only where the fates of its segments differ. Each segment draws the same numbers, in the same
 * order, as a single packet would. A run is a row of segments that are all lost, or all due at the same time.
 */
import type { Instant } from '../../base/time.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import { linkBytesOf } from '../../streams/mblk/datagrams.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import { pieceOf, pullupHeaders } from '../../streams/mblk/segmentation.ts'
import { LOST, UNHARMED } from './fate.ts'

/** In place of a delay that is drawn later, or never. */
export const NOT_DRAWN = -1

/** The direction of a link. Delays are in µs. */
export interface FateOwner {
  drawFate(): number
  /** The delay of an unharmed packet, or {@link NOT_DRAWN}. */
  drawDelay(): number
  /** Whether a packet with the second delay is due together with one just before it that has the first. */
  isDueWith(firstUs: number, secondUs: number, now: Instant): boolean
  /** @param mp - consumed */
  meet(mp: Mblk, fate: number, delayUs: number, now: Instant): void
  onNoBuffers(packets: number): void
}

/** @param mp - consumed; a GSO packet of `packets` segments */
export function meetInRuns(owner: FateOwner, mp: Mblk, packets: number, now: Instant): void {
  let whole: Mblk | null = pullupHeaders(mp, messageBytes(mp))
  if (whole === null) return owner.onNoBuffers(packets)
  let first = 0
  let runFate = UNHARMED
  let runUs = NOT_DRAWN
  try {
    for (let i = 0; i < packets; i++) {
      const fate = owner.drawFate()
      const delayUs = fate === UNHARMED ? owner.drawDelay() : NOT_DRAWN
      if (i > first) {
        if (fate === runFate && (delayUs === runUs || owner.isDueWith(runUs, delayUs, now))) continue
        meetRun(owner, whole, first, i - first, runFate, runUs, now)
      }
      first = i
      runFate = fate
      runUs = delayUs
      // A duplicate or a flipped bit draws further numbers, before the next segment does.
      if (fate !== UNHARMED && fate !== LOST) meetRun(owner, whole, first++, 1, fate, delayUs, now)
    }
    if (first === 0) {
      const uncut = whole
      whole = null
      owner.meet(uncut, runFate, runUs, now)
    } else if (first < packets) meetRun(owner, whole, first, packets - first, runFate, runUs, now)
  } finally {
    // The next module may be a user's code, and throw.
    if (whole !== null) freemsg(whole)
  }
}

/** @param whole - borrowed */
function meetRun(
  owner: FateOwner,
  whole: Mblk,
  first: number,
  count: number,
  fate: number,
  delayUs: number,
  now: Instant,
): void {
  const segment = pieceOf(whole, linkBytesOf(whole), messageBytes(whole), first, count)
  if (segment === null) owner.onNoBuffers(count)
  else owner.meet(segment, fate, delayUs, now)
}
