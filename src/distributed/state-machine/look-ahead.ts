/** Finds how far a member that is behind may go without digests: a later one also shows each lasting difference. */
import { kindOf, readEntry } from './entries.ts'

/**
 * @param entryAt - gives a committed entry; null if it is not the machine's
 * @returns the last checkpoint from `first` to `last` whose state a majority has agreed on, with no dispute before it;
 * 0 if there is none
 */
export function lastAgreedCheckpoint(
  entryAt: (index: number) => Uint8Array | null,
  first: number,
  last: number,
): number {
  let [agreed, digested] = [0, 0]
  for (let index = first; index <= last; index++) {
    const bytes = entryAt(index)
    const kind = bytes && kindOf(bytes)
    const entry = kind === 'checkpoint' || kind === 'verdict' ? readEntry(bytes!) : null
    if (entry?.kind === 'checkpoint') digested = entry.hasState ? index : 0
    else if (entry?.kind === 'verdict') {
      if (entry.reports.length > 1) break
      if (entry.checkpoint === digested) agreed = digested
    }
  }
  return agreed
}
