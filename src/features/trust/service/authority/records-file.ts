/** The file with an authority's tables. */

import { StateFile } from '../../../../distributed/serving/state-file.ts'
import type { Disk } from '../../../../stack/machine/disk.ts'
import { AuthorityRecords, type SavedRecords } from './records.ts'

export type RecordsFile = StateFile<AuthorityRecords>

/** @throws StackError as `StateFile.open` */
export const openRecords = (disk: Disk, folder: string): Promise<RecordsFile> =>
  StateFile.open(disk, folder, {
    name: 'authority.state',
    lock: 'authority.lock',
    title: 'putnext-authority',
    version: 1,
    owner: 'the CA',
    damageHint: 'restore it from a copy; without it the CA starts, but has forgotten all revocations',
    read: saved => new AuthorityRecords(saved as SavedRecords | undefined),
  })
