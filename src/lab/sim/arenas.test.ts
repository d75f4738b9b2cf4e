import { expect, it } from 'vitest'
import { freemsg } from '../../stack/streams/mblk/alloc.ts'
import { SUPER_BLOCK_BYTES } from '../../stack/streams/mblk/arena.ts'
import { recycleArena, reserveArenas, takeArena } from './arenas.ts'

/** No lab has arenas of this size, so none is left from another test. */
const BYTES = 33 * 1024 * 1024

it('reuses a large arena without its counts, until much of it has been touched', () => {
  const arena = takeArena(BYTES)
  freemsg(arena.take(1)!)
  arena.copies.edge.calls++
  recycleArena(arena)
  expect(takeArena(BYTES) === arena).toBe(true)
  expect([arena.classes[0]!.peak, arena.copies.edge.calls]).toEqual([0, 0])

  for (const block of Array.from({ length: 200 }, () => arena.take(SUPER_BLOCK_BYTES)!)) freemsg(block)
  recycleArena(arena)
  expect(takeArena(BYTES) === arena).toBe(false)
})

it('keeps no reference to the node that has ended', () => {
  const arena = takeArena(BYTES)
  const mp = arena.take(1)!
  mp.at = { holderName: 'a queue' }
  freemsg(mp)
  recycleArena(arena)
  expect(mp.at).toBeNull()
  takeArena(BYTES)
})

it('reserves only the arenas that are lacking, and hands out none twice', () => {
  const old = takeArena(BYTES)
  recycleArena(old)
  reserveArenas([BYTES, BYTES])
  const taken = new Set([takeArena(BYTES), takeArena(BYTES), takeArena(BYTES)])
  expect([taken.size, taken.has(old)]).toEqual([3, true])
})
