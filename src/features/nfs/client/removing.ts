/** Removes a directory recursively. */

import { StackError } from '../../../stack/base/errors.ts'
import { fromWireName } from '../service/protocol/names.ts'
import { Ftype3, type NfsFh3 } from '../service/protocol/nfs3-types.ts'
import { hasFinalStatus, withChange } from './failure.ts'
import type { ListedFile, Volume } from './volume.ts'

/** Number of files removed concurrently. */
const CONCURRENCY = 16

/** @returns how many files and directories this call is known to have removed @throws FilesError, UnknownChange */
export async function removeDirectory(
  volume: Volume,
  parent: NfsFh3,
  name: string,
  directory: NfsFh3,
  path: string,
): Promise<number> {
  const removal = new Removal(volume)
  try {
    await removal.empty(directory, path)
    await volume.rmdir(parent, name, path, directory)
  } catch (error) {
    throw removal.hasStarted ? withChange(error, true) : error
  }
  return removal.count + 1
}

class Removal {
  count = 0
  /** Whether anything may have been removed. */
  hasStarted = false
  private readonly volume: Volume

  constructor(volume: Volume) {
    this.volume = volume
  }

  async empty(directory: NfsFh3, path: string): Promise<void> {
    const listed = await this.volume.list(directory, path)
    for (const one of listed) if (isDirectory(one)) await this.remove(directory, one, path)
    const files = listed.filter(one => !isDirectory(one))
    for (let at = 0; at < files.length; at += CONCURRENCY) {
      const removals = files.slice(at, at + CONCURRENCY).map(one => this.remove(directory, one, path))
      // No call may still be on its way when a failure is reported.
      await Promise.allSettled(removals)
      await Promise.all(removals)
    }
  }

  /** Tolerates that the file is gone already. If another one has its name, the directory cannot be removed. */
  private async remove(directory: NfsFh3, one: ListedFile, above: string): Promise<void> {
    const { name, handle } = one
    const path = `${above}/${fromWireName(name)}`
    try {
      if (isDirectory(one)) {
        await this.empty(handle, path)
        await this.volume.rmdir(directory, name, path, handle)
      } else await this.volume.remove(directory, name, path, handle)
      this.count++
      this.hasStarted = true
    } catch (error) {
      this.hasStarted ||= error instanceof StackError && error.mayHaveRun
      if (!hasFinalStatus(error, 'NFS3ERR_NOENT')) throw error
    }
  }
}

const isDirectory = ({ attributes }: ListedFile): boolean => attributes.type === Ftype3.NF3DIR
