/** Reads the journal of a member whose group is lost, without changing its folder. */
import { StackError } from '../../../stack/base/errors.ts'
import type { Disk, DiskLock } from '../../../stack/machine/disk.ts'
import { fileName, isOfJournal, refuseIncomplete } from './files.ts'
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

/**
 * Keeps the member from starting until `use` has ended, since it would change the files that are being read.
 * @throws StackError `ERR_BUSY` if it runs; `ERR_DAMAGED`, `ERR_NOT_FOUND`
 */
export async function withSurvivingLog<T>(
  disk: Disk,
  folder: string,
  use: (log: SurvivingLog) => Promise<T>,
): Promise<T> {
  const names = await disk.list(folder)
  const lock = names.some(isOfJournal) ? await lockOut(disk, folder) : null
  try {
    refuseIncomplete(folder, names)
    return await use(await readLog(disk, folder))
  } finally {
    await lock?.release()
  }
}

/** @returns null on a read-only file system, where no member runs */
async function lockOut(disk: Disk, folder: string): Promise<DiskLock | null> {
  try {
    return await disk.lock(`${folder}/lock`)
  } catch (cause) {
    if (!(cause instanceof StackError)) throw cause
    if (cause.message.includes('EROFS')) return null
    if (cause.code === 'ERR_BUSY')
      throw new StackError('ERR_BUSY', `a running member uses ${folder}`, {
        cause,
        hint: 'stop that member first. If its group still has a leader, make a usual backup, without --survivor',
      })
    throw new StackError(cause.code, `cannot make sure that no member uses ${folder}: ${cause.message}`, {
      cause,
      hint: "run this as the directory's owner, or stop the member and use a copy of the directory",
    })
  }
}

async function readLog(disk: Disk, folder: string): Promise<SurvivingLog> {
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
