/**
 * The header of every journal file: `putnextj`, the format version in four bytes, four zeros, then a record with the
 * owner and the state before the file's first entry.
 */

import { putI32le } from '../../../stack/base/bytes.ts'
import { StackError } from '../../../stack/base/errors.ts'
import {
  KIND_HEADER,
  putU64,
  RECORD_HEADER_BYTES,
  readRecord,
  recordBytes,
  sealRecord,
  u32,
  u64,
} from './record.ts'

export const FORMAT_VERSION = 1
/** "putnextj" */
const MAGIC = [0x70, 0x75, 0x74, 0x6e, 0x65, 0x78, 0x74, 0x6a]
export const OWNER_BYTES_MAX = 255

/** A member's vote in an election. Candidate 0n means none. */
export interface Vote {
  readonly term: number
  readonly candidate: bigint
}

export interface FileHeader {
  /** A number unique to each journal, so that records of other journals are rejected. */
  readonly salt: number
  readonly owner: string
  /** Number of the segment; 0 in a snapshot. */
  readonly segment: number
  /** Index and term of the last entry before this file's first, or of the last entry in a snapshot. */
  readonly index: number
  readonly term: number
  readonly vote: Vote
  /** Sequence number of the next record, and the checksum of the one before. */
  readonly sequence: number
  readonly previous: number
}

/** Keep a leading byte-order mark, so that a name is read exactly as it was written. */
const utf8 = new TextDecoder('utf-8', { ignoreBOM: true })

const VERSION = 8
const RECORD = 16

// Field offsets within the header record.
const SALT = 0
const SEGMENT = 8
const INDEX = 16
const TERM = 24
const VOTE_TERM = 32
const VOTE_CANDIDATE = 40
const OWNER = 48

export function writeHeader(header: FileHeader): Uint8Array {
  const owner = new TextEncoder().encode(header.owner)
  if (owner.length > OWNER_BYTES_MAX)
    throw new StackError('ERR_BAD_ARGUMENT', `the owner's name is longer than ${OWNER_BYTES_MAX} bytes`)
  if (utf8.decode(owner) !== header.owner)
    throw new StackError(
      'ERR_BAD_ARGUMENT',
      "the owner's name has half a surrogate pair, which no file can keep",
    )
  const length = OWNER + owner.length
  const bytes = new Uint8Array(RECORD + recordBytes(length))
  bytes.set(MAGIC)
  putI32le(bytes, VERSION, FORMAT_VERSION)
  const body = bytes.subarray(RECORD + RECORD_HEADER_BYTES)
  putI32le(body, SALT, header.salt)
  putU64(body, SEGMENT, header.segment)
  putU64(body, INDEX, header.index)
  putU64(body, TERM, header.term)
  putVote(body, VOTE_TERM, header.vote)
  body.set(owner, OWNER)
  // Seed the checksum with the version, to distinguish a corrupt version field from a later version.
  sealRecord(bytes, RECORD, length, KIND_HEADER, 0, header.sequence, header.previous, FORMAT_VERSION)
  return bytes
}

/**
 * @returns null if no header is there
 * @throws StackError `ERR_NOT_SUPPORTED` for the format of a later version
 */
export function readHeader(bytes: Uint8Array): { header: FileHeader; next: number } | null {
  if (!MAGIC.every((byte, at) => bytes[at] === byte)) return null
  const record = readRecord(bytes, RECORD, FORMAT_VERSION)
  const version = u32(bytes, VERSION)
  if (version > FORMAT_VERSION && record === null)
    throw new StackError('ERR_NOT_SUPPORTED', `J14: format ${version} is newer than this program knows`, {
      hint: 'use the version of putnext that wrote it, or a later one',
    })
  if (record === null || record.kind !== KIND_HEADER || version !== FORMAT_VERSION) return null
  const body = bytes.subarray(record.start, record.end)
  const header = {
    salt: u32(body, SALT) | 0,
    owner: utf8.decode(body.subarray(OWNER)),
    segment: u64(body, SEGMENT),
    index: u64(body, INDEX),
    term: u64(body, TERM),
    vote: readVote(body, VOTE_TERM),
    sequence: record.sequence,
    previous: record.previous,
  }
  return { header, next: record.next }
}

export const VOTE_BYTES = VOTE_CANDIDATE + 8 - VOTE_TERM

export function putVote(bytes: Uint8Array, at: number, vote: Vote): void {
  putU64(bytes, at, vote.term)
  putI32le(bytes, at + 8, Number(vote.candidate & 0xffff_ffffn))
  putI32le(bytes, at + 12, Number(vote.candidate >> 32n))
}

export function readVote(bytes: Uint8Array, at: number): Vote {
  return {
    term: u64(bytes, at),
    candidate: BigInt(u32(bytes, at + 8)) | (BigInt(u32(bytes, at + 12)) << 32n),
  }
}
