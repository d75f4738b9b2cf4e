/** How long the records of an answer may be cached. */

import { u16 } from '../../stack/base/bytes.ts'
import { RCODE, TYPE } from './constants.ts'
import { parseRecords } from './records.ts'

const TTL_SECONDS_MAX = 3_600
/**
 * Minimum size of an SOA record from its TTL on, in bytes: TTL, length, two root names and five numbers (RFC 1035
 * §3.3.13).
 */
const SOA_BYTES_MIN = 4 + 2 + 2 + 20

/** @param answer - without an OPT record @returns seconds; 0 if it must not be cached */
export function shortestTtl(answer: Uint8Array): number {
  const rcode = answer[3]! & 15
  if (rcode !== RCODE.NOERROR && rcode !== RCODE.NXDOMAIN) return 0
  const records = parseRecords(answer) ?? []
  const answers = u16(answer, 6)
  const soa = records
    .slice(answers)
    .find(({ type, ttlAt, end }) => type === TYPE.SOA && end - ttlAt >= SOA_BYTES_MIN)
  // RFC 2308 §5: a negative answer is cached only with an SOA record, and for no longer than its last field says.
  if (soa === undefined && (answers === 0 || rcode === RCODE.NXDOMAIN)) return 0
  const negative = soa === undefined ? TTL_SECONDS_MAX : secondsAt(answer, soa.end - 4)
  return Math.min(TTL_SECONDS_MAX, negative, ...records.map(({ ttlAt }) => secondsAt(answer, ttlAt)))
}

/** Reads a TTL. A value with the highest bit set counts as 0 (RFC 2181 §8). */
const secondsAt = (answer: Uint8Array, at: number): number =>
  answer[at]! > 127 ? 0 : u16(answer, at) * 65_536 + u16(answer, at + 2)

/** Returns a copy of an answer with its TTLs reduced by its time in the cache. @param answer - without an OPT record */
export function aged(answer: Uint8Array, seconds: number): Uint8Array {
  const copy = answer.slice()
  for (const { ttlAt } of (seconds === 0 ? null : parseRecords(copy)) ?? []) {
    const left = Math.max(0, secondsAt(copy, ttlAt) - seconds)
    for (let i = 0; i < 4; i++) copy[ttlAt + i] = left >>> (24 - 8 * i)
  }
  return copy
}
