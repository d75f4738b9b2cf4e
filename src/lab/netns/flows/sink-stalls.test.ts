import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import type { OpenSink } from '../../../node/flows/orders.ts'
import { SinkStalls } from './sink-stalls.ts'

let nowMs = 0

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })
  vi.spyOn(performance, 'now').mockImplementation(() => nowMs)
})
afterEach(() => {
  vi.useRealTimers()
  vi.restoreAllMocks()
})

function makeSink(): OpenSink {
  let end = (): void => {}
  const done = new Promise<void>(resolve => (end = resolve))
  return { done, drain: () => done, close: async () => end() }
}

function run(ms: number): void {
  for (let left = ms; left > 0; left--) {
    nowMs++
    vi.advanceTimersByTime(1)
  }
}

it('reports each long stall while a sink is open, also one just before its end', async () => {
  const kinds: string[] = []
  const stalls = new SinkStalls(({ kind }) => kinds.push(kind))
  nowMs += 5_000
  const [first, second] = [stalls.watch(makeSink()), stalls.watch(makeSink())]
  run(1_000)
  nowMs += 60
  run(100)
  expect(kinds).toEqual([])

  await first.close()
  nowMs += 500
  run(100)
  expect(kinds).toEqual(['late'])

  nowMs += 500
  await second.close()
  expect([kinds, vi.getTimerCount()]).toEqual([['late', 'late'], 0])
})
