import { expect, it } from 'vitest'
import { Prng } from './prng.ts'
import { Pacer, runStepsSync, type Steps, sortInSteps } from './steps.ts'
import type { Clock, Instant } from './time.ts'
import { Timers } from './timers.ts'

it('sorts as Array.sort does, equal items in their order', () => {
  const random = new Prng(1)
  const items = Array.from({ length: 20_000 }, (_, place) => ({ place, number: random.below(500) }))
  const compare = (a: { number: number }, b: { number: number }): number => a.number - b.number
  const placesOf = (sorted: typeof items): string => sorted.map(({ place }) => place).join()
  expect(placesOf(runStepsSync(sortInSteps(items, compare)))).toBe(placesOf([...items].sort(compare)))
  expect([...sortInSteps(items, compare)].length).toBeGreaterThan(4)
})

it('slow computations take turns, one step in each, and a cancelled one cleans up', async () => {
  let now = 0
  const timers = new Timers(() => {})
  const pacer = Pacer.forNode({ clock: { now: () => now as Instant } as Clock, timers })
  let done = ''
  function* slow(name: string): Steps<string> {
    try {
      for (let step = 0; step < 3; step++) {
        done += name
        now += 5_000
        yield
      }
      return name
    } finally {
      done += name.toUpperCase()
    }
  }
  const results = Promise.allSettled([
    pacer.run(slow('a')),
    pacer.runLater(slow('b'), () => done.includes('b')),
  ])
  while (!timers.idle) {
    done += ' '
    now = timers.pollAt()!
    timers.expire(now as Instant)
  }
  expect(done).toBe('a a b a BA')
  expect(await results).toMatchObject([{ value: 'a' }, { status: 'rejected' }])
})
