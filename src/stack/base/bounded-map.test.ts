import { describe, expect, it } from 'vitest'
import { BoundedMap, RecentMap } from './bounded-map.ts'

describe('BoundedMap', () => {
  it('drops the key that was added first, even if it was read or set again', () => {
    const map = new BoundedMap<string, number>(2).set('a', 1).set('b', 2).set('a', 3)
    expect([map.get('a'), map.size]).toEqual([3, 2])
    expect([...map.set('c', 4).keys()]).toEqual(['b', 'c'])
  })

  it('keeps a key that was made the newest', () => {
    const map = new BoundedMap<string, number>(2)
    for (const key of ['a', 'b', 'a', 'c']) map.setNewest(key, 0)
    expect([...map.keys()]).toEqual(['a', 'c'])
  })
})

describe('RecentMap', () => {
  it('drops the older half at once', () => {
    const map = new RecentMap<number, number>(2)
    const keys = [1, 2, 3, 4, 5]
    for (const key of keys) map.set(key, key)
    expect(keys.map(key => map.get(key))).toEqual([undefined, undefined, 3, 4, 5])
  })
})
