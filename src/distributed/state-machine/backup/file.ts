/**
 * The file of a backup. It has the form of a journal's snapshot, and so its chained checksums and its end mark. The
 * first part is the head, in JSON, and the others are the chunks of records.ts.
 */
import { StackError } from '../../../stack/base/errors.ts'
import type { Disk } from '../../../stack/machine/disk.ts'
import { removeTemporary } from '../../base/whole-file.ts'
import { isDamage } from '../../store/journal/recover.ts'
import { readSnapshot, writeSnapshotFile } from '../../store/journal/snapshot.ts'
import { type BackupRecord, encodeChunks } from './records.ts'

const FORMAT = 1
const START = '{"machineBackupFormat":'
const HEADER = {
  salt: 0,
  owner: 'backup',
  segment: 0,
  index: 0,
  term: 0,
  vote: { term: 0, candidate: 0n },
  sequence: 0,
  previous: 0,
}

async function* encodeBackup(
  machine: string,
  records: AsyncIterable<BackupRecord>,
): AsyncGenerator<Uint8Array> {
  yield Buffer.from(JSON.stringify({ machineBackupFormat: FORMAT, machine }))
  yield* encodeChunks(records)
}

/**
 * Writes a backup, which gets its name only when it is complete. A killed process leaves PATH.tmp and PATH.lock, which
 * the next attempt replaces.
 * @throws StackError `ERR_ALREADY`; `ERR_BUSY` if another process is writing it
 */
export async function writeBackup(
  disk: Disk,
  path: string,
  machine: string,
  records: AsyncIterable<BackupRecord>,
): Promise<void> {
  const nameAt = path.lastIndexOf('/') + 1
  const name = path.slice(nameAt)
  if (name === '')
    throw new StackError('ERR_BAD_ARGUMENT', `${path} names a directory, and this backup is a file`)
  const folder = nameAt === 0 ? '.' : path.slice(0, Math.max(1, nameAt - 1))
  await disk.makeFolder(folder)
  const lock = await disk.lock(`${path}.lock`)
  try {
    if ((await disk.list(folder)).includes(name))
      throw new StackError('ERR_ALREADY', `${path} already exists`, { hint: 'give each backup a new name' })
    await writeSnapshotFile(disk, path, HEADER, encodeBackup(machine, records))
  } finally {
    await removeTemporary(disk, `${path}.lock`)
    await lock.release()
  }
}

/**
 * Yields the chunks of a backup, each after its checksum was verified.
 * @throws StackError `ERR_DAMAGED`, `ERR_NOT_FOUND`; `ERR_CONFLICT` if it is another machine's; `ERR_NOT_SUPPORTED`
 */
export async function* readBackup(disk: Disk, path: string, machine: string): AsyncGenerator<Uint8Array> {
  let hasHead = false
  try {
    for await (const part of readSnapshot(disk, path)) {
      if (hasHead) yield part
      else checkHead(Buffer.from(part).toString(), path, machine)
      hasHead = true
    }
  } catch (cause) {
    if (hasHead && isDamage(cause))
      throw new StackError('ERR_DAMAGED', `the backup ${path} is damaged or cut off`, {
        cause,
        hint: 'use another backup; the group is unchanged',
      })
    const isFolder = !hasHead && (await disk.list(path).catch(() => null)) !== null
    if (!isFolder && !isDamage(cause)) throw cause
  }
  if (!hasHead) throw notBackupError(path)
}

function checkHead(text: string, path: string, machine: string): void {
  if (!text.startsWith(START)) throw notBackupError(path)
  const head = JSON.parse(text) as { machineBackupFormat: number; machine: string }
  if (head.machineBackupFormat !== FORMAT)
    throw new StackError('ERR_NOT_SUPPORTED', `a later version of Putnext wrote the backup ${path}`, {
      hint: 'use the version that wrote it',
    })
  if (head.machine !== machine)
    throw new StackError(
      'ERR_CONFLICT',
      `${path} is a backup of the state machine ${head.machine}, not of ${machine}`,
      { hint: `load it into a group of ${head.machine}` },
    )
}

const notBackupError = (path: string): StackError =>
  new StackError('ERR_NOT_FOUND', `${path} is not a backup of a state machine`, {
    hint: 'name a file that "putnext kv save --machine" or saveStateMachine() wrote',
  })
