import type { BorrowedMblk } from './mblk.ts'

/** The byte at `offset` into a chain, -1 beyond its end. */
export function byteAt(mp: BorrowedMblk, offset: number): number {
  for (let bp: BorrowedMblk | null = mp; bp !== null; bp = bp.cont) {
    const have = bp.wptr - bp.rptr
    if (offset < have) return bp.bytes[bp.rptr + offset]!
    offset -= have
  }
  return -1
}
