/** Locates the records in a message (RFC 1035 §4.1.3). */

import { u16 } from '../../stack/base/bytes.ts'
import { HEADER_BYTES } from './constants.ts'
import { skipName } from './question.ts'

/** Indices into the message. */
export interface RecordOffsets {
  readonly type: number
  readonly start: number
  readonly ttlAt: number
  readonly end: number
}

/** The records of all sections of a message with one question, in order. @returns null if it is malformed */
export function parseRecords(message: Uint8Array): RecordOffsets[] | null {
  const nameEnd = skipName(message, HEADER_BYTES, message.length)
  if (u16(message, 4) !== 1 || nameEnd < 0 || nameEnd + 4 > message.length) return null
  const records: RecordOffsets[] = []
  let start = nameEnd + 4
  for (let left = u16(message, 6) + u16(message, 8) + u16(message, 10); left > 0; left--) {
    const at = skipName(message, start, message.length)
    if (at < 0 || at + 10 > message.length) return null
    const end = at + 10 + u16(message, at + 8)
    if (end > message.length) return null
    records.push({ type: u16(message, at), start, ttlAt: at + 4, end })
    start = end
  }
  return records
}
