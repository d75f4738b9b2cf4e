import { afterEach, beforeEach, expect, it } from 'vitest'
import { Prng } from '../../base/prng.ts'
import { copyBytes } from '../../checks/calls/messages.ts'
import { freemsg } from './alloc.ts'
import { Arena, SUPER_BLOCK_BYTES } from './arena.ts'
import type { Mblk } from './mblk.ts'

/** Number of super blocks in the test's arena. */
const SUPERS = 8
let arena: Arena
beforeEach(() => {
  arena = new Arena({ sizeBytes: 1024 * 1024, poison: true })
})
afterEach(() => arena.assertWhole())

function takeAll(size: number): Mblk[] {
  const taken: Mblk[] = []
  for (let mp = arena.take(size); mp !== null; mp = arena.take(size)) taken.push(mp)
  return taken
}

it('each size can use all super blocks, and the statistics show them as used', () => {
  const holder = { holderName: 'test' }
  for (const [size, parts] of [
    [4_224, 15],
    [9_128, 7],
    [16_512, 4],
    [32_896, 2],
    [65_664, 1],
  ] as const) {
    const taken = takeAll(size)
    for (const mp of taken) mp.at = holder
    expect([taken.length, arena.blocksInUse]).toEqual([SUPERS * parts, SUPERS * parts])
    expect([arena.classes[2]!.inUse, arena.isLow, arena.spares(size)]).toEqual([SUPERS, true, false])
    expect(arena.mainHolder()).toEqual({ name: 'test', percent: 100 })
    taken.forEach(freemsg)
  }
  expect(arena.classes[2]).toMatchObject({ peak: SUPERS, exhausted: 5 })
})

it('blocks never overlap, in any order of allocating and freeing', () => {
  const random = new Prng(1)
  const below = (limit: number): number => (random.int32() >>> 0) % limit
  const held: Mblk[] = []
  for (let i = 0; i < 3_000; i++) {
    const size = 2_049 + below(2_000 << below(6))
    const mp = below(2) === 0 ? arena.take(size) : null
    if (mp === null) {
      held.splice(below(held.length || 1), 1).forEach(freemsg)
      continue
    }
    const { base, lim } = mp.dblk
    const overlaps = held.some(({ dblk }) => dblk.base < lim && base < dblk.lim)
    expect([lim - base >= size, base % 64, overlaps]).toEqual([true, 0, false])
    held.push(mp)
  }
  held.forEach(freemsg)
  const whole = takeAll(SUPER_BLOCK_BYTES)
  expect(whole).toHaveLength(SUPERS)
  whole.forEach(freemsg)
})

it("a module's copy may fill a medium block, and may not reach the next", () => {
  const copyInto = (mp: Mblk, length: number): void =>
    copyBytes(arena, 'stack', arena.bytes, mp.wptr, new Uint8Array(length), 0, length)
  for (const size of [4_416, SUPER_BLOCK_BYTES]) {
    const taken = takeAll(size)
    for (const mp of taken) copyInto(mp, size)
    expect(() => copyInto(taken[1]!, size + 1)).toThrow('the block')
    taken.forEach(freemsg)
  }
})
