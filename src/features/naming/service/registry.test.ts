import { describe, expect, it, vi } from 'vitest'
import { XdrBytes } from '../../../distributed/rpc/xdr/bytes.ts'
import type { KeyValue } from '../../../distributed/store/protocol/store-types.ts'
import { encodeInstance } from './instance.ts'
import { keyOfInstance, ServiceRegistry } from './registry.ts'

const xdr = new XdrBytes()

function change(name: string, revision: bigint, priority = 0): KeyValue {
  const value = encodeInstance(xdr, {
    ...{ service: 'web', name, addresses: ['10.0.0.1'], port: 80, protocol: 'tcp', weight: 1, priority },
    ...{ health: 'well', text: {} },
  })
  const key = keyOfInstance('web', name)
  return { key, value, createRevision: revision, modRevision: revision, changes: 1n, lease: 0n }
}

describe('naming/book', () => {
  it('changes sort nothing; who asks gets a list in order, and the same one until the next change', () => {
    const book = new ServiceRegistry()
    const sorted = vi.spyOn(Array.prototype, 'sort')
    for (let i = 0; i < 100; i++) book.apply(change(`w${i}`, BigInt(i + 1), 100 - i))
    const sorts = sorted.mock.calls.length
    sorted.mockRestore()
    expect(sorts).toBe(0)
    const list = book.instancesOf('web')
    expect(list.map(({ name }) => name)).toEqual(Array.from({ length: 100 }, (_, i) => `w${99 - i}`))
    expect(book.instancesOf('web')).toBe(list)
    expect(book.services.get('web')).toBe(list)
    for (let i = 1; i < 100; i++) book.apply({ ...change(`w${i}`, 0n), createRevision: 0n })
    expect(book.services.get('web')).toEqual([book.get('web', 'w0')])
    expect(list).toHaveLength(100)
    book.apply({ ...change('w0', 0n), createRevision: 0n })
    expect([book.services.size, book.instancesOf('web'), book.get('web', 'w0')]).toEqual([0, [], null])
  })
})
