/** Reads the journal of a member whose group is lost, without changing its folder. */
import { StackError } from '../../../stack/base/errors.ts'
import type { Disk } from '../../../stack/machine/disk.ts'
import { fileName, refuseIncomplete } from './files.ts'
import type { LogEnd } from './log-index.ts'
import { recover, recoveredEntries } from './recover.ts'
import { readSnapshot, type SnapshotInfo } from './snapshot.ts'

export interface SurvivingLog {
  readonly snapshot: SnapshotInfo | null
  readonly last: LogEnd
  readSnapshot(): AsyncGenerator<Uint8Array>
  /**
   * All entries after the snapshot. A member does not record which are committed, and leaving one out could lose an
   * acknowledged change.
   * @throws StackError `ERR_BUSY` at their end, if the member has written meanwhile
   */
  entries(): ReturnType<typeof recoveredEntries>
}

/** @throws StackError `ERR_DAMAGED`, `ERR_NOT_FOUND` */
export async function readSurvivingLog(disk: Disk, folder: string): Promise<SurvivingLog> {
  refuseIncomplete(folder, await disk.list(folder))
  const found = await recover(disk, folder, null)
  const { snapshot, index: log } = found
  // J13: a snapshot from the leader voids a log that does not lead up to it.
  const isVoid = snapshot !== null && log.termAt(snapshot.index) !== snapshot.term
  const first = (isVoid ? log.lastIndex : (snapshot?.index ?? 0)) + 1
  const last = isVoid ? snapshot : { term: log.termAt(log.lastIndex) ?? 0, index: log.lastIndex }
  return {
    snapshot,
    last,
    readSnapshot: () => readSnapshot(disk, `${folder}/${fileName('snapshot', snapshot!.index)}`),
    async *entries() {
      yield* recoveredEntries(disk, folder, found, first)
      // A survivor may still run. Without a majority it writes no entries.
      const now = (await readSurvivingLog(disk, folder)).last
      if (now.index !== last.index || now.term !== last.term)
        throw new StackError('ERR_BUSY', `a running member has changed ${folder} while it was read`, {
          hint: 'if its group still has a leader, make a usual backup. Otherwise stop that member, and try again',
        })
    },
  }
}

/** What a backup from a survivor may have lost. */
export const survivorRisk = ({ term, index }: LogEnd): string =>
  `this member may lack acknowledged changes, and have unacknowledged ones. Its log ends in term ${term}, at entry ${index}: ` +
  'of several survivors, use the one with the highest term, then entry'
