import { afterEach, describe, expect, it } from 'vitest'
import { milliseconds } from '../base/time.ts'
import { makeTestRuntime, type TestRuntime } from '../checks/testing/runtime.ts'
import { freemsg } from '../streams/mblk/alloc.ts'
import { type Mblk, OFFLOAD_CSUM_NEEDED, OFFLOAD_GSO_TCP4, OFFLOAD_GSO_UDP } from '../streams/mblk/mblk.ts'
import { messageBytes } from '../streams/mblk/message.ts'
import { messageFrom } from '../streams/mblk/pullup.ts'
import { enableok, noenable, qenable } from '../streams/queue.ts'
import { Stream } from '../streams/stream.ts'
import { bypassModule } from './bypass.ts'
import { SLOTS } from './slots.ts'
import { makeWire } from './wire.ts'

const runtimes: TestRuntime[] = []
afterEach(() => {
  for (const test of runtimes) for (const stream of [...test.runtime.streams]) stream.close()
  for (const test of runtimes.splice(0)) test.finish()
})

/** Cables in a row, as those of a lab; the files are memory of this process. */
function cables(count: number, { isAlive = true, room = { files: Infinity, slots: Infinity } } = {}) {
  const test = makeTestRuntime({ arenaOptions: { sizeBytes: 64 * 1024 * 1024 } })
  runtimes.push(test)
  const files = new Map<string, Uint8Array>()
  const map = (path: string, size: number): Uint8Array | null => {
    if (!files.has(path) && files.size >= room.files) return null
    const file = files.get(path) ?? new Uint8Array(size)
    files.set(path, file)
    return file
  }
  const info = bypassModule({ map, reserve: () => room.slots-- > 0, own: 7, isAlive: () => isAlive })
  const ends = Array.from({ length: count }, (_, i) =>
    makeWire({ frames: true }).map((driver, end) => {
      const stream = Stream.open(test.runtime, driver)
      stream.push(info, { folder: '/memory', out: 2 * i + end, in: 2 * i + 1 - end })
      return stream
    }),
  ).flat()
  return { test, ends }
}

const SIZE = 60_000

/** An Ethernet frame with a super-segment of TCP, whose last byte tells which one it is. */
function frame(stream: Stream, fill: number, size = SIZE): Mblk {
  const bytes = new Uint8Array(size).fill(fill)
  bytes.set([8, 0, 0x45], 12)
  bytes[14 + 20 + 12] = 0x50
  const mp = messageFrom(stream.runtime.arena, bytes, 0, size, 'edge')!
  mp.offload = OFFLOAD_CSUM_NEEDED | OFFLOAD_GSO_TCP4
  mp.csumStart = 34
  mp.csumOffset = 16
  mp.gsoSize = 1_448
  return mp
}

function lastByte(mp: Mblk): number {
  let bp = mp
  while (bp.cont !== null) bp = bp.cont
  return bp.bytes[bp.wptr - 1]!
}

/** Takes all frames. @returns what the last byte of each is */
function takeAll(stream: Stream): number[] {
  const got: number[] = []
  for (let mp = stream.getmsg(); mp !== null; mp = stream.getmsg()) {
    got.push(lastByte(mp))
    freemsg(mp)
  }
  return got
}

const countersOf = (stream: Stream): Record<string, number> =>
  (stream.bottom.next!.state as { counters: Record<string, number> }).counters

