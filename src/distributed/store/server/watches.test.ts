import { describe, expect, it } from 'vitest'
import { seedsOf } from '../../../../test/support/run-size.ts'
import { Prng } from '../../../stack/base/prng.ts'
import type { History } from '../state/history.ts'
import { rangeTest, type Watch, Watches } from './watches.ts'

/** A history whose latest revision changed these keys. */
function changing(keys: readonly string[]): History {
  const changeOf = (position: number): unknown => ({ now: { key: keys[position] }, before: null })
  return {
    revision: 2n,
    positionsAt: () => keys.map((_, position) => position),
    keyOf: (position: number) => keys[position],
    changeOf,
    changesAt: () => keys.map((_, position) => changeOf(position)),
  } as unknown as History
}

/** Tests every watch against every change. */
class PlainWatches {
  private readonly all = new Set<Watch>()

  add(watch: Watch): () => void {
    this.all.add(watch)
    return () => this.all.delete(watch)
  }

  publish(history: History): void {
    for (const watch of this.all) {
      const found = history.changesAt(2n).filter(({ now }) => rangeTest(watch)(now.key))
      if (found.length > 0) watch.onChanges(2n, found)
    }
  }
}

/** @returns the calls of watches, which begin and end at random, also during a call */
function callsOf(watches: Watches | PlainWatches, seed: number): string[] {
  const random = new Prng(seed)
  const word = (): string =>
    Array.from({ length: 1 + random.below(3) }, () => 'abcd'[random.below(4)]).join('')
  const calls: string[] = []
  const stops: (() => void)[] = []
  const change = (): void => {
    if (random.below(2) === 0) return stops[random.below(stops.length || 1)]?.()
    const [id, key] = [stops.length, random.below(20) === 0 ? '' : word()]
    const onChanges: Watch['onChanges'] = (_, changes) => {
      calls.push(`${id}: ${changes.map(({ now }) => now.key)}`)
      if (random.below(40) === 0) change()
    }
    stops.push(watches.add({ key, end: [`${key}z`, `${key}z`, word(), '\0'][random.below(4)]!, onChanges }))
  }
  for (let step = 0; step < 200; step++) {
    change()
    watches.publish(changing(Array.from({ length: random.below(4) }, word)))
  }
  return calls
}

describe('the watches of ranges', () => {
  it.each(seedsOf(4))('get the changes of a plain scan, in its order, seed %i', seed => {
    const calls = callsOf(new Watches(), seed)
    expect(calls.length).toBeGreaterThan(500)
    expect(calls.join('\n')).toBe(callsOf(new PlainWatches(), seed).join('\n'))
  })

  it('are not looked at for a change of another key', () => {
    const watches = new Watches()
    const touched = new Set<number>()
    for (let i = 0; i < 1_000; i++) {
      const watch = { key: `w/${i}/`, end: `w/${i}0`, onChanges: () => {} }
      watches.add(new Proxy(watch, { get: (...[, name]) => touched.add(i) && Reflect.get(watch, name) }))
    }
    touched.clear()
    watches.publish(changing(['w/500/x', 'w/6']))
    expect([...touched]).toEqual([500])
  })
})
