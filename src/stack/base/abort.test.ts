import { getEventListeners } from 'node:events'
import { describe, expect, it } from 'vitest'
import { unlessAborted } from './delay.ts'

describe('base/delay: waits for a signal', () => {
  it('gives the result, and leaves no listener', async () => {
    const { signal } = new AbortController()
    expect(await unlessAborted(Promise.resolve(1), undefined, signal)).toBe(1)
    expect(getEventListeners(signal, 'abort')).toEqual([])
  })

  it('throws the reason of a signal that is aborted before or during the work', async () => {
    await expect(unlessAborted(Promise.resolve(1), AbortSignal.abort('early'))).rejects.toBe('early')
    const [idle, late] = [new AbortController(), new AbortController()]
    const waiting = unlessAborted(new Promise(() => {}), idle.signal, late.signal)
    late.abort('late')
    await expect(waiting).rejects.toBe('late')
    expect(getEventListeners(idle.signal, 'abort')).toEqual([])
  })
})