describe('driver/bypass', () => {
  it('copies a large frame once, and its offload fields arrive with it', () => {
    const { test, ends } = cables(1)
    const [a, b] = ends as [Stream, Stream]
    a.putmsg(frame(a, 5))
    test.settle()
    const got = b.getmsg()!
    expect([messageBytes(got), lastByte(got)]).toEqual([SIZE, 5])
    const { offload, csumStart, csumOffset, gsoSize } = got
    expect({ offload, csumStart, csumOffset, gsoSize }).toEqual({
      offload: OFFLOAD_CSUM_NEEDED | OFFLOAD_GSO_TCP4,
      ...{ csumStart: 34, csumOffset: 16, gsoSize: 1_448 },
    })
    expect(test.arena.copies.link.bytes).toBe(SIZE)
    freemsg(got)
  })

  it('keeps the order of large and small frames', () => {
    const { test, ends } = cables(1)
    const [a, b] = ends as [Stream, Stream]
    const sizes = [100, SIZE, SIZE, 100, SIZE, 100, 100]
    for (const [i, size] of sizes.entries()) a.putmsg(frame(a, i, size))
    test.settle()
    expect(takeAll(b)).toEqual([0, 1, 2, 3, 4, 5, 6])
  })

  it('carries a UDP GSO packet in one piece', () => {
    const { test, ends } = cables(1)
    const [a, b] = ends as [Stream, Stream]
    const mp = frame(a, 7)
    mp.dblk.bytes.set([(SIZE - 34) >> 8, (SIZE - 34) & 0xff], mp.rptr + 38)
    Object.assign(mp, { offload: OFFLOAD_CSUM_NEEDED | OFFLOAD_GSO_UDP, csumOffset: 6 })
    a.putmsg(mp)
    test.settle()
    expect(takeAll(b)).toEqual([7])
    expect(countersOf(a)).toMatchObject({ 'frames-out': 1 })
  })

  it('passes a frame on where it lies, and its slot is free when the last reader is done', () => {
    const { test, ends } = cables(2)
    const [a, b, c, d] = ends as [Stream, Stream, Stream, Stream]
    for (let i = 0; i < 3 * SLOTS; i++) {
      a.putmsg(frame(a, i & 0xff))
      test.settle()
      c.putmsg(b.getmsg()!)
      test.settle()
      expect(takeAll(d)).toEqual([i & 0xff])
    }
    expect(test.arena.copies.link.bytes).toBe(3 * SLOTS * SIZE)
    expect(countersOf(c)).toMatchObject({ 'frames-passed-on': 3 * SLOTS })
    expect(countersOf(a)).toMatchObject({ 'no-slot': 0 })
  })

  it('reserves only the slots that it needs, sends by the device and reports it when refused, and tries again', () => {
    const room = { files: 2, slots: 2 }
    const { test, ends } = cables(1, { room })
    const [a, b] = ends as [Stream, Stream]
    const burst = (...fills: number[]): void => {
      for (const fill of fills) a.putmsg(frame(a, fill))
      test.settle()
      expect(takeAll(b)).toEqual(fills)
    }
    for (const fill of [1, 2, 3]) burst(fill)
    expect([room.slots, test.runtime.deviations.read().deviations]).toEqual([1, []])
    burst(4, 5, 6, 7)
    expect(countersOf(a)).toMatchObject({ 'frames-out': 5, 'no-slot': 2 })
    expect(test.runtime.deviations.read().deviations).toMatchObject([{ kind: 'cpu', count: 1 }])
    room.slots = 2
    test.advance(milliseconds(1_000))
    burst(8, 9, 10, 11)
    expect(countersOf(a)).toMatchObject({ 'frames-out': 9, 'no-slot': 2 })
  })

  it.each([0, 1])('carries frames both ways and reports it, with room for %i of its two files', files => {
    const { test, ends } = cables(1, { room: { files, slots: SLOTS } })
    for (const end of ends) end.putmsg(frame(end, 5))
    test.settle()
    expect(ends.map(takeAll)).toEqual([[5], [5]])
    expect(ends.map(end => countersOf(end)['frames-out'])).toEqual([files, 0])
    expect(test.runtime.deviations.read().deviations[0]).toMatchObject({ kind: 'cpu' })
  })

  it('sends by the device when no slot is free', () => {
    const { test, ends } = cables(1)
    const [a, b] = ends as [Stream, Stream]
    const held: Mblk[] = []
    for (let i = 0; i < SLOTS + 2; i++) {
      a.putmsg(frame(a, i & 0xff))
      test.settle()
      held.push(b.getmsg()!)
    }
    expect(held.map(lastByte)).toEqual(held.map((_, i) => i & 0xff))
    expect(countersOf(a)).toMatchObject({ 'frames-out': SLOTS, 'no-slot': 2 })
    for (const mp of held) freemsg(mp)
  })

  it.each([
    ['keeps its frames while a slot is free', 3, 0],
    ['loses the oldest frame when none is', SLOTS, 1],
  ])('a receiver that stalls for seconds %s', (_name, count, lost) => {
    const { test, ends } = cables(1)
    const [a, b] = ends as [Stream, Stream]
    const stalled = b.bottom.next!
    noenable(stalled)
    for (let i = 0; i <= count; i++) {
      if (i === count) test.advance(milliseconds(5_000))
      a.putmsg(frame(a, i))
      test.settle()
    }
    enableok(stalled)
    qenable(stalled)
    const got: number[] = []
    for (let i = 0; i <= count; i++) {
      test.settle()
      got.push(...takeAll(b))
    }
    expect(got).toEqual([...Array(count + 1).keys()].slice(lost))
  })

  it('sends by the device when nobody reads the memory', () => {
    const { test, ends } = cables(1)
    const [a, b] = ends as [Stream, Stream]
    b.pop()
    a.putmsg(frame(a, 9))
    test.settle()
    expect(takeAll(b)).toEqual([9])
  })

  it('uses the slots again whose holder was killed', () => {
    const { test, ends } = cables(1, { isAlive: false })
    const [a, b] = ends as [Stream, Stream]
    const held: Mblk[] = []
    test.advance(milliseconds(2_000))
    for (let i = 0; i < SLOTS + 1; i++) {
      a.putmsg(frame(a, 1))
      test.settle()
      held.push(b.getmsg()!)
    }
    expect(countersOf(a)).toMatchObject({ 'frames-out': SLOTS + 1, 'no-slot': 0 })
    for (const mp of held) freemsg(mp)
  })
})
