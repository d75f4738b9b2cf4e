import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { flight, localTurns, turns } from './loads.ts'

const soon = (): Promise<void> => new Promise(resolve => setImmediate(resolve))

describe('bench/loads', () => {
  it('counts calls that are too slow for the warm-up and the load to be told apart', async () => {
    let nowMs = 0
    const clock = vi.spyOn(performance, 'now').mockImplementation(() => nowMs)
    onTestFinished(() => clock.mockRestore())
    const slow = async (): Promise<void> => {
      nowMs += 30
    }
    const told = await flight(slow, 1, { seconds: 0.02, warmupSeconds: 0 })
    expect(told.perSecond).toBeCloseTo(1_000 / 30)
  })

  it('one call at a time: at least one is timed, however short the time is', async () => {
    const none = { seconds: 0, warmupSeconds: 0 }
    expect((await turns(soon, none)).p50Us).toBeGreaterThan(0)
    expect(localTurns(none).p99Us).toBeGreaterThan(0)
  })

  it('tells the bytes of results', async () => {
    let calls = 0
    const call = async (): Promise<number> => {
      calls++
      await soon()
      return 1_000
    }
    const { perSecond, gbitPerSecond } = await flight(call, 4, { seconds: 0.02, warmupSeconds: 0.005 })
    expect(calls).toBeGreaterThan(0)
    expect(gbitPerSecond).toBeCloseTo(perSecond * 8e-6)
  })
})
