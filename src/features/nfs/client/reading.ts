/** The bytes of a file in order, read several READs ahead of the consumer. */
import type { XdrOpaque } from '../../../distributed/rpc/xdr/index.ts'
import { type NfsFh3, Nfsstat3, type PostOpAttr } from '../service/protocol/nfs3-types.ts'
import { FilesError } from './failure.ts'
import type { Volume } from './volume.ts'

/** Maximum READs in flight per reader. */
const READ_AHEAD = 4

interface Chunk {
  readonly data: XdrOpaque
  readonly eof: boolean
  readonly fileAttributes: PostOpAttr
}

const TRUNCATED = { text: 'it was truncated while it was read', hint: 'read it again' }

/**
 * @param size - the file's known size; nothing beyond it is read ahead
 * @param end - where to stop; the end of the file by default
 * @returns zero-copy views of the received data; the caller must free each
 * @throws FilesError `NFS3ERR_NOT_SYNC` if the data ends early
 */
export async function* readViews(
  volume: Volume,
  file: NfsFh3,
  path: string,
  size: number,
  start = 0,
  end = Number.POSITIVE_INFINITY,
): AsyncGenerator<XdrOpaque> {
  const ahead: { readonly at: number; readonly count: number; readonly chunk: Promise<Chunk> }[] = []
  const requestChunk = (at: number, count: number): Promise<Chunk> => {
    const chunk = volume
      .call(path, () => volume.nfs.read({ file, offset: at, count }))
      .then(({ resok }) => resok)
    // A consumer that stops early never awaits this chunk.
    chunk.catch(() => {})
    return chunk
  }
  let next = start
  try {
    while (next < end || ahead.length > 0) {
      while (next < end && (ahead.length === 0 || (ahead.length < READ_AHEAD && next < size))) {
        const count = Math.min(volume.readBytes, end - next)
        ahead.push({ at: next, count, chunk: requestChunk(next, count) })
        next += count
      }
      const { at, count, chunk } = ahead[0]!
      const { data, eof, fileAttributes: now } = await chunk
      ahead.shift()
      const { length } = data
      if (length > 0) yield data
      else data.free()
      if (eof || length === 0) {
        // Files such as those of sysfs always have fewer bytes than their size says.
        const isAsBefore = eof && now.attributesFollow && now.attributes.size === size
        const hasShrunk = now.attributesFollow && now.attributes.size < Math.min(size, end)
        if (hasShrunk || (at + length < Math.min(size, end) && !isAsBefore))
          throw new FilesError(Nfsstat3.NFS3ERR_NOT_SYNC, path, TRUNCATED)
        return
      }
      if (length < count)
        ahead.unshift({
          at: at + length,
          count: count - length,
          chunk: requestChunk(at + length, count - length),
        })
    }
  } finally {
    for (const { chunk } of ahead)
      chunk.then(
        ({ data }) => data.free(),
        () => {},
      )
  }
}
