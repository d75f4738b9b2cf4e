import { getEventListeners } from 'node:events'
import { describe, expect, it } from 'vitest'
import { backoff, pause } from './delay.ts'
import { instant, ManualClock } from './time.ts'
import { Timers } from './timers.ts'

const newTime = () => ({ clock: new ManualClock(), timers: new Timers(() => {}) })

describe('a pause', () => {
  it('ends after its time, and leaves no listener', async () => {
    const time = newTime()
    const { signal } = new AbortController()
    const pauses = [pause(time, 5, signal), pause(time, 5)]
    expect(time.timers.pollAt()).toBe(5_000)
    time.timers.expire(instant(5_000))
    await Promise.all(pauses)
    expect(getEventListeners(signal, 'abort')).toEqual([])
  })

  it.each(['before', 'during'])('ends if the signal aborts %s it, and leaves no timer', async when => {
    const time = newTime()
    const stop = new AbortController()
    if (when === 'before') stop.abort()
    const paused = pause(time, 5, stop.signal)
    stop.abort()
    expect(time.timers.pollAt()).toBeNull()
    await paused
  })
})

it('a backoff doubles up to its limit, and stays there however many failures follow', () => {
  const failures = [0, 1, 2, 3, 32, 5_000]
  expect(failures.map(count => backoff(250, 1_500, count))).toEqual([250, 500, 1_000, 1_500, 1_500, 1_500])
})
