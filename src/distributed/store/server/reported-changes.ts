/** Reports past changes, in answers of limited size. */

import { refuseCompacted } from '../protocol/refusal.ts'
import type { ChangesOfRevision, ChangesRequest, ChangesTold } from '../protocol/store-types.ts'
import { weightOf } from '../protocol/weight.ts'
import { type History, type KeyRevision, owned } from '../state/history.ts'
import { rangeTest } from './watches.ts'

/** Size limit of one answer; its last change may exceed it. */
const REPLY_BYTES = 256 * 1024
/** Maximum revisions scanned for one reply. */
const SCANNED_MAX = 100_000

export type ChangesCursor = Pick<ChangesRequest, 'key' | 'end' | 'since' | 'skip'>

/** Returns a range's changes from a position on, as many as fit in one reply. @throws StoreRefusal `compacted` */
export function changesFrom(history: History, { skip, since, ...range }: ChangesCursor): ChangesTold {
  refuseCompacted(since > 0n && since < history.compacted, history.compacted)
  const revisions: ChangesOfRevision[] = []
  const isInRange = rangeTest(range)
  let next = since > 0n ? since : history.next
  const last = next + BigInt(SCANNED_MAX)
  for (let bytes = 0; next <= history.revision && next < last && bytes < REPLY_BYTES; next++, skip = 0) {
    const positions = history.positionsAt(next)
    const changes: KeyRevision[] = []
    let [at, matched] = [0, 0]
    for (; at < positions.length; at++) {
      if (!isInRange(history.keyOf(positions[at]!)) || matched++ < skip) continue
      if (bytes >= REPLY_BYTES) break
      const change = history.changeOf(positions[at]!)
      bytes += weightOfChange(change)
      changes.push(ownedChange(change))
    }
    const more = at < positions.length
    if (changes.length > 0) revisions.push({ revision: next, changes, more })
    if (more) return { next, skip: skip + changes.length, revisions }
  }
  return { next, skip: 0, revisions }
}

const ownedChange = ({ now, before }: KeyRevision): KeyRevision => ({
  now: owned(now),
  before: before && owned(before),
})
const weightOfChange = ({ now, before }: KeyRevision): number =>
  weightOf(now) + (before === null ? 0 : weightOf(before))
