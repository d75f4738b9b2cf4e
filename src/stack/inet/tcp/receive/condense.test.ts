// @module-tag long
import { describe, expect, it } from 'vitest'
import { pattern } from '../../../../../test/support/inet/packets.ts'
import { makeTcpTest, type TcpTest } from '../../../../../test/support/inet/tcp/tcp-test.ts'
import { flat } from '../../../checks/testing/messages.ts'
import { allocb, freemsg } from '../../../streams/mblk/alloc.ts'
import { HEADER_BLOCK_BYTES } from '../../../streams/mblk/arena.ts'
import type { Mblk } from '../../../streams/mblk/mblk.ts'
import { HALF_PERCENT } from '../memory.ts'
import { condense, copyIntoBlocks } from './condense.ts'
import { heldBytes } from './held-bytes.ts'

/** A message of so many bytes in a block for `block` bytes. */
function message(t: TcpTest, size: number, block: number): Mblk {
  const mp = allocb(t.arena, block)!
  mp.dblk.bytes.set(pattern(size), mp.rptr)
  mp.wptr += size
  return mp
}

const SIZES = [1, 64, 255, 256, 257, 511, 512, 1_460, 2_049, 4_344, 16_639, 16_640, 60_000]

describe('inet/tcp/condense', () => {
  it('once half of the memory is in use, data fills its blocks to a quarter, or has the smallest; before, nothing is copied', () => {
    for (const inUse of [HALF_PERCENT / 2, HALF_PERCENT]) {
      const t = makeTcpTest({ arenaOptions: { sizeBytes: 4 * 1024 * 1024 } })
      t.tcp.memoryUsed = (inUse * t.tcp.settings.memoryBytes) / 100
      for (const block of [2_000, 66_000]) {
        for (const size of SIZES.filter(each => each <= block)) {
          const mp = message(t, size, block)
          const before = heldBytes(mp)
          const after = condense(t.tcp, mp, size)
          expect(flat(after)).toEqual(pattern(size))
          const most =
            inUse < HALF_PERCENT ? before : Math.max(HEADER_BLOCK_BYTES, Math.min(before, 4 * size))
          expect(heldBytes(after), `${size} bytes in ${block}`).toBeLessThanOrEqual(most)
          // Who has the right blocks keeps them.
          expect(condense(t.tcp, after, size)).toBe(after)
          freemsg(after)
        }
      }
      expect(t.counters.condensed > 0).toBe(inUse >= HALF_PERCENT)
      t.tcp.memoryUsed = 0
      t.finish()
    }
  })

  it('blocks of headers run short: data stays where it is, and larger blocks are not taken for it', () => {
    const t = makeTcpTest({ arenaOptions: { sizeBytes: 4 * 1024 * 1024 } })
    const mp = message(t, 100, 2_000)
    const hoard: Mblk[] = []
    while (t.arena.spares(1)) hoard.push(allocb(t.arena, 1)!)
    expect([condense(t.tcp, mp, 100), copyIntoBlocks(t.tcp, mp, 100, HEADER_BLOCK_BYTES)]).toEqual([mp, mp])
    expect([t.counters.condensed, t.arena.classes[1]!.inUse]).toEqual([0, 1])
    for (const each of [...hoard, mp]) freemsg(each)
    t.finish()
  })
})
