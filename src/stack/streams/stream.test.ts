import { expect, it } from 'vitest'
import { makeWire } from '../driver/wire.ts'
import { freemsg } from './mblk/alloc.ts'
import { Stream } from './stream.ts'
import { numberedPacket, packetNumber } from './testing/packets.ts'
import { makeTestRuntime } from './testing/runtime.ts'

it('a message that is put back is read again, before those that wait', () => {
  const test = makeTestRuntime()
  const [near, far] = makeWire().map(end => Stream.open(test.runtime, end)) as [Stream, Stream]
  for (const number of [1, 2]) near.putmsg(numberedPacket(test.arena, number))
  test.settle()
  far.ungetmsg(far.getmsg()!)
  const read: number[] = []
  for (let mp = far.getmsg(); mp !== null; mp = far.getmsg()) {
    read.push(packetNumber(mp))
    freemsg(mp)
  }
  expect(read).toEqual([1, 2])
  test.finish()
})
