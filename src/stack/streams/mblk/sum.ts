/** The Internet checksum of a chain. The result is the same however the bytes are split into blocks. */
import { addSum, swapSum } from '../../base/checksum.ts'
import type { BorrowedMblk } from './mblk.ts'

/** Minimum length in bytes for which calling `Memory.sum` (native, if the shim is present) pays off. */
const LONG_BYTES = 192

/**
 * Computes the Internet checksum's partial sum over `length` bytes of a message, starting at `offset`.
 * @param mp - borrowed; a chain with at least `offset + length` bytes
 * @param sum - folded partial sum to start from
 * @returns the folded partial sum
 * @see RFC 1071 §2 for why an odd start swaps the halves
 */
export function sumMessage(mp: BorrowedMblk, offset: number, length: number, sum = 0): number {
  const memory = mp.dblk.arena.memory
  const first = mp.rptr + offset
  if (length >= LONG_BYTES && first + length <= mp.wptr)
    return addSum(sum, memory.sum(mp.bytes, first, first + length, 0))
  let odd = false
  for (let bp: BorrowedMblk | null = mp; bp !== null && length > 0; bp = bp.cont) {
    const have = bp.wptr - bp.rptr
    if (offset >= have) {
      offset -= have
      continue
    }
    const start = bp.rptr + offset
    const part = Math.min(length, have - offset)
    const partSum =
      part >= LONG_BYTES ? memory.sum(bp.bytes, start, start + part, 0) : shortSum(bp, start, start + part)
    sum = addSum(sum, odd ? swapSum(partSum) : partSum)
    if ((part & 1) === 1) odd = !odd
    length -= part
    offset = 0
  }
  return sum
}

function shortSum({ bytes, dblk: { arena } }: BorrowedMblk, start: number, end: number): number {
  let sum = 0
  let i = start
  for (const last = bytes === arena.bytes ? end - 4 : -1; i <= last; i += 4) {
    const word = arena.view.getInt32(i)
    sum += (word >>> 16) + (word & 0xffff)
  }
  for (; i < end - 1; i += 2) sum += (bytes[i]! << 8) | bytes[i + 1]!
  if (i < end) sum += bytes[i]! << 8
  return sum
}
