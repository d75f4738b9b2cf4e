import { describe, expect, it } from 'vitest'
import { Pace } from '../../streams/health/pace.ts'
import { Lateness } from './lateness.ts'

/** A link of `delayUs` whose traffic has begun with an exact second. */
function link(delayUs: number, isWarm = true) {
  const state = { now: 1e6, late: 0, resumedAt: 0, readsOften: false }
  const pace = new Pace(() => state.resumedAt)
  const lateness = new Lateness({
    excuses: (from, to) => pace.excuses(from, to),
    onLate: ({ packets }) => void (state.late += packets),
  })
  const send = (packets: number, gapUs: number, lateUs: number, waitUs = 0): void => {
    for (let i = 0; i < packets; i++, state.now += gapUs) {
      lateness.enter(1, waitUs, delayUs, state.now)
      lateness.leave(1, lateUs, state.now)
      if (state.readsOften) lateness.read(state.now)
    }
  }
  if (isWarm) send(100, 1e4, 0)
  return { state, send, lateness, read: () => lateness.read(state.now) }
}

describe('impair/lateness', () => {
  it.each([
    [1_000, 500, false],
    [1_000, 1_000, true],
    [100_000, 5_000, false],
    [100_000, 10_000, true],
  ])('two seconds on a link of %i µs, each packet %i µs late: reported %s', (delayUs, lateUs, isLate) => {
    const { state, send, read } = link(delayUs)
    send(2_000, 1e3, lateUs)
    expect(read()).toMatchObject({ packets: 2_100, maxUs: lateUs })
    expect(state.late > 0).toBe(isLate)
  })

  it('counts the wait before a read', () => {
    const { state, send } = link(1_000)
    send(2_000, 1e3, 0, 1_200)
    expect(state.late).toBeGreaterThan(0)
  })

  it('reports a stall at once, even after an exact hour, and stops when it is over', () => {
    const { state, send } = link(10_000)
    send(36_000, 1e5, 0)
    send(1, 1e4, 1e6)
    expect(state.late).toBe(1)
    send(1_000, 1e4, 100)
    expect(state.late).toBe(1)
  })

  it('counts a late wake-up twice in the cable, but a stall only once', () => {
    const meanOf = (lateUs: number): number => {
      const { lateness, send, read } = link(1_000, false)
      lateness.wakesTwice = true
      send(99, 1, lateUs)
      send(1, 1, 30_000)
      return read().meanUs
    }
    expect([meanOf(1_000), meanOf(0)]).toEqual([2_480, 500])
  })

  it('gives the same result however often it is read', () => {
    const results = [false, true].map(readsOften => {
      const { state, send, read } = link(1_000)
      state.readsOften = readsOften
      for (let i = 0; i < 40; i++) send(70, 1e3, (i % 5) * 700)
      return { ...read(), late: state.late }
    })
    expect(results[0]!.late).toBeGreaterThan(0)
    expect(results[1]).toEqual(results[0])
  })

  it('forgives the first packets, and a hiccup', () => {
    const { state, send } = link(1_000, false)
    send(4, 1e4, 200_000)
    state.now += 1e6
    send(100, 1e3, 8_000)
    send(1_000, 1e3, 100)
    send(10, 1e3, 10_000)
    send(1_000, 1e3, 100)
    expect(state.late).toBe(0)
  })

  it("leaves out a pause of the user's, but not the time after it", () => {
    const { state, send, read } = link(1_000)
    state.resumedAt = state.now += 5e6
    send(100, 10, 5e6)
    state.now += 1e6
    expect([state.late, read().maxUs]).toEqual([0, 0])
    send(1, 10, 1e6)
    expect(state.late).toBe(1)
  })
})
