import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { measureLatency, measureLocalCall, measureThroughput, unlessStarved } from './loads.ts'

const soon = (): Promise<void> => new Promise(resolve => setImmediate(resolve))

describe('bench/loads', () => {
  it('counts calls that are too slow for the warm-up and the load to be told apart', async () => {
    let nowMs = 0
    const clock = vi.spyOn(performance, 'now').mockImplementation(() => nowMs)
    onTestFinished(() => clock.mockRestore())
    const slow = async (): Promise<void> => {
      nowMs += 30
    }
    const reported = await measureThroughput(slow, 1, { seconds: 0.02, warmupSeconds: 0 })
    expect(reported.perSecond).toBeCloseTo(1_000 / 30)
  })

  it('one call at a time: at least one is timed, however short the time is', async () => {
    const none = { seconds: 0, warmupSeconds: 0 }
    expect((await measureLatency(soon, none)).p50Us).toBeGreaterThan(0)
    expect(measureLocalCall(none).p99Us).toBeGreaterThan(0)
  })

  it.each([
    [{ count: 5 }, { seconds: 1 }, Number.NaN],
    [{ count: 6 }, { seconds: 1 }, 7],
    [{ received: 2 }, { seconds: 1 }, Number.NaN],
    [{ calls: 900, seconds: 0.1 }, { seconds: 1 }, Number.NaN],
    [{ calls: 1 }, { seconds: 0.1 }, 7],
    [{ calls: 1 }, { seconds: 0.1, isTrial: false }, Number.NaN],
  ])('a load with %o of %o has the speeds %d, and keeps its counts', (counts, planned, speed) => {
    const result = (value: number) => ({ ...counts, lost: 3, gbitPerSecond: value, p50Us: value })
    expect(unlessStarved(result(7), { ...planned, warmupSeconds: 0 })).toEqual(result(speed))
  })

  it('a single round trip is missing, unless it is a trial', async () => {
    expect((await measureLatency(soon, { seconds: 0, warmupSeconds: 0, isTrial: false })).p50Us).toBeNaN()
  })

  it.each([
    [400, Number.NaN],
    [100, 10],
  ])('a second of calls in flight that take %d ms has the rate %d', async (ms, rate) => {
    let nowMs = 0
    const clock = vi.spyOn(performance, 'now').mockImplementation(() => nowMs)
    onTestFinished(() => clock.mockRestore())
    const call = async (): Promise<number> => (nowMs += ms)
    expect((await measureThroughput(call, 1, { seconds: 1, warmupSeconds: 0 })).perSecond).toBe(rate)
  })

  it('tells the bytes of results', async () => {
    let calls = 0
    const call = async (): Promise<number> => {
      calls++
      await soon()
      return 1_000
    }
    const { perSecond, gbitPerSecond } = await measureThroughput(call, 4, {
      seconds: 0.02,
      warmupSeconds: 0.005,
    })
    expect(calls).toBeGreaterThan(0)
    expect(gbitPerSecond).toBeCloseTo(perSecond * 8e-6)
  })
})
