import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { verdictBetween } from '../../stack/base/verdict-span.ts'
import { Deviations } from '../../stack/streams/health/deviations.ts'
import { StallWatch, type WatchedThread } from './stall-watch.ts'

let [nowMs, active] = [0, 0]
let deviations: Deviations
const watches: StallWatch[] = []

beforeEach(() => {
  deviations = new Deviations(() => 0)
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  vi.spyOn(performance, 'now').mockImplementation(() => nowMs)
  vi.spyOn(performance, 'eventLoopUtilization').mockImplementation(() => ({
    active,
    idle: 0,
    utilization: 0,
  }))
})
afterEach(() => {
  for (const watch of watches.splice(0)) watch.close()
  vi.useRealTimers()
  vi.restoreAllMocks()
})

function watch(sinceMs: number, thread: Partial<WatchedThread> = {}): StallWatch {
  watches.push(new StallWatch({ location: 'process', deviations, ...thread }, sinceMs))
  return watches.at(-1)!
}

function run(ms: number, isBusy = true): void {
  for (let left = ms; left > 0; left--) {
    nowMs++
    if (isBusy) active++
    vi.advanceTimersByTime(1)
  }
}

it('gives a short stall as a figure, and a long one as a deviation even before its timer has run', () => {
  watch(1)
  run(300)
  nowMs += 60
  run(100)
  expect(deviations.read()).toEqual({
    deviations: [],
    lateness: [],
    stalls: [{ place: 'process', sinceMs: 1, longestMs: 60 }],
  })
  nowMs += 2_025
  expect(deviations.read().deviations).toMatchObject([
    { kind: 'late', count: 1, unit: 'stall', text: expect.stringMatching(/^of 2\.0\d s during/) },
  ])
})

it.each([
  { stallMs: 90, ofMs: 200, count: 1 },
  { stallMs: 90, ofMs: 1_000, count: 0 },
  { stallMs: 40, ofMs: 100, count: 0 },
  { stallMs: 150, ofMs: 200, count: 1 },
])('counts $count for $stallMs ms of $ofMs ms in an idle process', ({ stallMs, ofMs, count }) => {
  const short = watch(1)
  run(25, false)
  nowMs += stallMs
  run(ofMs - stallMs - 25, false)
  short.stop()
  expect(deviations.read().deviations.map(one => one.count)).toEqual(count === 0 ? [] : [count])
})

it('leaves out the stalls before and after its measurement, and those of an earlier one', () => {
  const first = watch(1)
  nowMs += 3_000
  first.stop()
  const before = deviations.read()
  expect(verdictBetween(before, before).stalls).toBeUndefined()
  nowMs += 3_000
  first.close()
  const second = watch(2)
  run(500)
  second.stop()
  nowMs += 3_000
  const { deviations: found, stalls } = verdictBetween(before, deviations.read())
  expect([found, stalls]).toEqual([[], [{ place: 'process', sinceMs: 2, longestMs: 0 }]])
})

it('excuses a pause, and blames a bystander only once it has carried traffic', () => {
  let [isPaused, matters] = [true, false]
  watch(1, { isExcused: () => isPaused, matters: () => matters })
  nowMs += 5_000
  run(300)
  isPaused = false
  nowMs += 1_000
  run(300)
  expect(deviations.read()).toMatchObject({ deviations: [], stalls: [{ longestMs: 1_000 }] })
  matters = true
  expect(deviations.read().deviations).toMatchObject([{ count: 1 }])
})

it('wakes an idle process five times a second, however many nodes it has', () => {
  const isExcused = vi.fn(() => false)
  for (let i = 0; i < 50; i++) watch(1)
  watch(1, { isExcused })
  run(400, false)
  isExcused.mockClear()
  run(1_000, false)
  expect([isExcused.mock.calls.length, vi.getTimerCount()]).toEqual([5, 1])
})
