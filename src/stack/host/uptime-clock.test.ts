import { expect, it } from 'vitest'
import { UptimeClock } from './uptime-clock.ts'

it('the time that the machine slept is made up for, once, and whole seconds of the uptime are no sleep', () => {
  const time = { awakeMs: 1_500, upSeconds: 100 }
  const clock = new UptimeClock(
    () => time.awakeMs,
    () => Math.floor(time.upSeconds),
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
