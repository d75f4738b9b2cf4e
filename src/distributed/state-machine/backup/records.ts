/**
 * What a backup holds: the parts of a snapshot, and then the entries after it. Each record has its length and its
 * index, which is 0 for a part. The records form one stream, cut into chunks that fit into a call and an entry.
 */
import { i32, putI32 } from '../../../stack/base/bytes.ts'
import { putU64, u64 } from '../../store/journal/record.ts'

export interface BackupRecord {
  /** The entry's index in the saved group's log; 0 for a part of its snapshot. */
  readonly index: number
  readonly data: Uint8Array
}

/** A member runs the commands of one chunk without a pause. */
const CHUNK_BYTES = 256 * 1024
const INDEX_OFFSET = 4
const HEAD_BYTES = 12

/** Each chunk is valid until the next is requested. */
export async function* encodeChunks(records: AsyncIterable<BackupRecord>): AsyncGenerator<Uint8Array> {
  const chunk = new Uint8Array(CHUNK_BYTES)
  const head = new Uint8Array(HEAD_BYTES)
  let used = 0
  for await (const { index, data } of records) {
    putI32(head, 0, data.length)
    putU64(head, INDEX_OFFSET, index)
    for (let rest of [head, data])
      while (rest.length > 0) {
        const count = Math.min(rest.length, CHUNK_BYTES - used)
        chunk.set(rest.subarray(0, count), used)
        rest = rest.subarray(count)
        used = (used + count) % CHUNK_BYTES
        if (used === 0) yield chunk
      }
  }
  if (used > 0) yield chunk.subarray(0, used)
}

/** Puts the records together again. */
export class BackupRecordReader {
  private remainder: Uint8Array = new Uint8Array(0)

  /** Whether the chunks so far end with a whole record. */
  get isAtEnd(): boolean {
    return this.remainder.length === 0
  }

  /** @returns the records that this chunk completes, each with its own copy of the bytes */
  add(chunk: Uint8Array): BackupRecord[] {
    const bytes = Buffer.concat([this.remainder, chunk])
    const records: BackupRecord[] = []
    let at = 0
    while (at + HEAD_BYTES <= bytes.length) {
      const end = at + HEAD_BYTES + (i32(bytes, at) >>> 0)
      if (end > bytes.length) break
      const data = new Uint8Array(bytes.subarray(at + HEAD_BYTES, end))
      records.push({ index: u64(bytes, at + INDEX_OFFSET), data })
      at = end
    }
    this.remainder = bytes.subarray(at)
    return records
  }
}
