import { afterEach, beforeEach, expect, it } from 'vitest'
import { declareCounters, NO_MEMORY, PROTOCOL, plainCounters } from '../../stack/base/counters.ts'
import { seconds } from '../../stack/base/time.ts'
import { numberedPacket } from '../../stack/checks/testing/packets.ts'
import { makeTestRuntime, type TestRuntime } from '../../stack/checks/testing/runtime.ts'
import { holdWireEnd, makeWire } from '../../stack/driver/wire.ts'
import { definePacketModule } from '../../stack/packet/define.ts'
import { allocb, freemsg } from '../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../stack/streams/mblk/mblk.ts'
import { putnext } from '../../stack/streams/putnext.ts'
import { canputnext, putq } from '../../stack/streams/queue.ts'
import { Stream } from '../../stack/streams/stream.ts'

let near: TestRuntime
let far: TestRuntime
let out: Stream
let into: Stream

beforeEach(() => {
  near = makeTestRuntime({ arenaOptions: { sizeBytes: 16 * 1024 * 1024 } })
  far = makeTestRuntime({ arenaOptions: { sizeBytes: 16 * 1024 * 1024 } })
  const [one, other] = makeWire()
  out = Stream.open(near.runtime, one, { name: 'out' })
  into = Stream.open(far.runtime, other, { name: 'in' })
})
afterEach(() => {
  for (const stream of [out, into]) stream.close()
  for (const test of [near, far]) test.finish()
})

const found = ({ runtime }: TestRuntime): string[] =>
  runtime.deviations.read().deviations.map(({ kind, place, count }) => `${kind} ${place} ${count}`)

function withoutMemory({ arena }: TestRuntime, work: () => void): void {
  const all: Mblk[] = []
  for (let mp = allocb(arena, 1); mp !== null; mp = allocb(arena, 1)) all.push(mp)
  work()
  for (const mp of all) freemsg(mp)
}

it('keeps the counts of a stream that has closed', () => {
  const declared = declareCounters({ 'no-buffers': NO_MEMORY, 'receive-full': PROTOCOL })
  const counters = near.runtime.drops.counters(declared, out.bottom)
  expect(found(near)).toEqual([])
  counters['no-buffers'] += 3
  counters['receive-full'] += 5
  out.close()
  near.advance(seconds(2))
  expect(found(near)).toEqual(['memory out 3'])
  counters['no-buffers']++
  expect(found(near)).toEqual(['memory out 3'])
})

it('keeps the counts of a part that has ended, and then stops reading them', () => {
  const { drops } = near.runtime
  const counters = drops.counters(declareCounters({ lost: NO_MEMORY }), 'dns')
  drops.release(counters)
  counters.lost++
  expect(found(near)).toEqual(['memory dns 1'])
  counters.lost++
  expect(found(near)).toEqual(['memory dns 1'])
})

it('compiles neither a counter without a class, nor a limit that nobody reads', () => {
  // @ts-expect-error: a number is no class
  declareCounters({ lost: 0 })
  // @ts-expect-error: only the runtime makes the counters of limits
  plainCounters(declareCounters({ lost: NO_MEMORY }))
  expect(plainCounters(declareCounters({ lost: PROTOCOL }))).toEqual({ lost: 0 })
})

it('names the receiver of a wire for lack of memory, unless it is paused', () => {
  withoutMemory(far, () => {
    out.putmsg(numberedPacket(near.arena, 0))
    holdWireEnd(into)
    out.putmsg(numberedPacket(near.arena, 1))
  })
  expect([found(near), found(far)]).toEqual([[], ['memory in 1']])
})

it('reports a packet module that finds no memory, but not its own drops', () => {
  let isFirst = true
  const down: Parameters<typeof definePacketModule>[0]['down'] = packet => {
    packet.drop(isFirst ? 'mine' : 'no-memory')
    isFirst = false
  }
  out.push(definePacketModule({ name: 'edit', down }))
  for (const number of [0, 1]) out.putmsg(numberedPacket(near.arena, number))
  expect(found(near)).toEqual(['memory out/edit 1'])
})

it.each([
  ['a burst', ['overrun out 1']],
  ['a pause', []],
  ['a module', []],
])('judges a link that is full because of %s', (reason, expected) => {
  const [read, write] = [{ put: putnext }, { put: putq, service() {} }]
  if (reason === 'a pause') holdWireEnd(into)
  if (reason === 'a module')
    out.push({ name: 'slow', hiwat: 1, lowat: 0, open() {}, close() {}, read, write })
  const q = out.top.other
  for (let i = 0; i < 10_000 && canputnext(q); i++) putnext(q, numberedPacket(near.arena, i))
  expect(canputnext(q)).toBe(false)
  near.runtime.drops.countOverrun(q)
  expect(found(near)).toEqual(expected)
})
