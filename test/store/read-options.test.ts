/** Each option of a read is honoured or refused. */
import { readFileSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import {
  connectStore,
  SortOrder,
  SortTarget,
  type StoreClient,
  type StoreReadOptions,
} from '../../src/distributed/store/index.ts'
import { World } from '../../src/entry/sim.ts'
import { routerConfig, storeConfig } from './site.ts'

/** With their values, these take more than one of the client's own pages. */
const KEYS = Array.from({ length: 250 }, (_, i) => `orders/${1_000 + i}`)

describe('store: the options of a read', () => {
  const world = new World()
  let store: StoreClient
  const list = (options: unknown) => world.until(store.list('orders/', options as StoreReadOptions))
  const listKeys = async (options: unknown) => (await list(options)).values.map(({ key }) => key)

  beforeAll(async () => {
    await world.start(storeConfig(1))
    store = await world.until(connectStore(await world.start(routerConfig(1)), { address: '10.0.1.2' }))
    await world.until(Promise.all(['a', ...KEYS, 'z'].map(key => store.put(key, new Uint8Array(2_000)))))
  })
  afterAll(() => world.end())

  it.each([-1n, -1, 0, undefined])('returns all keys with the limit %s', async limit => {
    const { values, count, more } = await list({ limit })
    expect([values.length, count, more]).toEqual([250, 250n, false])
  })

  it('accepts a whole number as the limit, and leaves out what is undefined', async () => {
    expect(await listKeys({ limit: 3, key: undefined, end: undefined })).toEqual(KEYS.slice(0, 3))
    expect(await listKeys({ limit: 2, order: SortOrder.SORT_DESCENDING, end: KEYS[9] })).toEqual([
      KEYS[8],
      KEYS[7],
    ])
    expect(await listKeys({ bytes: 200, revision: -1n })).toEqual([KEYS[0]])
  })

  it.each<[unknown, string, string]>([
    [{ limt: 3n }, 'unknown option "limt"', 'limit'],
    [{ reverse: true }, 'unknown option "reverse"', 'order: SortOrder.SORT_DESCENDING'],
    [{ limit: 1.5 }, '"limit" cannot be 1.5', 'whole number'],
    [{ limit: '3' }, `"limit" cannot be '3'`, 'whole number'],
    [
      { order: 'descend' },
      `"order" cannot be 'descend'`,
      'SortOrder.SORT_ASCENDING, SortOrder.SORT_DESCENDING',
    ],
    [{ target: 5 }, '"target" cannot be 5', 'SortTarget.SORT_MOD'],
    [{ revision: 3 }, '"revision" cannot be 3', 'bigint'],
    [{ keysOnly: 'no' }, `"keysOnly" cannot be 'no'`, 'true or false'],
    [{ bytes: -1 }, '"bytes" cannot be -1', 'whole number'],
    [{ bytes: 200, order: SortOrder.SORT_DESCENDING }, 'only in ascending order of keys', 'limit'],
    [{ bytes: 200, target: SortTarget.SORT_MOD }, 'only in ascending order of keys', 'limit'],
    [10, 'options as an object', '{ limit: 10 }'],
  ])('refuses %o, and says what to write', async (given, message, hint) => {
    const options = given as StoreReadOptions
    const error = {
      code: 'ERR_BAD_ARGUMENT',
      message: expect.stringContaining(message),
      hint: expect.stringContaining(hint),
    }
    for (const read of [
      () => store.list('orders/', options),
      () => store.range(options),
      () => store.look(options),
    ])
      await expect(world.until<unknown>(read())).rejects.toMatchObject(error)
  })

  it("reads each key once with the manual's recipe for pages", async () => {
    const page = readFileSync(new URL('../../docs/distributed/cluster.md', import.meta.url), 'utf8')
    const recipe = /### Read keys in pages.*?```js\n(.*?)```/s.exec(page)![1]!
    const logged: string[] = []
    const run = new Function('store', 'console', `return (async () => {${recipe}})()`)
    await world.until(run(store, { log: (key: string) => logged.push(key) }))
    expect(logged).toEqual(KEYS)
  })
})
