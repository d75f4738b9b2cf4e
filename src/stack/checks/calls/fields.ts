/**
 * Reads and writes the fields of a header, in network byte order. Offsets count from the start of the message, and a
 * field may span blocks.
 */
import type { ReadonlyBytes } from '../../base/checksum.ts'
import { copyBytes } from '../../streams/mblk/copy.ts'
import type { BorrowedMblk, Mblk, UniqueMblk } from '../../streams/mblk/mblk.ts'
import { readMessage } from '../../streams/mblk/pullup.ts'
import { mustBeBytes, mustBeInteger, mustFit, mustStayInBlock } from './arguments.ts'
import { type Call, misuse } from './misuse.ts'
import { checkHeld, checkNotPassed } from './ownership.ts'

/** Reads the byte at `offset` from the start of a message. */
export function getUint8(mp: BorrowedMblk, offset: number): number {
  return read(getUint8, mp, offset, 1)
}

/** Reads 16 bits in network byte order, at `offset` from the start of a message. */
export function getUint16(mp: BorrowedMblk, offset: number): number {
  return read(getUint16, mp, offset, 2)
}

/** Reads 24 bits in network byte order, at `offset` from the start of a message. */
export function getUint24(mp: BorrowedMblk, offset: number): number {
  return read(getUint24, mp, offset, 3)
}

/** Reads 32 bits in network byte order, at `offset` from the start of a message. The result is never negative. */
export function getUint32(mp: BorrowedMblk, offset: number): number {
  return read(getUint32, mp, offset, 4) >>> 0
}

/** Fills `to`, or its part from `start` to `end`, with the bytes at `offset`. The copy is counted under `stack`. */
export function getBytes(mp: BorrowedMblk, offset: number, to: Uint8Array, start = 0, end?: number): void {
  const length = checkedLength(getBytes, to, start, end)
  mustFit(getBytes, 'the message', offset, length, checkNotPassed(getBytes, mp))
  mustStayInBlock(getBytes, mp.dblk.arena, to, start, length)
  readMessage(mp, offset, to, start, length, 'stack')
}

/** Writes the byte at `offset` from the start of a message. No checksum is updated. */
export function setUint8(mp: UniqueMblk, offset: number, value: number): void {
  write(setUint8, mp, offset, 1, checkedBits(setUint8, value, 0xff))
}

/** Writes 16 bits in network byte order, at `offset` from the start of a message. No checksum is updated. */
export function setUint16(mp: UniqueMblk, offset: number, value: number): void {
  write(setUint16, mp, offset, 2, checkedBits(setUint16, value, 0xffff))
}

/**
 * Writes 24 bits in network byte order, at `offset` from the start of a message. No checksum is updated.
 * @example
 * ```js
 * import { Arena, freemsg, getUint24, messageFrom, prepend, setUint8, setUint24, setUint32 } from 'putnext/streams'
 *
 * const mp = prepend(messageFrom(new Arena(), Buffer.from('frame'), 0, 5, 'edge'), 8)
 * setUint32(mp, 0, 0x0800_0000) // the flags of VXLAN
 * setUint24(mp, 4, 5001) // the network's identifier
 * setUint8(mp, 7, 0)
 * console.log(getUint24(mp, 4))
 * freemsg(mp)
 * ```
 * Output:
 * ```text
 * 5001
 * ```
 */
export function setUint24(mp: UniqueMblk, offset: number, value: number): void {
  write(setUint24, mp, offset, 3, checkedBits(setUint24, value, 0xff_ffff))
}

/** Writes 32 bits in network byte order, at `offset` from the start of a message. No checksum is updated. */
export function setUint32(mp: UniqueMblk, offset: number, value: number): void {
  write(setUint32, mp, offset, 4, checkedBits(setUint32, value, 0xffff_ffff))
}

/** Writes `from`, or its part from `start` to `end`, at `offset`. The copy is counted under `stack`. */
export function setBytes(mp: UniqueMblk, offset: number, from: ReadonlyBytes, start = 0, end?: number): void {
  let left = checkedLength(setBytes, from, start, end)
  checkWritable(setBytes, mp, offset, left)
  for (let bp: Mblk = mp; left > 0; bp = bp.cont!) {
    const length = Math.min(left, bp.wptr - bp.rptr - offset)
    if (length > 0) {
      copyBytes(bp.dblk.arena, 'stack', bp.dblk.bytes, bp.rptr + offset, from, start, length)
      start += length
      left -= length
    }
    offset = Math.max(0, offset - (bp.wptr - bp.rptr))
  }
}

function checkedLength(call: Call, bytes: ReadonlyBytes, start: number, end = bytes?.length): number {
  mustBeBytes(call, 'the third argument', bytes)
  mustBeInteger(call, 'start', start, 0, bytes.length)
  mustBeInteger(call, 'end', end, start, bytes.length)
  return end - start
}

/** Values travel as signed integers within this file, because V8 allocates a larger number that it passes to a call. */
function checkedBits(call: Call, value: number, max: number): number {
  if (typeof value === 'number' && value >>> 0 === value && value <= max) return value | 0
  const isSigned = call === setUint32 && value < 0
  mustBeInteger(call, isSigned ? 'the value (apply ">>> 0" to a signed one)' : 'the value', value, 0, max)
  return 0
}

function read(call: Call, mp: BorrowedMblk, offset: number, length: number): number {
  mustFit(call, 'the message', offset, length, checkNotPassed(call, mp))
  let bits = 0
  for (let bp = mp, at = mp.rptr + offset; length > 0; length--) {
    for (; at >= bp.wptr; bp = bp.cont!) at += bp.cont!.rptr - bp.wptr
    bits = (bits << 8) | bp.bytes[at++]!
  }
  return bits
}

function write(call: Call, mp: Mblk, offset: number, length: number, bits: number): void {
  checkWritable(call, mp, offset, length)
  for (let bp = mp, at = mp.rptr + offset; length > 0; length--) {
    for (; at >= bp.wptr; bp = bp.cont!) at += bp.cont!.rptr - bp.wptr
    bp.dblk.bytes[at++] = bits >> (8 * (length - 1))
  }
}

/** Only the blocks with the field must be unshared: a new header usually precedes a shared payload. */
function checkWritable(call: Call, mp: Mblk, offset: number, length: number): void {
  mustFit(call, 'the message', offset, length, checkHeld(call, mp, true))
  const end = offset + length
  for (let bp = mp, start = 0; start < end; bp = bp.cont!) {
    const next = start + bp.wptr - bp.rptr
    if (bp.dblk.ref !== 1 && Math.max(start, offset) < Math.min(next, end)) {
      const remedy = end <= mp.wptr - mp.rptr ? 'unshare(mp)' : `pullupmsg(mp, ${end}) and unshare`
      const shared = `are shared with another message; call ${remedy} first, and use the result`
      const text =
        bp !== mp && mp.dblk.ref === 1
          ? `the write ends at offset ${end}, but the first block has ${mp.wptr - mp.rptr} bytes. If that block is your ` +
            `header, correct the offset or prepend more. If you mean the bytes after it: they ${shared}`
          : `the bytes at offset ${offset} ${shared}`
      throw misuse(call, null, text)
    }
    start = next
  }
}
