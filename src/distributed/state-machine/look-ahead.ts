/** Finds in the committed entries what a member that is behind may skip. */
import { kindOf, readEntry } from './entries.ts'

/** Each is the index of an entry; 0 if there is none. */
export interface EntriesAhead {
  /**
   * The last checkpoint whose state a majority has agreed on, with no dispute before it. Its digest also shows each
   * lasting difference that an earlier one would.
   */
  readonly agreedCheckpoint: number
  /** The outcome of an earlier trial is never requested. */
  readonly lastTrial: number
}

/** @param entryAt - gives a committed entry; null if it is not the machine's */
export function lookAhead(
  entryAt: (index: number) => Uint8Array | null,
  first: number,
  last: number,
): EntriesAhead {
  let [agreedCheckpoint, digested, lastTrial, isDisputed] = [0, 0, 0, false]
  for (let index = first; index <= last; index++) {
    const bytes = entryAt(index)
    const kind = bytes && kindOf(bytes)
    const entry = kind === 'checkpoint' || kind === 'verdict' ? readEntry(bytes!) : null
    if (kind === 'trial') lastTrial = index
    else if (entry?.kind === 'checkpoint') digested = entry.hasState ? index : 0
    else if (entry?.kind === 'verdict') {
      isDisputed ||= entry.reports.length > 1
      if (!isDisputed && entry.checkpoint === digested) agreedCheckpoint = digested
    }
  }
  return { agreedCheckpoint, lastTrial }
}
