import { expect, it } from 'vitest'
import { numberedPacket, packetNumber } from '../checks/testing/packets.ts'
import { makeTestRuntime } from '../checks/testing/runtime.ts'
import { freemsg } from './mblk/alloc.ts'
import { putnext, qreply } from './putnext.ts'
import { Stream } from './stream.ts'

it('a message that is put back is read again, before those that wait', () => {
  const test = makeTestRuntime()
  const stream = Stream.open(test.runtime, {
    name: 'echo',
    driver: true,
    hiwat: 1_000,
    lowat: 100,
    open: () => null,
    close: () => {},
    read: { put: putnext },
    write: { put: qreply },
  })
  for (const number of [1, 2]) stream.putmsg(numberedPacket(test.arena, number))
  test.settle()
  stream.ungetmsg(stream.getmsg()!)
  const read: number[] = []
  for (let mp = stream.getmsg(); mp !== null; mp = stream.getmsg()) {
    read.push(packetNumber(mp))
    freemsg(mp)
  }
  expect(read).toEqual([1, 2])
  test.finish()
})
