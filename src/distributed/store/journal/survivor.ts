/** Reads the journal of a member whose group is lost, without changing its folder. */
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
  return {
    snapshot,
    last: isVoid ? snapshot : { term: log.termAt(log.lastIndex) ?? 0, index: log.lastIndex },
    readSnapshot: () => readSnapshot(disk, `${folder}/${fileName('snapshot', snapshot!.index)}`),
    entries: () => recoveredEntries(disk, folder, found, first),
  }
}

/** What a backup from a survivor may have lost. */
export const survivorRisk = ({ term, index }: LogEnd): string =>
  `this member may lack acknowledged changes, and have unacknowledged ones. Its log ends in term ${term}, at entry ${index}: ` +
  'of several survivors, use the one with the highest term, then entry'
