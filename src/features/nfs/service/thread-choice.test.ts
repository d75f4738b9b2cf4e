import { expect, it } from 'vitest'
import { ThreadChoice } from './thread-choice.ts'

it('nfs/spot: calls to a file system that makes callers wait twice go to the pool, until it is fast again', async () => {
  let nowMs = 0
  const location = new ThreadChoice(() => nowMs)
  const call = (tookMs: number): Promise<string> => {
    const done = (where: string) => (): string => {
      nowMs += tookMs
      return where
    }
    return location.call(done('spot'), async () => done('pool')())
  }
  const endpoints: string[] = []
  for (const tookMs of [1, 50, 1, 50, 50, 50, 1, 1]) endpoints.push(await call(tookMs))
  expect(endpoints).toEqual(['spot', 'spot', 'spot', 'spot', 'spot', 'pool', 'pool', 'spot'])
})

it('nfs/spot: a call that fails counts, too', async () => {
  let nowMs = 0
  const location = new ThreadChoice(() => nowMs)
  const fail = (): never => {
    nowMs += 50
    throw new Error('no room')
  }
  for (let i = 0; i < 2; i++) await expect(location.call(fail, async () => 'pool')).rejects.toThrow('no room')
  expect(await location.call(fail, async () => 'pool')).toBe('pool')
})
