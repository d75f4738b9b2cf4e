/**
 * The format of a snapshot. It is a stream of records, each with a 32-bit length: the head in CBOR, then the parts of
 * the schedule and of the state. It is cut into chunks of up to 128 KiB, so users' parts may be tiny or huge. Each
 * chunk begins with the format of the log, so that a release which cannot run that log refuses the snapshot too.
 */
import { i32, putI32 } from '../../stack/base/bytes.ts'
import { StackError } from '../../stack/base/errors.ts'
import { LOG_FORMAT } from './capabilities.ts'
import type { StateReader } from './state.ts'
import { decodeValue } from './values/reader.ts'
import { CborWriter } from './values/writer.ts'

/** A member does nothing else while it makes or reads a chunk. */
const CHUNK_BYTES = 128 * 1024
const FIRST_CHUNK_BYTES = 4_096
const LENGTH_BYTES = 4

/** Encodes the head at once, and reads the parts only as the chunks are read. */
export function writeSnapshot(
  head: unknown,
  stateParts: Iterable<Uint8Array>,
  format: number,
  scheduleParts: Iterable<Uint8Array> = [],
): Iterable<Uint8Array> {
  const writer = new CborWriter(Number.POSITIVE_INFINITY)
  writer.value(head)
  return {
    [Symbol.iterator]: () => rechunk(withLengths([writer.written], scheduleParts, stateParts), format),
  }
}

function* withLengths(...lists: Iterable<Uint8Array>[]): Generator<Uint8Array> {
  const length = new Uint8Array(LENGTH_BYTES)
  for (const records of lists)
    for (const record of records) {
      putI32(length, 0, record.length)
      yield length
      yield record
    }
}

/** Copies each chunk before it asks for the next, which may reuse the buffer. */
function* rechunk(chunks: Iterable<Uint8Array>, format: number): Generator<Uint8Array> {
  let chunk = new Uint8Array(FIRST_CHUNK_BYTES).fill(format, 0, 1)
  let used = 1
  for (const bytes of chunks)
    for (let at = 0; at < bytes.length;) {
      if (used === chunk.length) {
        yield chunk
        chunk = new Uint8Array(CHUNK_BYTES).fill(format, 0, 1)
        used = 1
      }
      const count = Math.min(bytes.length - at, chunk.length - used)
      chunk.set(bytes.subarray(at, at + count), used)
      used += count
      at += count
    }
  yield chunk.subarray(0, used)
}

/** Reads a snapshot chunk by chunk, so that a large one does not hold up the member. */
export class MachineSnapshotReader<Head> {
  private readonly createStateReader: (head: Head) => StateReader | null
  private readonly consumePart: (head: Head, part: Uint8Array) => boolean
  private parsed: { readonly head: Head; readonly state: StateReader | null } | null = null
  private isNewer = false
  /** A record or its length, of which `filled` bytes have come. */
  private bytes = new Uint8Array(LENGTH_BYTES)
  private filled = 0
  private isLength = true

  /**
   * @param stateReaderOf - returns null to skip the state
   * @param consumePart - reads a part and returns true, unless it is the state's
   */
  constructor(
    stateReaderOf: (head: Head) => StateReader | null,
    consumePart: (head: Head, part: Uint8Array) => boolean,
  ) {
    this.consumePart = consumePart
    this.createStateReader = stateReaderOf
  }

  /** @param chunk - is not kept */
  add(chunk: Uint8Array): void {
    this.isNewer ||= chunk[0]! > LOG_FORMAT
    for (let at = 1; !this.isNewer;) {
      const some = chunk.subarray(at, at + this.bytes.length - this.filled)
      this.bytes.set(some, this.filled)
      this.filled += some.length
      at += some.length
      if (this.filled < this.bytes.length) return
      if (!this.isLength) this.record(this.bytes)
      this.bytes = new Uint8Array(this.isLength ? i32(this.bytes, 0) >>> 0 : LENGTH_BYTES)
      this.filled = 0
      this.isLength = !this.isLength
    }
  }

  private record(bytes: Uint8Array): void {
    if (this.parsed === null) {
      const head = decodeValue(bytes) as Head
      this.parsed = { head, state: this.createStateReader(head) }
    } else if (!this.consumePart(this.parsed.head, bytes)) this.parsed.state?.add(bytes)
  }

  /** @returns null if a later version of Putnext wrote it @throws StackError `ERR_DAMAGED` */
  end(): { readonly head: Head; readonly state: StateReader | null } | null {
    if (this.isNewer) return null
    if (this.parsed === null || !this.isLength || this.filled > 0)
      throw new StackError('ERR_DAMAGED', 'the snapshot of a state machine ends too early')
    return this.parsed
  }
}
