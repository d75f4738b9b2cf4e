import { afterEach, expect, it, vi } from 'vitest'

const MIB = 1024 * 1024

afterEach(() => {
  vi.unstubAllGlobals()
  vi.doUnmock('node:fs')
})

/** A new process with that limit on its addresses, in which only `room` buffers can be made. */
async function processWith(limit: string, room = Number.POSITIVE_INFINITY, overcommit = 0) {
  vi.resetModules()
  vi.doMock('node:fs', () => ({
    readFileSync: (path: string) =>
      path.endsWith('/limits') ? `Max address space   ${limit}   unlimited   bytes\n` : `${overcommit}\n`,
  }))
  const { takeArenaMemory } = await import('./arenas.ts')
  let made = 0
  vi.stubGlobal(
    'Uint8Array',
    new Proxy(Uint8Array, {
      construct(target, [bytes]) {
        if (made++ === room) throw new RangeError('Array buffer allocation failed')
        return new target(bytes)
      },
    }),
  )
  return { take: takeArenaMemory, made: () => made }
}

it('gives each arena a whole buffer of its own, whatever sizes take turns', async () => {
  const { take } = await processWith('unlimited')
  const sizes = Array.from({ length: 60 }, (_, at) => (1 + (at % (at < 30 ? 2 : 6))) * MIB)
  const parts = sizes.map(bytes => take(bytes + 63))
  expect(parts.map(({ length, buffer }) => [length, buffer.byteLength])).toEqual(sizes.map(one => [one, one]))
  expect(new Set(parts.map(({ buffer }) => buffer)).size).toBe(sizes.length)
})

it.each([
  ['in growing batches of at most 512 MiB', 'unlimited', undefined, [1, 4, 4, 4, 12, 12]],
  ['one by one if its addresses are limited', '4000000000', undefined, [1, 2, 3, 4, 5, 6]],
  ['one by one after a batch has failed', 'unlimited', 2, [1, 4, 5, 6, 7, 8]],
])('a process gets arenas %s', async (_, limit, room, counts) => {
  const { take, made } = await processWith(limit, room)
  expect(counts.map(() => take(64 * MIB).length && made())).toEqual(counts)
})

it('makes no spares on a machine without overcommit', async () => {
  const { take, made } = await processWith('unlimited', undefined, 2)
  expect([1, 2, 3].map(() => take(MIB).length && made())).toEqual([1, 2, 3])
})
