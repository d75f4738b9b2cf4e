/** The campaigns of RPC and of the store, with clients whose xids wrap within their first calls. */
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { ClientCore } from '../../src/distributed/rpc/client/core.ts'
import { atMostOnce } from '../rpc/at-most-once.ts'
import { seedsOf } from '../support/run-size.ts'
import { expectWell } from './stores.ts'

let wraps = 0

beforeEach(() => {
  wraps = 0
  const { begin } = ClientCore.prototype
  vi.spyOn(ClientCore.prototype, 'begin').mockImplementation(function (
    this: typeof ClientCore.prototype,
    ...args
  ) {
    const core = this as unknown as { issued: number; nextXid: number }
    // The random start decides between the signed and the unsigned wrap, and how far ahead it is.
    if (core.issued === 0) core.nextXid = ((core.nextXid & 0x8000_0000) - 1 - (core.nextXid & 31)) | 0
    const call = begin.apply(this, args)
    if (call !== null && core.nextXid << 1 === 0) wraps++
    return call
  })
})
afterEach(() => {
  vi.restoreAllMocks()
  expect(wraps).toBeGreaterThan(0)
})

it.each(seedsOf(4))('calls take effect at most once: seed %i', async seed => {
  for (const transport of ['udp', 'tcp'] as const) {
    const result = await atMostOnce({ seed, calls: 500, transport, session: true, restarts: 1, resets: 0 })
    expect([result.problems, result.twice]).toEqual([[], 0])
    expect(result.outcomes.ok).toBeGreaterThan(250)
  }
})

it.each(seedsOf(4))('a replicated store under faults: seed %i', seed => expectWell(seed, 'replicated'))
