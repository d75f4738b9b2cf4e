/**
 * Records, of which segments and snapshots of a journal are made. Numbers are little-endian:
 *
 * ```
 *  0  4  CRC32C over the rest, begun with the journal's salt
 *  4  4  the CRC32C of the record before
 *  8  4  bytes of the body
 * 12  4  kind in the lowest byte; above it, how many records of the same flush stand before this one
 * 16  6  sequence number
 * 22  2  check of the 18 bytes before it, begun with the salt
 * 24     the body, then zeros to a multiple of 8
 * ```
 *
 * A record says which one stands before it, so that each can be checked alone: what is found behind damage tells whether it came later.
 * The check of the header keeps that search short: whatever programs store, almost none of it is taken for a record whose body has to be read.
 */

import { i32le, putI32le } from '../../../stack/base/bytes.ts'
import { crc32c } from '../../../stack/base/crc32c.ts'

export const RECORD_HEADER_BYTES = 24
export const RECORD_ALIGNMENT = 8
/** Most records in one flush: the position field has 24 bits. */
export const FLUSH_RECORDS_MAX = 2 ** 24 - 1

/** The first record of every file. */
export const KIND_HEADER = 1
export const KIND_ENTRY = 2
/** Discards all entries from an index on. */
export const KIND_TRUNCATE = 3
export const KIND_VOTE = 4
/** The entries before an index are in a snapshot. */
export const KIND_SNAPSHOT = 5
/** The journal was closed cleanly: everything before is durable. */
export const KIND_CLOSED = 6
/** Records of a snapshot: one of its parts, and its end. */
export const KIND_PART = 7
export const KIND_END = 8
/** Record of the mark file: where the log ended when it was last idle. */
export const KIND_MARK = 9
/** The log once had the entries up to this index, but the disk has lost them. */
export const KIND_LOST = 10

const KIND_MAX = KIND_LOST
const WORD = 2 ** 32

const CRC = 0
const PREVIOUS = 4
const LENGTH = 8
const KIND = 12
const SEQUENCE = 16
const CHECK = 22

/** A record and its location. */
export interface JournalRecord {
  readonly kind: number
  readonly sequence: number
  /** The sequence number of the first record of its flush. */
  readonly flush: number
  readonly crc: number
  readonly previous: number
  /** Offsets of the body's start and end, and of the next record. */
  readonly start: number
  readonly end: number
  readonly next: number
}

export const recordBytes = (bodyBytes: number): number => padded(RECORD_HEADER_BYTES + bodyBytes)
const padded = (bytes: number): number => (bytes + RECORD_ALIGNMENT - 1) & -RECORD_ALIGNMENT

export const u32 = (bytes: Uint8Array, at: number): number => i32le(bytes, at) >>> 0

/** Reads an integer below 2^53. Larger ones are never written. */
export const u64 = (bytes: Uint8Array, at: number): number => u32(bytes, at) + u32(bytes, at + 4) * WORD

export function putU64(bytes: Uint8Array, at: number, value: number): void {
  putI32le(bytes, at, value % WORD)
  putI32le(bytes, at + 4, Math.floor(value / WORD))
}

/**
 * Writes the header of a record whose body is already in place.
 * @param at - offset of the header
 * @param position - number of earlier records in the same flush
 * @returns the record's checksum, which the next record refers to
 */
export function sealRecord(
  bytes: Uint8Array,
  at: number,
  bodyBytes: number,
  kind: number,
  position: number,
  sequence: number,
  previous: number,
  salt: number,
): number {
  const end = at + RECORD_HEADER_BYTES + bodyBytes
  putI32le(bytes, at + PREVIOUS, previous)
  putI32le(bytes, at + LENGTH, bodyBytes)
  putI32le(bytes, at + KIND, kind | (position << 8))
  putU64(bytes, at + SEQUENCE, sequence)
  const check = headerCheck(bytes, at, salt)
  bytes[at + CHECK] = check
  bytes[at + CHECK + 1] = check >>> 8
  bytes.fill(0, end, at + recordBytes(bodyBytes))
  const crc = crc32c(bytes, at + PREVIOUS, end, salt)
  putI32le(bytes, at + CRC, crc)
  return crc
}

const headerCheck = (bytes: Uint8Array, at: number, salt: number): number =>
  crc32c(bytes, at + PREVIOUS, at + CHECK, salt) & 0xffff

/** @returns null unless a complete, intact record of this journal is at `at` */
export function readRecord(bytes: Uint8Array, at: number, salt: number): JournalRecord | null {
  if (at + RECORD_HEADER_BYTES > bytes.length) return null
  const length = u32(bytes, at + LENGTH)
  const end = at + RECORD_HEADER_BYTES + length
  const word = u32(bytes, at + KIND)
  const kind = word & 0xff
  if (end > bytes.length || kind === 0 || kind > KIND_MAX) return null
  if (headerCheck(bytes, at, salt) !== (bytes[at + CHECK]! | (bytes[at + CHECK + 1]! << 8))) return null
  const crc = u32(bytes, at + CRC) | 0
  if (crc32c(bytes, at + PREVIOUS, end, salt) !== crc) return null
  const sequence = u32(bytes, at + SEQUENCE) + (bytes[at + 20]! | (bytes[at + 21]! << 8)) * WORD
  return {
    kind,
    sequence,
    flush: sequence - (word >>> 8),
    crc,
    previous: u32(bytes, at + PREVIOUS) | 0,
    start: at + RECORD_HEADER_BYTES,
    end,
    next: at + recordBytes(length),
  }
}
