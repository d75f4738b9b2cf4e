/** Reads the source of a copy, and refuses a result that mixes several versions of the file. */
import { crc32 } from 'node:zlib'
import { StackError } from '../../../stack/base/errors.ts'
import type { FileChunk, Item } from './tree.ts'

export type SourceState = Pick<Item<unknown>, 'size' | 'times'>

/**
 * If the file was written meanwhile, it is read a second time and compared. So appending to a log is no failure.
 * @param read - reads the same file from its start, even if another file has got its name
 * @param stat - returns the file's state now; null if it was deleted
 * @throws StackError `ERR_CONFLICT`
 */
export async function* consistentBytes(
  path: string,
  before: SourceState,
  read: () => AsyncIterable<FileChunk>,
  stat: () => Promise<SourceState | null>,
): AsyncGenerator<FileChunk> {
  const copied = new Checksum()
  for await (const chunk of read()) {
    copied.add(chunk)
    yield chunk
  }
  const now = await stat()
  if (now === null || isSame(before, now)) return
  if (now.size >= before.size && (await beginsWith(read(), copied))) return
  throw new StackError('ERR_CONFLICT', `${path} was changed while it was copied`, {
    hint: 'copy it again when no program writes to it',
  })
}

const isSame = ({ size, times: { mtime } }: SourceState, now: SourceState): boolean =>
  size === now.size &&
  mtime.seconds === now.times.mtime.seconds &&
  mtime.nseconds === now.times.mtime.nseconds

async function beginsWith(chunks: AsyncIterable<FileChunk>, { bytes, sum }: Checksum): Promise<boolean> {
  const found = new Checksum()
  for await (const chunk of chunks) {
    const left = bytes - found.bytes
    found.add(typeof chunk === 'number' ? Math.min(chunk, left) : chunk.subarray(0, left))
    if (found.bytes === bytes) break
  }
  return found.bytes === bytes && found.sum === sum
}

class Checksum {
  bytes = 0
  sum = 0

  add(chunk: FileChunk): void {
    const isHole = typeof chunk === 'number'
    const length = isHole ? chunk : chunk.length
    if (length > 0) this.sum = crc32(isHole ? `${chunk}` : chunk, this.sum)
    this.bytes += length
  }
}
