import { expect, it } from 'vitest'
import { UptimeClock } from './uptime-clock.ts'

it('the time that the machine slept is made up for, once, and whole seconds of the uptime are no sleep', () => {
  const time = { awakeMs: 1_500, upSeconds: 100 }
  const clock = new UptimeClock(
    () => time.awakeMs,
    () => Math.floor(time.upSeconds),
    () => time.upSeconds * 1_000,
  )
  time.awakeMs += 900
  time.upSeconds += 1.9
  clock.catchUp()
  expect(clock.now()).toBe(2_400_000)
  time.upSeconds += 3_600
  clock.catchUp()
  const after = clock.now()
  expect(after / 1e6).toBeCloseTo(3_602, -1)
  clock.catchUp()
  time.upSeconds += 1
  clock.catchUp()
  expect(clock.now()).toBe(after)
})

it('frequent alarms share a reading of the uptime, and a sleep is found although the wall clock hides it', () => {
  const time = { awakeMs: 0, upSeconds: 100, reads: 0 }
  const upSeconds = (): number => {
    time.reads++
    return time.upSeconds
  }
  const clock = new UptimeClock(
    () => time.awakeMs,
    upSeconds,
    () => 0,
  )
  clock.catchUp()
  time.reads = 0
  time.upSeconds += 60
  for (; time.awakeMs < 100; time.awakeMs++) clock.catchUp()
  expect(time.reads).toBe(0)
  clock.catchUp()
  expect(clock.now()).toBe(60_000_000)
})
