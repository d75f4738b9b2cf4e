import { describe, expect, it } from 'vitest'
import type { Tun } from '../../stack/driver/tun.ts'
import type { Queue } from '../../stack/streams/queue.ts'
import { BusyPoll } from './busy-poll.ts'

/** A poll over one device. `watch` follows traffic at a time in µs, and returns for how long the loop stays awake. */
function setUp(spinUs: number): { poll: BusyPoll; watch(now: number, hadTraffic?: boolean): number } {
  let awakeUs = 0
  const stayAwake = (_port: number, us: number): void => {
    awakeUs = us
  }
  const state = { active: false, host: { shim: { stayAwake } } }
  const recent = [0]
  const poll = new BusyPoll(spinUs)
  poll.devices.push({ state, stream: { runtime: { recent } } } as unknown as Queue<Tun>)
  const watch = (now: number, hadTraffic = true): number => {
    recent[0] = now
    state.active ||= hadTraffic
    awakeUs = 0
    poll.watch()
    return awakeUs
  }
  return { poll, watch }
}

describe('node/busy-poll, by the event loop', () => {
  it('stays awake only after traffic, and never if polling is off', () => {
    const { watch } = setUp(100)
    expect([watch(1), watch(2, false), setUp(0).watch(1)]).toEqual([300, 0, 0])
  })

  it.each([
    ['goes on while packets come in time', 200, 1_000],
    ['pauses while they come late', 400, 15],
  ])('%s', (_name, afterUs, expected) => {
    const { poll, watch } = setUp(100)
    let watches = 0
    for (let i = 1; i <= 1_000; i++) {
      if (watch(i * 1_000) > 0) watches++
      poll.endWatch(i * 1_000 + afterUs)
    }
    expect(watches).toBe(expected)
  })
})
