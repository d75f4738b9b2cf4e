/** Stores an election member's promises in a small file. */

import { StackError } from '../../../stack/base/errors.ts'
import type { Disk, DiskLock } from '../../../stack/machine/disk.ts'
import { parseCheckedJson, writeCheckedJson } from '../../base/checked-json.ts'
import { readWholeFile, removeTemporary, replaceFile, temporaryName } from '../../base/whole-file.ts'
import type { ElectionRecord } from './election.ts'

export interface StoredElection extends ElectionRecord {
  /** Election number, starting at 1. 0 before the first. */
  readonly election: number
  /** Checksum of the member list and rule, without which member numbers are meaningless. */
  readonly group: number
}

const NAME = 'election'
const LOCK = 'lock'
const FORMAT = { title: 'putnext-election', version: 1 }

export class ElectionFile {
  private readonly disk: Disk
  private readonly folder: string
  private readonly lock: DiskLock

  private constructor(disk: Disk, folder: string, lock: DiskLock) {
    this.disk = disk
    this.folder = folder
    this.lock = lock
  }

  /**
   * Opens the folder, or creates it with the state of a new member. An existing folder without the file is refused: its
   * disk may not be mounted, and a member that forgets its promises would break them.
   * @throws StackError `ERR_BUSY`, `ERR_NOT_FOUND`
   */
  static async open(disk: Disk, folder: string, first: StoredElection): Promise<ElectionFile> {
    const names = await disk.list(folder).catch(error => {
      if (error instanceof StackError && error.code === 'ERR_NOT_FOUND') return null
      throw error
    })
    // A folder with only the lock is valid: its member died right after locking, and has promised nothing.
    if (names !== null && !names.includes(NAME) && !names.includes(LOCK))
      throw new StackError('ERR_NOT_FOUND', `${folder} is there, and has nothing of an election`, {
        hint: `if it is on a disk of its own, mount that; to begin a new member there, run "putnext kv init ${folder}"`,
      })
    await disk.makeFolder(folder)
    const lock = await disk.lock(`${folder}/${LOCK}`)
    const file = new ElectionFile(disk, folder, lock)
    try {
      await removeTemporary(disk, `${folder}/${temporaryName(NAME)}`)
      if (names?.includes(NAME) !== true) await file.write(first)
      // Sync the folder: a previous run may have ended before the file with its last promise was durable.
      else await disk.syncFolder(folder)
      return file
    } catch (error) {
      await lock.release()
      throw error
    }
  }

  /** @throws StackError `ERR_DAMAGED`, `ERR_NOT_SUPPORTED` */
  async read(): Promise<StoredElection> {
    const path = `${this.folder}/${NAME}`
    const stored = parseCheckedJson(
      FORMAT,
      new TextDecoder().decode(await readWholeFile(this.disk, path)),
      path,
    )
    if (stored === null)
      throw new StackError('ERR_DAMAGED', `${path} is damaged: the promises of this member are lost`, {
        hint: 'let the others end their election without it, remove the folder, and start this node again',
      })
    return stored as StoredElection
  }

  /** Writes the promises. They are durable when this resolves. */
  async write(stored: StoredElection): Promise<void> {
    await replaceFile(this.disk, `${this.folder}/${NAME}`, writeCheckedJson(FORMAT, stored))
  }

  async close(): Promise<void> {
    await this.lock.release()
  }
}
