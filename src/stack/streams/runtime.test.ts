import { describe, expect, it } from 'vitest'
import { Prng, type Random } from '../base/prng.ts'
import { after, ManualClock, milliseconds } from '../base/time.ts'
import { Timer } from '../base/timers.ts'
import { CheckedRuntime } from '../checks/runtime.ts'
import { makeTestRuntime } from '../checks/testing/runtime.ts'
import { Arena } from './mblk/arena.ts'
import { putnext } from './putnext.ts'
import { qenable } from './queue.ts'
import type { Runtime } from './runtime.ts'
import { Stream } from './stream.ts'

describe('streams/runtime: the time of a turn', () => {
  it('a turn asks the clock once, and what runs in it reads that', () => {
    const t = makeTestRuntime()
    const { runtime } = t
    t.clock.advance(milliseconds(5))
    expect(runtime.recent[0]).toBe(0)
    runtime.turn()
    expect(runtime.recent[0]).toBe(5_000)
    t.clock.advance(milliseconds(1))
    runtime.refresh()
    expect(runtime.recent[0]).toBe(6_000)
    t.finish()
  })

  it('what waits goes before a deadline that is due, and what the deadline causes goes in the same turn', () => {
    const t = makeTestRuntime()
    const { runtime } = t
    const order: string[] = []
    const stream = Stream.open(runtime, {
      name: 'order',
      driver: true,
      hiwat: 1,
      lowat: 1,
      open: () => null,
      close: () => {},
      read: { put: putnext },
      write: { put: putnext, service: () => void order.push('service') },
    })
    const timer = new Timer(() => {
      order.push('deadline')
      qenable(stream.bottom.other)
    })
    runtime.timers.arm(timer, t.clock.now())
    qenable(stream.bottom.other)
    expect(runtime.turn()).toBe(false)
    expect(order).toEqual(['service', 'deadline', 'service'])
    t.finish()
  })

  it('a turn after an exchange goes by the time that the device left, deadlines included', () => {
    const t = makeTestRuntime()
    const { runtime } = t
    const due: number[] = []
    const timer = new Timer(now => void due.push(now))
    runtime.timers.arm(timer, after(t.clock.now(), milliseconds(2)))
    runtime.recent[0] = 1_999
    runtime.nextTurn()
    expect(due).toEqual([])
    runtime.recent[0] = 2_001
    runtime.nextTurn()
    expect(due).toEqual([2_001])
    t.finish()
  })
})

describe('streams/runtime: identity', () => {
  const words = (random: Random): number[] => Array.from({ length: 4 }, () => random.int32())

  it('two starts with one seed have the same chances, and are not the same', () => {
    const arena = new Arena({ sizeBytes: 1024 * 1024 })
    const start = (): Runtime => new CheckedRuntime({ arena, clock: new ManualClock(), random: new Prng(7) })
    const [one, two] = [start(), start()]
    expect(words(one.random)).toEqual(words(two.random))
    expect(words(one.identity)).not.toEqual(words(two.identity))
  })

  it('a simulation says who it is', () => {
    const arena = new Arena({ sizeBytes: 1024 * 1024 })
    const life = (number: number): Runtime =>
      new CheckedRuntime({ arena, clock: new ManualClock(), random: new Prng(7), identity: new Prng(number) })
    const first = words(life(1).identity)
    expect(words(life(1).identity)).toEqual(first)
    expect(words(life(2).identity)).not.toEqual(first)
  })
})
