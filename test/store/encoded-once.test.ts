/** How often a command is encoded and decoded on its way from a client to three members. */
import { afterEach, expect, it, vi } from 'vitest'
import { XdrBytes } from '../../src/distributed/rpc/xdr/bytes.ts'
import { XdrOpaque } from '../../src/distributed/rpc/xdr/opaque.ts'
import { Journal } from '../../src/distributed/store/journal/journal.ts'
import { commandXdr } from '../../src/distributed/store/protocol/store-types.ts'
import { Links } from '../../src/distributed/store/raft/links.ts'
import { RaftKind } from '../../src/distributed/store/raft/raft-types.ts'
import { eachHasThreeStores, store, world } from './three-stores.ts'

eachHasThreeStores()
afterEach(() => void vi.restoreAllMocks())

it.each([
  // The leader has a single change from the call's arguments.
  { changes: 1, decodings: 2 },
  // Followers read a batch of puts where it lies.
  { changes: 50, decodings: 1 },
])(
  '$changes changes are encoded once, and journal and links get those bytes',
  async ({ changes, decodings }) => {
    await world.until(store.put('begins', 'the session'))
    await world.run(100)
    const encode = vi.spyOn(XdrBytes.prototype, 'view')
    const toBytes = vi.spyOn(XdrOpaque.prototype, 'toBytes')
    const decode = vi.spyOn(XdrBytes.prototype, 'decode')
    const append = vi.spyOn(Journal.prototype, 'append')
    const send = vi.spyOn(Links.prototype, 'send')
    await world.until(Promise.all(Array.from({ length: changes }, (_, i) => store.put(`k${i}`, 'value'))))
    await world.run(100)

    expect(encode.mock.calls.filter(([of]) => of === commandXdr)).toHaveLength(1)
    expect(decode.mock.calls.filter(([of]) => of === commandXdr)).toHaveLength(decodings)
    const made = toBytes.mock.results[0]!.value as Uint8Array
    expect(toBytes.mock.contexts[0]).toBe(encode.mock.results[0]!.value)
    const written = append.mock.calls.map(([, data]) => data)
    expect(written).toEqual([made, made, made])
    const sent = send.mock.calls
      .flatMap(([messages]) => messages)
      .flatMap(({ body }) => (body.kind === RaftKind.RAFT_APPEND ? body.append.entries : []))
    expect(sent.map(({ data }) => data === written[0])).toEqual([true, true])
  },
)
