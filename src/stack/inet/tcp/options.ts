/**
 * The options of a TCP header (RFC 9293 §3.1, RFC 7323, RFC 2018): read into the segment record, written in the order
 * in which Linux writes them. A peer's options never cause an error: a bad one is skipped and counted.
 */

import { i32, putI32, u16, viewOf } from '../../base/bytes.ts'
import type { ReadonlyBytes } from '../../base/checksum.ts'
import { SYN } from '../../base/wire.ts'
import type { TcpCounters } from './counters.ts'
import { SACK_BLOCKS_MAX, type Segment } from './segment.ts'
import { O_SACK, O_TIMESTAMPS, O_WINDOW_SCALE, ownShiftOf, scaling } from './syn-options.ts'

const END = 0
const NOP = 1
const MSS = 2
const WINDOW_SCALE = 3
const SACK_PERMITTED = 4
const SACK = 5
const TIMESTAMPS = 8

const MSS_BYTES = 4
const WINDOW_SCALE_BYTES = 3
const SACK_PERMITTED_BYTES = 2
const TIMESTAMPS_BYTES = 10
const SACK_BLOCK_BYTES = 8

/** Maximum size of the options in a header, in bytes. */
export const OPTIONS_MAX = 40
/** Bytes that {@link writeOptions} needs for timestamps: two NOPs and the option. */
export const TIMESTAMPS_ALIGNED_BYTES = 12
/**
 * Default lower bound on the peer's MSS, as in Linux. A smaller one would make us send mostly headers (CVE-2019-11479).
 */
export const MSS_FLOOR = 48
/** Maximum window scale shift (RFC 7323 §2.3). */
export const WINDOW_SCALE_MAX = 14

/** NOP, NOP, timestamps, 10: the usual layout on every segment. */
const TIMESTAMPS_WORD = (NOP << 24) | (NOP << 16) | (TIMESTAMPS << 8) | TIMESTAMPS_BYTES

/**
 * Parses the options into `seg`, whose `control` must be set. MSS, window scale and SACK-permitted apply only to a SYN,
 * SACK blocks only to other segments. If an option repeats, the first wins.
 * @param start - first byte of the options
 * @param end - one past the last byte
 * @param mssMin - a smaller MSS is raised to this value
 */
export function readOptions(
  counters: TcpCounters,
  seg: Segment,
  bytes: ReadonlyBytes,
  start: number,
  end: number,
  mssMin = MSS_FLOOR,
): void {
  seg.mss = 0
  seg.synOptions = 0
  seg.hasTimestamps = false
  seg.tsValue = 0
  seg.tsEcho = 0
  seg.sackCount = 0
  let at = start
  const view = viewOf(bytes)
  if (end - start >= TIMESTAMPS_ALIGNED_BYTES && view.getInt32(start) === TIMESTAMPS_WORD) {
    readTimestamps(seg, view, start + 2)
    at += TIMESTAMPS_ALIGNED_BYTES
  }
  if (at < end) readOptionsSlow(counters, seg, bytes, at, end)
  if (seg.mss === 0 || seg.mss >= mssMin) return
  counters['mss-clamped']++
  seg.mss = mssMin
}

function readOptionsSlow(
  counters: TcpCounters,
  seg: Segment,
  bytes: ReadonlyBytes,
  start: number,
  end: number,
): void {
  const syn = (seg.control & SYN) !== 0
  let at = start
  while (at < end) {
    const kind = bytes[at]!
    if (kind === END) return
    if (kind === NOP) {
      at++
      continue
    }
    // MUST-6, MUST-7: skip an unknown option by its length, and stop at an invalid length.
    const size = at + 1 < end ? bytes[at + 1]! : 0
    if (size < 2 || at + size > end) {
      counters['option-malformed']++
      return
    }
    if (!readOption(counters, seg, bytes, at, kind, size, syn)) counters['option-malformed']++
    at += size
  }
}

/** @returns false if the option's length is invalid for its kind */
function readOption(
  counters: TcpCounters,
  seg: Segment,
  bytes: ReadonlyBytes,
  at: number,
  kind: number,
  size: number,
  syn: boolean,
): boolean {
  switch (kind) {
    case MSS:
      if (size !== MSS_BYTES) return false
      if (syn && seg.mss === 0) seg.mss = u16(bytes, at + 2) || 1
      return true
    case WINDOW_SCALE:
      if (size !== WINDOW_SCALE_BYTES) return false
      if (syn && (seg.synOptions & O_WINDOW_SCALE) === 0)
        seg.synOptions |= scaling(clampScale(counters, bytes[at + 2]!), 0)
      return true
    case SACK_PERMITTED:
      if (size !== SACK_PERMITTED_BYTES) return false
      if (syn) seg.synOptions |= O_SACK
      return true
    case SACK:
      if (size < 2 + SACK_BLOCK_BYTES || ((size - 2) & (SACK_BLOCK_BYTES - 1)) !== 0) return false
      if (!syn && seg.sackCount === 0) readSack(counters, seg, bytes, at + 2, size - 2)
      return true
    case TIMESTAMPS:
      if (size !== TIMESTAMPS_BYTES) return false
      if (!seg.hasTimestamps) readTimestamps(seg, viewOf(bytes), at)
      return true
    default:
      return true
  }
}

