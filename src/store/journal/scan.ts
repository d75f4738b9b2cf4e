/** Reads the records of a segment in their chain, and judges what breaks it. */
import { type JournalRecord, RECORD_ALIGNMENT, readRecord } from './record.ts'

/** The last record that was read: the next one names it. */
export interface ChainEnd {
  readonly sequence: number
  readonly crc: number
  /** The sequence number of the first record of its flush. */
  readonly flush: number
}

export interface Scan {
  /** Behind the last good record. */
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
  return { at, last, behind: whatIsBehind(bytes, at, last, salt) }
}

/**
 * A flush begins when the one before it is durable. So a record of a later flush than that of the missing one proves that the
 * missing one was durable too.
 */
function whatIsBehind(bytes: Uint8Array, end: number, last: ChainEnd, salt: number): Scan['behind'] {
  let isTorn = false
  for (let at = end; at < bytes.length; at += RECORD_ALIGNMENT) {
    if (isZero(bytes, at)) continue
    isTorn = true
    const record = readRecord(bytes, at, salt)
    if (record !== null && record.flush > last.sequence + 1) return 'damage'
  }
  return isTorn ? 'torn' : 'nothing'
}

function isZero(bytes: Uint8Array, at: number): boolean {
  const end = Math.min(bytes.length, at + RECORD_ALIGNMENT)
  for (let i = at; i < end; i++) if (bytes[i] !== 0) return false
  return true
}
