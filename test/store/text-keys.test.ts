/** A key comes back as it was written, and means the same in every call. */
import { describe, expect, it } from 'vitest'
import { ifUnchanged, put, unchanged } from '../../src/distributed/cluster/steps.ts'
import { endOfPrefix, KEY_BYTES, OperationKind, type StoreClient } from '../../src/distributed/store/index.ts'
import { FULL_RANGE } from '../../src/distributed/store/protocol/requests.ts'
import { allKeys } from '../../src/features/store/backup/keys.ts'
import { StoreGroup } from './store-group.ts'

const VALUE = Uint8Array.of(1)

async function withStore(act: (store: StoreClient) => Promise<void>): Promise<void> {
  const group = await StoreGroup.open('a')
  await group.world.until(act(group.members.get('a')!.client))
}

const keysOf = (values: readonly { key: string }[]): string[] => values.map(({ key }) => key)

describe.each([
  ['guest/Zoë', Buffer.from('guest/Zoë')],
  ['\ufeff客/💀', Buffer.from('\ufeff客/💀')],
  ['é\udcff', Buffer.from([0xc3, 0xa9, 0xff])],
])('the key %j', (text, buffer) => {
  const bytes = new Uint8Array(buffer)

  it('is listed as text with its bytes, and get, range and remove find it by either', () =>
    withStore(async store => {
      for (const key of [text, bytes]) {
        await store.put(bytes, VALUE)
        const [found] = (await store.list('')).values
        expect([found!.key, found!.keyBytes]).toEqual([text, bytes])
        expect((await store.get(key))?.key).toBe(text)
        expect(keysOf((await store.list(key)).values)).toEqual([text])
        expect(keysOf((await store.range({ key })).values)).toEqual([text])
        expect(keysOf((await store.range({ key: '\0', end: key })).values)).toEqual([])
        expect(keysOf((await store.range({ key: '\0', end: endOfPrefix(key) })).values)).toEqual([text])
        expect(await store.remove(key)).toBe(true)
      }
    }))

  it('is the same in each step and result of txn', () =>
    withStore(async store => {
      const revision = await store.put(text, VALUE)
      const txn = (step: Parameters<StoreClient['txn']>[0]['success'][number]) =>
        store.txn({ compares: [unchanged(text, 0n)], success: [], failure: [step] })
      const change = {
        key: bytes,
        value: VALUE,
        lease: 0n,
        previous: true,
        keepValue: false,
        keepLease: false,
      }
      const done = [
        await txn(
          ifUnchanged(text, revision, { kind: OperationKind.RANGE, range: { ...FULL_RANGE, key: text } }),
        ),
        await txn({ kind: OperationKind.PUT, put: change }),
        await txn({ kind: OperationKind.REMOVE, remove: { key: text, end: '', previous: true } }),
      ]
      expect(done.map(({ result }) => result.results[0])).toMatchObject([
        { txn: { succeeded: true, results: [{ range: { values: [{ key: text }] } }] } },
        { put: { previous: { key: text } } },
        { remove: { previous: [{ key: text }] } },
      ])
      await store.txn({ compares: [], success: [put(text, VALUE)], failure: [] })
      const [listed] = await store.transact(one => one.list(text))
      expect([[...listed!.key], listed!.keyText]).toEqual([[...bytes], text])
    }))

  it('is text in a watch', () =>
    withStore(async store => {
      await store.put(text, 'first')
      const { value } = await store.watch(text, await store.put(text, 'second')).next()
      expect(value.changes).toMatchObject([{ now: { key: text }, before: { key: text } }])
      expect(value.changes[0].now.keyBytes).toEqual(bytes)
    }))

  it('is stored as its bytes', () =>
    withStore(async store => {
      await store.put(text, VALUE)
      const success = [{ kind: OperationKind.RANGE, range: { ...FULL_RANGE, key: '\0', end: '\0' } } as const]
      const reply = await store.api.txn({
        txn: { compares: [], success, failure: [] },
        holder: null,
        request: null,
      })
      const values = [{ key: buffer.toString('latin1') }]
      expect(reply).toMatchObject({ done: { result: { results: [{ range: { values } }] } } })
    }))
})

it('a list and a backup of several pages have each key once, in the order of their bytes', () =>
  withStore(async store => {
    const keys = ['é'.repeat(KEY_BYTES / 2), 'ë', '\uffff', '💀', '\udcfe', '\udcff']
    for (const key of keys) await store.put(key, new Uint8Array(600_000))
    expect(keysOf((await store.list('')).values)).toEqual(keys)
    const saved = []
    for await (const { key } of allKeys(store)) saved.push(key)
    expect(saved).toEqual(keys)
  }))
