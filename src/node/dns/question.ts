/**
 * Parses a query in one pass without allocating: RFC 1035 §4.1, and the size and version of RFC 6891. One object serves
 * a whole server.
 */

import { u16 } from '../../stack/base/bytes.ts'
import {
  CLASS_IN,
  FLAG,
  HEADER_BYTES,
  LABEL_BYTES_MAX,
  LOWER,
  NAME_BYTES_MAX,
  OPCODE_MASK,
  OPT_BYTES,
  RCODE,
  TYPE,
  UDP_BYTES_MIN,
} from './constants.ts'

/** Maximum records in a query besides its question. More than a few indicate an attack. */
const RECORDS_MAX = 8
const FNV_BASIS = 0x811c9dc5
const FNV_PRIME = 0x01000193

export class DnsQuestion {
  /** Where the name begins, and where the question ends. */
  nameAt = 0
  end = 0
  type = 0
  /** Hash of name and type, ignoring case. */
  hash = 0
  hasEdns = false
  /** Whether the query requests DNSSEC signatures. The bit is echoed in the answer (RFC 3225). */
  isDnssecOk = false
  /** Largest answer that the client accepts over UDP, in bytes. */
  udpBytes = UDP_BYTES_MIN

  /**
   * Reads the bytes from `at` to `end`.
   * @returns a code of {@link RCODE}; -1 if the message is not a query and must not be answered
   */
  read(bytes: Uint8Array, at: number, end: number): number {
    this.hasEdns = false
    this.isDnssecOk = false
    this.udpBytes = UDP_BYTES_MIN
    this.end = at + HEADER_BYTES
    this.nameAt = this.end
    if (end - at < HEADER_BYTES) return -1
    const flags = u16(bytes, at + 2)
    if ((flags & FLAG.QR) !== 0) return -1
    if ((flags & OPCODE_MASK) !== 0) return RCODE.NOTIMP
    if (u16(bytes, at + 4) !== 1 || !this.readName(bytes, this.nameAt, end)) return RCODE.FORMERR
    const records = u16(bytes, at + 6) + u16(bytes, at + 8) + u16(bytes, at + 10)
    const rcode = records === 0 ? RCODE.NOERROR : this.readRecords(bytes, end, records)
    if (rcode !== RCODE.NOERROR) return rcode
    // RFC 5936 §2.2.1: zone transfers are refused, and not forwarded.
    const isTransfer = this.type === TYPE.AXFR || this.type === TYPE.IXFR
    return u16(bytes, this.end - 2) === CLASS_IN && !isTransfer ? RCODE.NOERROR : RCODE.REFUSED
  }

  private readName(bytes: Uint8Array, from: number, end: number): boolean {
    let at = from
    let hash = FNV_BASIS
    for (;;) {
      if (at + 5 > end || at - from >= NAME_BYTES_MAX) return false
      const length = bytes[at]!
      // Reject compression pointers: no earlier name exists to point to.
      if (length > LABEL_BYTES_MAX) return false
      const next = at + 1 + length
      if (length > 0 && next + 5 > end) return false
      for (; at < next; at++) hash = Math.imul(hash ^ LOWER[bytes[at]!]!, FNV_PRIME)
      if (length === 0) break
    }
    this.type = u16(bytes, at)
    // Keep the hash a small integer, so that a Map need not box it.
    this.hash = Math.imul(hash ^ this.type, FNV_PRIME) >>> 2
    this.end = at + 4
    return true
  }

  private readRecords(bytes: Uint8Array, end: number, records: number): number {
    if (records > RECORDS_MAX) return RCODE.FORMERR
    let at = this.end
    let version = 0
    for (let i = 0; i < records; i++) {
      const nameAt = at
      at = skipName(bytes, at, end)
      if (at < 0 || at + 10 > end) return RCODE.FORMERR
      if (u16(bytes, at) === TYPE.OPT) {
        if (this.hasEdns || bytes[nameAt] !== 0) return RCODE.FORMERR
        this.hasEdns = true
        this.udpBytes = Math.max(UDP_BYTES_MIN, u16(bytes, at + 2))
        version = bytes[at + 5]!
        this.isDnssecOk = (bytes[at + 6]! & 0x80) !== 0
      }
      at += 10 + u16(bytes, at + 8)
      if (at > end) return RCODE.FORMERR
    }
    return version === 0 ? RCODE.NOERROR : RCODE.BADVERS
  }

  /** Bytes that the EDNS record takes in an answer; 0 without EDNS. */
  get optBytes(): number {
    return this.hasEdns ? OPT_BYTES : 0
  }
}

/** @returns the offset after the name; -1 if the name does not end */
export function skipName(bytes: Uint8Array, from: number, end: number): number {
  for (let at = from; at < end;) {
    const length = bytes[at]!
    if (length === 0) return at + 1
    if (length >= 0xc0) return at + 2 <= end ? at + 2 : -1
    if (length > LABEL_BYTES_MAX) return -1
    at += 1 + length
  }
  return -1
}
