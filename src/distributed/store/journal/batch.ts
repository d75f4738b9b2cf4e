/** The records of one flush, ready to be written. */
import { StackError } from '../../../stack/base/errors.ts'
import type { Vote } from './header.ts'
import type { EntryLocation } from './log-index.ts'
import { FLUSH_RECORDS_MAX, RECORD_HEADER_BYTES, recordBytes, sealRecord } from './record.ts'
import type { ChainEnd } from './scan.ts'

/** Initial buffer size. The buffer grows as a flush needs. */
const INITIAL_BYTES = 64 * 1024
/** Most bytes that may wait for one flush. */
export const BATCH_BYTES_MAX = 256 * 1024 * 1024

/** State of the log before the first record. */
export interface LogState {
  readonly index: number
  readonly term: number
  readonly vote: Vote
}

export class Batch {
  bytes = new Uint8Array(INITIAL_BYTES)
  size = 0
  count = 0
  /** Sequence number and checksum of the last record, in this flush or before. */
  sequence: number
  crc: number
  /** Checksum of the record that precedes this batch. */
  previousCrc: number
  stateBefore: LogState
  /** Resolves when the batch is durable; null while no caller waits for it. */
  done: Promise<void> | null = null
  /** Resolves when a caller asks for the batch to be written. */
  started!: Promise<void>
  start!: () => void
  private readonly salt: number
  private readonly locations: { segment: number; start: number; end: number }[] = []

  constructor(salt: number, last: ChainEnd, before: LogState) {
    this.salt = salt
    this.sequence = last.sequence
    this.crc = this.previousCrc = last.crc
    this.stateBefore = before
    this.wait()
  }

  private wait(): void {
    this.started = new Promise(resolve => {
      this.start = resolve
    })
  }

  /** Resets this batch to follow `last`. */
  resetAfter(last: Batch, before: LogState): void {
    this.size = this.count = this.locations.length = 0
    this.sequence = last.sequence
    this.crc = this.previousCrc = last.crc
    this.stateBefore = before
    this.done = null
    this.wait()
  }

  /** Reserves space for a record's body. @returns its offset in {@link bytes} */
  begin(bodyBytes: number): number {
    const end = this.size + recordBytes(bodyBytes)
    if (end > BATCH_BYTES_MAX || this.count === FLUSH_RECORDS_MAX)
      throw new StackError('ERR_BUSY', 'the disk is too slow for what is to be stored')
    if (end > this.bytes.length) {
      const larger = new Uint8Array(Math.max(end, this.bytes.length * 2))
      larger.set(this.bytes.subarray(0, this.size))
      this.bytes = larger
    }
    return this.size + RECORD_HEADER_BYTES
  }

  seal(kind: number, bodyBytes: number): void {
    this.crc = sealRecord(
      this.bytes,
      this.size,
      bodyBytes,
      kind,
      this.count++,
      ++this.sequence,
      this.crc,
      this.salt,
    )
    this.size += recordBytes(bodyBytes)
  }

  /** Returns the location of data in the last record. Its segment is filled in once the batch is written. */
  addLocation(start: number, end: number): EntryLocation {
    const location = { segment: -1, start, end }
    this.locations.push(location)
    return location
  }

  /** Updates the entry locations after the batch was written at `start` of a segment. */
  setLocations(segment: number, start: number): void {
    for (const location of this.locations) {
      location.segment = segment
      location.start += start
      location.end += start
    }
  }
}
