import { expect, it } from 'vitest'
import { esballoc, freemsg } from '../../../stack/streams/mblk/alloc.ts'
import { Arena } from '../../../stack/streams/mblk/arena.ts'
import { isUnique } from '../../../stack/streams/mblk/mblk.ts'
import { blockOfConstant, markConstant } from './constant.ts'

const arena = new Arena({ sizeBytes: 1024 * 1024 })
const value = markConstant(new Uint8Array(100_000))

it("never lends a program's own buffer", () => {
  expect(blockOfConstant(arena, new Uint8Array(100_000))).toBeNull()
})

it('lets no module write to a constant, even through the last reference', () => {
  const block = blockOfConstant(arena, value)!
  expect(isUnique(block)).toBe(false)
  freemsg(block)
  const next = esballoc(arena, new Uint8Array(1), () => {})!
  expect(isUnique(next)).toBe(true)
  freemsg(next)
  arena.assertWhole()
})

it("lends at most a quarter of the arena's size at a time", () => {
  for (let round = 0; round < 2; round++) {
    const blocks = [1, 2, 3].flatMap(() => blockOfConstant(arena, value) ?? [])
    expect(blocks.length).toBe(2)
    for (const block of blocks) freemsg(block)
  }
  arena.assertWhole()
})
