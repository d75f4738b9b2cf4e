import { expect, it } from 'vitest'
import { parseLab } from '../file/lab-file.ts'
import { ArenaMemory } from './arena-memory.ts'
import { InprocLab } from './inproc-lab.ts'
import { type NodePlace, ThisProcess } from './node-place.ts'

const MIB = 1024 * 1024

it('cuts later arenas from a few buffers, and hands out no byte twice', () => {
  const memory = new ArenaMemory()
  const sizes = [...Array<number>(32).fill(MIB), ...Array<number>(30).fill(20 * MIB), 64 * MIB, MIB]
  const parts = sizes.map(bytes => memory.take(bytes))
  expect(parts.map(({ length }) => length)).toEqual(sizes)
  // The first arenas, two slabs, and the large arena.
  expect(new Set(parts.map(({ buffer }) => buffer)).size).toBe(32 + 2 + 1)
  for (const [at, part] of parts.entries()) part[0] = part[part.length - 1] = at
  expect(parts.map(part => [part[0], part.at(-1)])).toEqual(parts.map((_, at) => [at, at]))
})

it('nodes whose arenas share a slab exchange packets, and free all their blocks', async () => {
  const inner = new ThisProcess()
  const place: NodePlace = {
    start: config => inner.start({ ...config, arena: { ...config.arena, size: MIB } }, () => {}),
    stop: name => inner.stop(name),
    kill: name => inner.kill(name),
  }
  const pair = parseLab('f', 'version: 1\nname: x\nmode: inproc\nnodes: {a: , b: }\nlinks: [a -- b]')
  await using lab = await InprocLab.start(pair, { place })
  for (let round = 0; round < 17; round++)
    for (const event of ['stop a', 'start a', 'stop b', 'start b']) await lab.happen(event)
  const [a, b] = [lab.node('a'), lab.node('b')]
  expect(a.runtime.arena.bytes.buffer === b.runtime.arena.bytes.buffer).toBe(true)
  const answer = await a.network.ping({ address: '10.77.2.2', sequence: 1, bytes: 4_000, timeoutMs: 60_000 })
  expect(answer.kind).toBe('reply')
  await lab.close()
  expect(inner.isWhole).toBe(true)
})
