/** Makes a backup from the directory of one member, without changing it, and without the machine's code. */
import { StackError } from '../../../stack/base/errors.ts'
import type { Disk } from '../../../stack/machine/disk.ts'
import { readSurvivingLog } from '../../store/journal/survivor.ts'
import { isCommand } from '../../store/raft/members.ts'
import { RECORD_MARK, readRecord } from '../../store/replication/group-record.ts'
import { writeBackup } from './file.ts'
import type { BackupRecord } from './records.ts'

/** Where the log of a surviving member ends. Of several, the best has the highest term, and then the highest index. */
export interface StateMachineRescue {
  readonly term: number
  readonly index: number
}

/** The text in a member's files that names their state machine. */
export const machineIdentity = (machine: string): string => `the state machine ${machine}`

/** @throws StackError `ERR_NOT_FOUND`, `ERR_DAMAGED`, `ERR_ALREADY`; `ERR_CONFLICT` if the directory has other data */
export async function saveSurvivor(
  disk: Disk,
  directory: string,
  machine: string,
  path: string,
): Promise<StateMachineRescue> {
  const log = await readSurvivingLog(disk, directory)
  async function* all(): AsyncGenerator<BackupRecord> {
    if (log.snapshot !== null) for await (const data of log.readSnapshot()) yield { index: 0, data }
    for await (const { at, data } of log.entries()) if (isCommand(data)) yield { index: at, data }
  }
  async function* records(): AsyncGenerator<BackupRecord> {
    let isFirst = true
    for await (const record of all()) {
      if (isFirst) checkIdentity(record.data, directory, machine)
      else if (record.index === 0 || record.data[0] !== RECORD_MARK) yield record
      isFirst = false
    }
    if (isFirst) throw new StackError('ERR_NOT_FOUND', `${directory} has no data of a state machine`)
  }
  await writeBackup(disk, path, machine, records())
  return log.last
}

function checkIdentity(first: Uint8Array, directory: string, machine: string): void {
  const found = readRecord(first)?.identity ?? 'a store, or of something else'
  if (found !== machineIdentity(machine))
    throw new StackError(
      'ERR_CONFLICT',
      `${directory} has the data of ${found}, not of ${machineIdentity(machine)}`,
    )
}
