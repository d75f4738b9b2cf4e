import { expect, it } from 'vitest'
import { freemsg } from '../streams/mblk/alloc.ts'
import { Arena, HEADROOM_BYTES, SUPER_BLOCK_BYTES } from '../streams/mblk/arena.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import { messageBytes } from '../streams/mblk/message.ts'
import { messageFrom, readMessage } from '../streams/mblk/pullup.ts'
import { appendInput, messageOfParts, type UnusedBytes } from './connection-bytes.ts'

const makeArena = (): Arena => new Arena({ sizeBytes: 4 * 1024 * 1024, poison: true })

it('collects a long record with few copies, and changes no input that a module has kept', () => {
  const arena = makeArena()
  const record = Buffer.alloc(200_000, 'a long record')
  const input: UnusedBytes = { unused: Buffer.alloc(0), spareBytes: 0 }
  const kept: Buffer[] = []
  for (let at = 0; at < record.length; at += 1_000) {
    const mp = messageFrom(arena, record, at, at + 1_000, 'edge')!
    appendInput(input, mp)
    freemsg(mp)
    kept.push(input.unused)
  }
  expect(kept.every((bytes, i) => bytes.equals(record.subarray(0, (i + 1) * 1_000)))).toBe(true)
  expect(Buffer.from(input.unused.buffer, record.length).some(byte => byte !== 0)).toBe(false)
  expect(arena.copies.stack.bytes).toBeLessThan(3 * record.length)
})

it('copies short output once, and long output not at all', () => {
  const arena = makeArena()
  const sizes = [0, 100_000, 4, 40_000, 0, ...new Array<number>(10).fill(15_000)]
  const parts = sizes.map((size, at) => Buffer.alloc(size, `part ${at};`))
  const mp = messageOfParts(arena, parts)!
  for (let bp: Mblk | null = mp; bp !== null; bp = bp.cont)
    expect(bp.wptr - bp.rptr).toBeLessThanOrEqual(SUPER_BLOCK_BYTES - HEADROOM_BYTES)
  const output = Buffer.alloc(messageBytes(mp))
  readMessage(mp, 0, output, 0, output.length, 'edge')
  freemsg(mp)
  expect(output.equals(Buffer.concat(parts))).toBe(true)
  expect(arena.copies.stack.bytes).toBe(150_004)
  arena.assertWhole()
})

it('copies the part of a long output that exceeds the limit of adopted memory', () => {
  const arena = makeArena()
  const part = Buffer.alloc(1_500_000, 'a long output')
  const mp = messageOfParts(arena, [part])!
  const output = Buffer.alloc(messageBytes(mp))
  readMessage(mp, 0, output, 0, output.length, 'edge')
  freemsg(mp)
  expect(output.equals(part)).toBe(true)
  arena.assertWhole()
})
