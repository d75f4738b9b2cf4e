import { expect, it } from 'vitest'
import type { RpcCaller } from '../../../../distributed/rpc/stub-types.ts'
import { StoreClient } from '../../../../distributed/store/client/client.ts'
import { StoreV1Client } from '../../../../distributed/store/protocol/store-types.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { retrying } from './retrying-store.ts'

function storeThat(answer: () => unknown) {
  const seen = { calls: 0, notes: [] as string[] }
  const call = async (): Promise<unknown> => {
    seen.calls++
    return answer()
  }
  const follower = {
    out: { note: (text: string) => seen.notes.push(text) },
    signal: new AbortController().signal,
  }
  return { seen, store: new StoreClient(new StoreV1Client(retrying({ call } as RpcCaller, follower, 300))) }
}

it('a watch without a leader warns once, and gives up in the end', async () => {
  const { store, seen } = storeThat(() => ({ isTold: false, refusal: 'not-leader' }))
  const failure = { message: expect.stringContaining('the store was away for 0.3 s'), mayHaveRun: false }
  await expect(store.watch('', 1n).next()).rejects.toMatchObject(failure)
  expect(seen.calls).toBeGreaterThan(1)
  expect(seen.notes).toEqual([expect.stringContaining('may be old')])
})

it('neither waits for a store that has never answered, nor repeats a change', async () => {
  const none = storeThat(() => Promise.reject(new StackError('ERR_CONN_REFUSED', 'n1 has no store')))
  await expect(none.store.watch('', 1n).next()).rejects.toThrow('n1 has no store')
  const leaderless = storeThat(() => ({ isDone: false, refusal: 'not-leader' }))
  await expect(leaderless.store.put('k', 'v')).rejects.toMatchObject({ reason: 'not-leader' })
  expect([none.seen, leaderless.seen]).toEqual(Array(2).fill({ calls: 1, notes: [] }))
})