function readTimestamps(seg: Segment, view: DataView, at: number): void {
  seg.hasTimestamps = true
  seg.tsValue = view.getInt32(at + 2)
  seg.tsEcho = view.getInt32(at + 6)
}

function readSack(counters: TcpCounters, seg: Segment, bytes: ReadonlyBytes, at: number, size: number): void {
  const count = Math.min(size >> 3, SACK_BLOCKS_MAX)
  for (let i = 0; i < 2 * count; i++) seg.sack[i] = i32(bytes, at + 4 * i)
  seg.sackCount = count
  counters['sack-blocks-in'] += count
}

function clampScale(counters: TcpCounters, shift: number): number {
  if (shift <= WINDOW_SCALE_MAX) return shift
  counters['window-scale-clamped']++
  return WINDOW_SCALE_MAX
}

/** The contents of the options of a SYN or SYN-ACK. One instance is reused, so a sender sets every field. */
export class OutgoingSyn {
  /** An option set (`syn-options.ts`). */
  options = 0
  mss = 0
  tsValue = 0
  tsEcho = 0
}

/**
 * Writes the options of a SYN or SYN-ACK. Leading NOPs pad each to whole words, as in Linux.
 * @returns bytes written, a multiple of 4, at most {@link OPTIONS_MAX}
 */
export function writeSynOptions(bytes: Uint8Array, at: number, syn: OutgoingSyn): number {
  const { options } = syn
  const sack = (options & O_SACK) !== 0
  let to = putWord(bytes, at, MSS, MSS_BYTES, syn.mss >> 8, syn.mss & 0xff)
  if ((options & O_TIMESTAMPS) !== 0) {
    // SACK-permitted takes the place of the padding.
    if (sack) to = putWord(bytes, to, SACK_PERMITTED, SACK_PERMITTED_BYTES, TIMESTAMPS, TIMESTAMPS_BYTES)
    else to = putWord(bytes, to, NOP, NOP, TIMESTAMPS, TIMESTAMPS_BYTES)
    putI32(bytes, to, syn.tsValue)
    putI32(bytes, to + 4, syn.tsEcho)
    to += 8
  } else if (sack) to = putWord(bytes, to, NOP, NOP, SACK_PERMITTED, SACK_PERMITTED_BYTES)
  if ((options & O_WINDOW_SCALE) !== 0)
    to = putWord(bytes, to, NOP, WINDOW_SCALE, WINDOW_SCALE_BYTES, ownShiftOf(options))
  return to - at
}

/** @returns the position after the four bytes */
function putWord(bytes: Uint8Array, at: number, a: number, b: number, c: number, d: number): number {
  bytes[at] = a
  bytes[at + 1] = b
  bytes[at + 2] = c
  bytes[at + 3] = d
  return at + 4
}

/**
 * Writes the options of a non-SYN segment.
 * @param sack - pairs of left and right edges
 * @param sackCount - number of blocks; those that do not fit are omitted
 * @returns bytes written, a multiple of 4, at most {@link OPTIONS_MAX}
 */
export function writeOptions(
  bytes: Uint8Array,
  at: number,
  timestamps: boolean,
  tsValue: number,
  tsEcho: number,
  sack: Int32Array,
  sackCount: number,
): number {
  let to = at
  if (timestamps) {
    const view = viewOf(bytes)
    view.setInt32(to, TIMESTAMPS_WORD)
    view.setInt32(to + 4, tsValue)
    view.setInt32(to + 8, tsEcho)
    to += TIMESTAMPS_ALIGNED_BYTES
  }
  const count = Math.min(sackCount, timestamps ? SACK_BLOCKS_MAX - 1 : SACK_BLOCKS_MAX)
  if (count <= 0) return to - at
  bytes[to] = bytes[to + 1] = NOP
  bytes[to + 2] = SACK
  bytes[to + 3] = 2 + SACK_BLOCK_BYTES * count
  to += 4
  for (let i = 0; i < 2 * count; i++) putI32(bytes, to + 4 * i, sack[i]!)
  return to + SACK_BLOCK_BYTES * count - at
}
