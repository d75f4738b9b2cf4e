/** Reads and replaces whole files on a {@link Disk}. Code that cannot wait uses `host/file/write-file.ts`. */
import { dirname } from 'node:path'
import { StackError } from '../../stack/base/errors.ts'
import type { Disk, DiskFile } from '../../stack/machine/disk.ts'

const TEMPORARY = '.tmp'

export const temporaryName = (name: string): string => `${name}${TEMPORARY}`
export const isTemporaryFile = (name: string): boolean => name.endsWith(TEMPORARY)

function nullIfMissing(error: unknown): null {
  if (error instanceof StackError && error.code === 'ERR_NOT_FOUND') return null
  throw error
}

/** @returns the first `bytesMax` bytes */
export async function readWholeFile(disk: Disk, path: string, bytesMax = Infinity): Promise<Uint8Array> {
  const file = await disk.open(path, 'read')
  try {
    const bytes = new Uint8Array(Math.min(await file.size(), bytesMax))
    return bytes.subarray(0, await file.read(bytes, 0))
  } finally {
    await file.close()
  }
}

/** As {@link readWholeFile}. @returns null if there is no such file */
export const readIfExists = (disk: Disk, path: string, bytesMax: number): Promise<Buffer | null> =>
  readWholeFile(disk, path, bytesMax).then(bytes => Buffer.from(bytes.buffer, 0, bytes.length), nullIfMissing)

/**
 * Removes the leftovers of a failure, which would waste space on a full disk. If this fails too, the next attempt
 * removes them.
 */
export const removeTemporary = (disk: Disk, temporary: string): Promise<void> =>
  disk.remove(temporary).catch(() => {})

/**
 * Creates or replaces a file durably. A crash or a failure leaves either the old or the new content. A file has one
 * writer at a time.
 * @param content - or a function that writes it
 */
export async function replaceFile(
  disk: Disk,
  path: string,
  content: string | Uint8Array | ((file: DiskFile) => Promise<void>),
): Promise<void> {
  const temporary = temporaryName(path)
  try {
    const file = await disk.open(temporary, 'make').catch(async error => {
      if (!(error instanceof StackError) || error.code !== 'ERR_ALREADY') throw error
      // Never write into a leftover: it may be a symbolic link.
      await disk.remove(temporary)
      return disk.open(temporary, 'make')
    })
    try {
      if (typeof content === 'function') await content(file)
      else await file.write(typeof content === 'string' ? Buffer.from(content) : content, 0)
      await file.sync()
    } finally {
      await file.close()
    }
    await disk.rename(temporary, path)
  } catch (error) {
    await removeTemporary(disk, temporary)
    throw error
  }
  await disk.syncFolder(dirname(path))
}
