import { createHmac } from 'node:crypto'
import { describe, expect, it } from 'vitest'
import { makeTestRuntime } from '../../../stack/checks/testing/runtime.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { messageBytes } from '../../../stack/streams/mblk/message.ts'
import { messageFrom, readMessage } from '../../../stack/streams/mblk/pullup.ts'
import type { Stream } from '../../../stack/streams/stream.ts'
import { integrityModule } from './integrity.ts'
import { ReplayGuard, SENDERS_MAX, SKEW_MS, WINDOW_PACKETS } from './replay-guard.ts'

const SECRET = 'only for this test'
const IPV4 = Buffer.concat([
  Buffer.from('4500001900002001401100000a0000010a000002', 'hex'),
  Buffer.from('hello'),
])
const IPV6 = Buffer.concat([
  Buffer.from('6000000000051140', 'hex'),
  Buffer.alloc(32, 7),
  Buffer.from('hello'),
])

const { runtime } = makeTestRuntime()

function end(secret = SECRET) {
  const driver = { name: 'wire' }
  const state = integrityModule.open({ stream: { runtime, driver } as Stream } as never, { secret })
  const through = (step: (mp: Mblk) => Mblk | null) => (bytes: Buffer) => {
    const mp = step(messageFrom(runtime.arena, bytes, 0, bytes.length, 'stack')!)
    if (mp === null) return null
    const result = Buffer.alloc(messageBytes(mp))
    readMessage(mp, 0, result, 0, result.length, 'stack')
    freemsg(mp)
    return result
  }
  return {
    state,
    counters: state.counters,
    send: through(mp => state.protect(mp)),
    receive: through(mp => state.verify(mp)),
  }
}

describe('the module integrity', () => {
  it('goes on as a new sender when its sequence numbers run out', () => {
    const [b, a] = [end(), end()]
    b.receive(a.send(IPV4)!)
    a.state['sequence'] = 2 ** 32 - 3
    for (let i = 0; i < 5; i++) expect(b.receive(a.send(IPV4)!)).toEqual(IPV4)
  })

  it.each([
    [20, IPV4],
    [40, IPV6],
  ])(
    'leaves a packet readable behind a header of %i bytes, and refuses any change of it',
    (header, packet) => {
      const [b, a] = [end(), end()]
      const wire = a.send(packet)!
      expect(wire.subarray(header + 32)).toEqual(packet)
      const hash = createHmac('sha256', SECRET)
        .update(wire.subarray(header + 16))
        .digest()
      expect(wire.subarray(header, header + 16)).toEqual(hash.subarray(0, 16))
      for (let at = header; at < wire.length; at++)
        b.receive(Buffer.from(wire.map((byte, i) => (i === at ? byte ^ 1 : byte))))
      expect(b.counters).toMatchObject({ accepted: 0, altered: wire.length - header })
      expect(b.receive(wire)).toEqual(packet)
    },
  )

  it('refuses packets that are repeated, reflected, unprotected, or made with another secret', () => {
    const [b, a] = [end(), end()]
    const [first, second] = [a.send(IPV4)!, a.send(IPV4)!]
    for (const wire of [second, first, first, second, b.send(IPV4)!, IPV4, end(`not ${SECRET}`).send(IPV4)!])
      b.receive(wire)
    expect(b.counters).toMatchObject({ accepted: 2, replayed: 3, unprotected: 1, altered: 1 })
  })
})

describe('the guard against replay', () => {
  it('refuses packets from before its start, from far away in time, and from behind its window', () => {
    const guard = new ReplayGuard(1_000)
    expect(guard.admit(1, 1, 999, 1_000)).toBe('stale')
    expect(guard.admit(1, 1, 1_001 + SKEW_MS, 1_000)).toBe('stale')
    expect(guard.admit(1, 1, 1_000, 1_001 + SKEW_MS)).toBe('stale')
    const admit = (sequence: number) => guard.admit(1, sequence, 1_000, 1_000)
    expect([1, WINDOW_PACKETS + 1, 1, 2, 2].map(admit)).toEqual([null, null, 'replayed', null, 'replayed'])
  })

  it('accepts packets again, and each once, when a clock that was ahead at its start is set back', () => {
    const [aheadMs, nowMs] = [7_200_000, 1_000]
    const guard = new ReplayGuard(aheadMs)
    expect(guard.admit(1, 1, aheadMs, aheadMs)).toBeNull()
    expect([2, 1, 2, 1].map(sender => guard.admit(sender, 2, nowMs, nowMs))).toEqual([
      null,
      null,
      'replayed',
      'replayed',
    ])
    expect(guard.admit(1, 1, aheadMs, aheadMs)).toBe('stale')
  })

  it('forgets a sender only when its packets are stale, even if the clock then goes back', () => {
    const guard = new ReplayGuard(0)
    for (let sender = 0; sender < SENDERS_MAX; sender++) guard.admit(sender, 1, 0, 0)
    expect(guard.admit(-1, 1, SKEW_MS, SKEW_MS)).toBe('too-many-senders')
    expect(guard.admit(-1, 1, SKEW_MS, SKEW_MS + 1)).toBeNull()
    expect(guard.admit(0, 1, 0, 0)).toBe('stale')
  })
})
