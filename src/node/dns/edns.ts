/** The OPT record of EDNS (RFC 6891). It belongs to one hop: it is neither passed on nor cached. */

import { putU16, u16 } from '../../stack/base/bytes.ts'
import { HEADER_BYTES, OPT_BYTES, TYPE, UDP_BYTES } from './constants.ts'
import { skipName } from './question.ts'
import { parseRecords } from './records.ts'

const ADDITIONAL_COUNT = 10
/** RFC 3225 §3. */
const DNSSEC_OK = 0x80

/**
 * Writes an OPT record behind the message that begins at `start`, and counts it in the header.
 * @param extendedRcode - the upper bits of the response code
 * @returns the new length of the message
 */
export function appendOpt(
  into: Uint8Array,
  start: number,
  length: number,
  isSecure: boolean,
  extendedRcode = 0,
): number {
  const opt = start + length
  for (let i = opt; i < opt + OPT_BYTES; i++) into[i] = 0
  into[opt + 2] = TYPE.OPT
  putU16(into, opt + 3, UDP_BYTES)
  into[opt + 5] = extendedRcode
  into[opt + 7] = isSecure ? DNSSEC_OK : 0
  putU16(into, start + ADDITIONAL_COUNT, u16(into, start + ADDITIONAL_COUNT) + 1)
  return length + OPT_BYTES
}

/** Returns a copy of a message with an OPT record appended. The message must not have one yet. */
export function withOpt(message: Uint8Array, isSecure: boolean): Uint8Array {
  const longer = new Uint8Array(message.length + OPT_BYTES)
  longer.set(message)
  appendOpt(longer, 0, message.length, isSecure)
  return longer
}

/**
 * Returns a copy of a message up to its OPT record. Additional records after it are dropped too, since their compressed
 * names could point to bytes that have moved.
 * @returns null if the message is malformed, or has an extended response code, which is an error of that hop
 */
export function withoutOpt(message: Uint8Array): Uint8Array | null {
  const records = message.length < HEADER_BYTES ? null : parseRecords(message)
  if (records === null) return null
  const index = records.findIndex(({ type }) => type === TYPE.OPT)
  // Drop bytes after the last record: they would sit where a client expects the OPT record that we append.
  if (index < 0)
    return message.slice(0, records.at(-1)?.end ?? skipName(message, HEADER_BYTES, message.length) + 4)
  const additional = index - u16(message, 6) - u16(message, 8)
  const { start, ttlAt } = records[index]!
  if (additional < 0 || message[ttlAt] !== 0) return null
  const shorter = message.slice(0, start)
  putU16(shorter, ADDITIONAL_COUNT, additional)
  return shorter
}
