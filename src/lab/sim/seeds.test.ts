import { expect, it } from 'vitest'
import { parseSeeds, selectShard } from './seeds.ts'

const shard = (seeds: string, PUTNEXT_SHARD: string) => selectShard(parseSeeds(seeds, ''), { PUTNEXT_SHARD })

it('reads seeds and ranges, also of billions', () => {
  expect([...shard('3-5, 205,1', '')]).toEqual([3, 4, 5, 205, 1])
  expect([...shard('1-20', '2/8')]).toEqual([2, 10, 18])
  expect(shard('1-4000000000', '8/8').at(499_999_999)).toBe(4_000_000_000)
})

it('gives each seed to one shard, or all to each if there are too few', () => {
  for (let count = 1; count <= 12; count++)
    for (let shards = 1; shards <= 12; shards++) {
      const text = `${count > 1 ? `2-${count},` : ''}80`
      const all = [...parseSeeds(text, '')]
      const parts = Array.from({ length: shards }, (_, i) => [...shard(text, `${i + 1}/${shards}`)])
      if (count < shards) expect(parts).toEqual(Array(shards).fill(all))
      else expect(parts.flat().sort((a, b) => a - b)).toEqual(all)
      expect(parts).not.toContainEqual([])
    }
})

it('refuses bad values with the form to write', () => {
  for (const bad of ['0/8', '9/8', '1/0', '2', '/8', '1.5/8', '1/2/3'])
    expect(() => shard('1', bad)).toThrow('from 1/8 to 8/8')
  for (const bad of ['', '1,', '-1', '1-', '1..5', '1e3'])
    expect(() => shard(bad, '')).toThrow('write: 1-100,205')
  expect(() => shard('5-1', '')).toThrow('write: 1-5')
})
