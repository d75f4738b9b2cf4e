/** Reads a segment's chain of records, and classifies any break in it. */
import { isAllZeros } from '../../../stack/base/bytes.ts'
import { type JournalRecord, RECORD_ALIGNMENT, readRecord } from './record.ts'

/** The last record read, which the next record must refer to. */
export interface ChainEnd {
  readonly sequence: number
  readonly crc: number
  /** The sequence number of the first record of its flush. */
  readonly flush: number
}

export interface Scan {
  /** Offset after the last good record. */
  readonly at: number
  readonly last: ChainEnd
  /**
   * The data after the chain: nothing, remains of an incomplete flush, or a broken record that must have been durable,
   * since a later flush begins after it.
   */
  readonly behind: 'nothing' | 'torn' | 'damage'
}

/** @param take - gets each good record, in order */
export function scanRecords(
  bytes: Uint8Array,
  start: number,
  before: ChainEnd,
  salt: number,
  take: (record: JournalRecord) => void,
): Scan {
  let last = before
  let at = start
  for (;;) {
    const record = readRecord(bytes, at, salt)
    if (record === null || record.sequence !== last.sequence + 1 || record.previous !== last.crc) break
    take(record)
    last = { sequence: record.sequence, crc: record.crc, flush: record.flush }
    at = record.next
  }
  return { at, last, behind: classifyTail(bytes, at, last, salt) }
}

/**
 * Classifies what follows a break in the chain. A flush starts only once the previous one is durable, so a record from
 * a later flush proves that the missing record was durable.
 */
function classifyTail(bytes: Uint8Array, end: number, last: ChainEnd, salt: number): Scan['behind'] {
  if (isAllZeros(bytes.subarray(end))) return 'nothing'
  for (let at = end; at < bytes.length; at += RECORD_ALIGNMENT) {
    if (isZero(bytes, at)) continue
    const record = readRecord(bytes, at, salt)
    if (record !== null && record.flush > last.sequence + 1) return 'damage'
  }
  return 'torn'
}

function isZero(bytes: Uint8Array, at: number): boolean {
  const end = Math.min(bytes.length, at + RECORD_ALIGNMENT)
  for (let i = at; i < end; i++) if (bytes[i] !== 0) return false
  return true
}
