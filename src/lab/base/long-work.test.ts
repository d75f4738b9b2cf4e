import { describe, expect, it } from 'vitest'
import { stepThrough } from './long-work.ts'

describe('lab/long-work', () => {
  it('reports its progress only after a silence', async () => {
    const lines: string[] = []
    let nowMs = 0
    const work = { say: (text: string) => void lines.push(text) }
    const take = (ms: number): void => {
      nowMs += ms
    }
    await stepThrough([100, 100, 1_900, 100, 2_000, 100], 'are made', work, take, () => nowMs)
    expect(lines).toEqual(['3 of 6 are made', '5 of 6 are made'])
  })

  it('notices an interrupt between two steps', async () => {
    const interrupt = new AbortController()
    const done: number[] = []
    const steps = stepThrough([1, 2, 3], 'are made', { signal: interrupt.signal }, item => {
      done.push(item)
      setImmediate(() => interrupt.abort(new Error('interrupted')))
    })
    await expect(steps).rejects.toThrow('interrupted')
    expect(done).toEqual([1])
  })
})
