/**
 * Cuts a GSO packet only where the fates of its segments differ. Each segment draws the same numbers, in the same
 * order, as a single packet would. A run is a row of segments that are all lost, or all due at the same time.
 */
import type { Instant } from '../../base/time.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import { linkBytesOf } from '../../streams/mblk/datagrams.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import { pullupHeaders, sliceGso } from '../../streams/mblk/segmentation.ts'
import { INTACT, LOST } from './outcome.ts'

/** In place of a delay that is drawn later, or never. */
export const NOT_SAMPLED = -1

/** The direction of a link. Delays are in µs. */
export interface OutcomeOwner {
  sampleOutcome(): number
  /** The delay of an unharmed packet, or {@link NOT_SAMPLED}. */
  sampleDelay(): number
  /** Whether a packet with the second delay is due together with one just before it that has the first. */
  isDueWith(firstUs: number, secondUs: number, now: Instant): boolean
  /** @param mp - consumed */
  applyOutcome(mp: Mblk, fate: number, delayUs: number, now: Instant): void
  onNoBuffers(packets: number): void
}

/** @param mp - consumed; a GSO packet of `packets` segments */
export function impairInRuns(owner: OutcomeOwner, mp: Mblk, packets: number, now: Instant): void {
  let gso: Mblk | null = pullupHeaders(mp, messageBytes(mp))
  if (gso === null) return owner.onNoBuffers(packets)
  let first = 0
  let runOutcome = INTACT
  let runUs = NOT_SAMPLED
  try {
    for (let i = 0; i < packets; i++) {
      const outcome = owner.sampleOutcome()
      const delayUs = outcome === INTACT ? owner.sampleDelay() : NOT_SAMPLED
      if (i > first) {
        if (outcome === runOutcome && (delayUs === runUs || owner.isDueWith(runUs, delayUs, now))) continue
        impairRun(owner, gso, first, i - first, runOutcome, runUs, now)
      }
      first = i
      runOutcome = outcome
      runUs = delayUs
      // A duplicate or a flipped bit draws further numbers, before the next segment does.
      if (outcome !== INTACT && outcome !== LOST) impairRun(owner, gso, first++, 1, outcome, delayUs, now)
    }
    if (first === 0) {
      const uncut = gso
      gso = null
      owner.applyOutcome(uncut, runOutcome, runUs, now)
    } else if (first < packets) impairRun(owner, gso, first, packets - first, runOutcome, runUs, now)
  } finally {
    // The next module may be a user's code, and throw.
    if (gso !== null) freemsg(gso)
  }
}

/** @param gso - borrowed */
function impairRun(
  owner: OutcomeOwner,
  gso: Mblk,
  first: number,
  count: number,
  outcome: number,
  delayUs: number,
  now: Instant,
): void {
  const segment = sliceGso(gso, linkBytesOf(gso), messageBytes(gso), first, count)
  if (segment === null) owner.onNoBuffers(count)
  else owner.applyOutcome(segment, outcome, delayUs, now)
}
