/** Stores a service's tables in one file, as JSON with a checksum. */

import { StackError } from '../../stack/base/errors.ts'
import type { Disk, DiskLock } from '../../stack/machine/disk.ts'
import { type CheckedJsonFormat, parseCheckedJson, writeCheckedJson } from '../base/checked-json.ts'
import { readWholeFile, removeTemporary, replaceFile, temporaryName } from '../base/whole-file.ts'

/** Tables that `JSON.stringify` can write. Code that changes them increments `changes`. */
interface CountedState {
  readonly changes: number
}

export interface StateFormat<State> extends CheckedJsonFormat {
  /** Names of the file and of its lock. */
  readonly name: string
  readonly lock: string
  /** The service, for messages. */
  readonly owner: string
  /** The hint for a damaged file. */
  readonly damageHint: string
  /** @param saved - undefined if there is no file yet */
  read(saved: unknown): State
}

function parseState(text: string, path: string, format: StateFormat<unknown>): object {
  const saved = parseCheckedJson(format, text, path)
  if (saved === null) throw new StackError('ERR_DAMAGED', `${path} is damaged`, { hint: format.damageHint })
  return saved
}

export class StateFile<State extends CountedState> {
  readonly state: State
  private readonly disk: Disk
  private readonly folder: string
  private readonly format: StateFormat<State>
  private readonly lock: DiskLock
  /** Value of `state.changes` that is durable. */
  private savedChanges = 0
  private writing: Promise<void> | null = null
  private isClosed = false

  private constructor(disk: Disk, folder: string, format: StateFormat<State>, lock: DiskLock, state: State) {
    this.disk = disk
    this.folder = folder
    this.format = format
    this.lock = lock
    this.state = state
  }

  /** @throws StackError `ERR_BUSY`, `ERR_DAMAGED`, `ERR_NOT_SUPPORTED` */
  static async open<State extends CountedState>(
    disk: Disk,
    folder: string,
    format: StateFormat<State>,
  ): Promise<StateFile<State>> {
    const path = `${folder}/${format.name}`
    await disk.makeFolder(folder)
    const lock = await disk.lock(`${folder}/${format.lock}`)
    try {
      await removeTemporary(disk, `${folder}/${temporaryName(format.name)}`)
      await disk.syncFolder(folder)
      const saved = (await disk.list(folder)).includes(format.name)
        ? parseState(Buffer.from(await readWholeFile(disk, path)).toString(), path, format)
        : undefined
      return new StateFile(disk, folder, format, lock, format.read(saved))
    } catch (error) {
      await lock.release()
      throw error
    }
  }

  /** Resolves when all changes so far are durable. Callers that wait together share a write. */
  async save(): Promise<void> {
    for (const wanted = this.state.changes; this.savedChanges < wanted;) {
      if (this.isClosed) throw new StackError('ERR_HANGUP', `${this.format.owner} has stopped`)
      this.writing ??= this.write().finally(() => {
        this.writing = null
      })
      await this.writing
    }
  }

  private async write(): Promise<void> {
    const { changes } = this.state
    const bytes = writeCheckedJson(this.format, this.state)
    await replaceFile(this.disk, `${this.folder}/${this.format.name}`, bytes)
    this.savedChanges = changes
  }

  async close(): Promise<void> {
    this.isClosed = true
    if (this.writing !== null) await this.writing.catch(() => {})
    await this.lock.release()
  }
}
