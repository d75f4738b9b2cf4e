import { expect, it } from 'vitest'
import { loadShim } from '../host/shim.ts'
import { Arena } from '../streams/mblk/arena.ts'
import { shimMemory } from './shim-memory.ts'

it('moves short ranges within the arena as copyWithin does, also if they overlap', () => {
  const arena = new Arena({ sizeBytes: 2 ** 20 })
  const memory = shimMemory(loadShim(), arena, 0)
  const before = Uint8Array.from({ length: 330 }, (_, i) => i % 251)
  const from = 111
  for (let length = 0; length <= 100; length++)
    for (const distance of [-length - 1, -length, 1 - length, -1, 0, 1, length - 1, length, length + 1]) {
      arena.bytes.set(before)
      memory.move(arena.bytes, from + distance, arena.bytes, from, length)
      const expected = before.slice().copyWithin(from + distance, from, from + length)
      expect(Buffer.compare(arena.bytes.subarray(0, before.length), expected), `${length}, ${distance}`).toBe(
        0,
      )
    }
})
