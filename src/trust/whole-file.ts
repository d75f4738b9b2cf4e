/** Reads and replaces small files on a node's disk. */
import { dirname } from 'node:path'
import { StackError } from '../base/errors.ts'
import type { Disk } from '../machine/disk.ts'

function unlessMissing(error: unknown): null {
  if (error instanceof StackError && error.code === 'ERR_NOT_FOUND') return null
  throw error
}

/** @returns the first `bytesMax` bytes; null if there is no such file */
export async function readWhole(disk: Disk, path: string, bytesMax: number): Promise<Buffer | null> {
  const file = await disk.open(path, 'read').catch(unlessMissing)
  if (file === null) return null
  try {
    const bytes = Buffer.alloc(Math.min(await file.size(), bytesMax))
    return bytes.subarray(0, await file.read(bytes, 0))
  } finally {
    await file.close()
  }
}

/** A crash leaves either the old or the new content. */
export async function replaceWhole(disk: Disk, path: string, content: string | Uint8Array): Promise<void> {
  const draft = `${path}.new`
  await disk.remove(draft).catch(unlessMissing)
  const file = await disk.open(draft, 'make')
  try {
    await file.write(typeof content === 'string' ? Buffer.from(content) : content, 0)
    await file.sync()
  } finally {
    await file.close()
  }
  await disk.rename(draft, path)
  await disk.syncFolder(dirname(path))
}
