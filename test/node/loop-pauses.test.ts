import { describe, expect, it, onTestFinished } from 'vitest'
import { NodeLoop } from '../../src/node/loop/loop.ts'
import { ManualClock, microseconds } from '../../src/stack/base/time.ts'
import { IPPROTO_TCP, IPV4_PROTOCOL } from '../../src/stack/base/wire.ts'
import { VIRTIO_HEADER_SIZE } from '../../src/stack/driver/virtio.ts'
import { POLL_READABLE, type Shim } from '../../src/stack/host/shim.ts'
import { HostMachine } from '../../src/stack/machine/host.ts'
import { allocb, freemsg } from '../../src/stack/streams/mblk/alloc.ts'
import { Arena } from '../../src/stack/streams/mblk/arena.ts'
import type { ModuleInfo } from '../../src/stack/streams/module.ts'
import { putnext, qreply } from '../../src/stack/streams/putnext.ts'
import { Stream } from '../../src/stack/streams/stream.ts'
import { FakeTun } from '../support/driver/fake-tun.ts'

/** A segment of TCP. A datagram of this size would count as many packets against the bound of a read. */
const PACKET = new Uint8Array(64_000)
PACKET[VIRTIO_HEADER_SIZE] = 0x45
PACKET[VIRTIO_HEADER_SIZE + IPV4_PROTOCOL] = IPPROTO_TCP
const PACKETS = 2_000
const EXCHANGE_US = 2

/** Answers each packet with so many bytes. */
const answering = (bytes: number): ModuleInfo<object> => ({
  name: 'answering',
  hiwat: 65_536,
  lowat: 1_024,
  open: () => ({}),
  close: () => {},
  write: { put: putnext },
  read: {
    put(q, mp) {
      freemsg(mp)
      const answer = allocb(q.stream.runtime.arena, bytes, 16)!
      answer.wptr += bytes
      qreply(q, answer)
    },
  },
})

/** Sends a packet each `gapUs` of virtual time, with at most `window` unanswered. @returns the packets of each read */
function burstsOf({ gapUs = 10, window = 64, answerBytes = 52, spinUs = 100 }): number[] {
  const arena = new Arena({ sizeBytes: 64 * 1024 * 1024, poison: false })
  const device = new FakeTun(arena)
  const clock = new ManualClock()
  const bursts: number[] = []
  let sent = 0
  const exchange: Shim['exchange'] = (...given) => {
    clock.advance(microseconds(EXCHANGE_US))
    loop.runtime.refresh()
    if (clock.now() % gapUs === 0 && sent < Math.min(PACKETS, device.written.length + window)) {
      device.toRead.push(PACKET)
      sent++
    }
    const got = device.host.shim.exchange(...given)
    if (got > 0) bursts.push(got)
    return got
  }
  const shim = { ...device.host.shim, exchange, bindArena: () => 0, releaseArena: () => 0, portRef: () => 0 }
  const machine = Object.assign(new HostMachine(null), { clock, shim, soon: () => {}, nextTurn: () => {} })
  const loop = new NodeLoop({ machine, arena, spinUs })
  const link = Stream.open(loop.runtime, 'tun', { options: { name: 'tun0' } })
  link.push(answering(answerBytes))
  onTestFinished(() => {
    link.close()
    loop.close()
  })
  for (let i = 0; i < 100_000 && device.written.length < PACKETS; i++) device.ready(0, POLL_READABLE)
  expect(device.written).toHaveLength(PACKETS)
  return bursts
}

describe('a node that receives a stream', () => {
  it.each([100, 1_000])(
    'reads 32 MiB as they come, then in bursts of 100 µs, with polls of %i µs',
    spinUs => {
      const bursts = burstsOf({ spinUs })
      const first = Math.ceil((32 * 1024 * 1024) / PACKET.length)
      expect(bursts.findIndex(packets => packets > 1)).toBe(first)
      expect(Math.max(...bursts)).toBe(11)
      // Each 2 ms of the remaining 15, the event loop starts a new turn with a read.
      expect(bursts.slice(first, -1).filter(packets => packets < 10).length).toBeLessThanOrEqual(7)
    },
  )

  it.each([
    ['is slow', { gapUs: 40 }],
    ['has a small window', { window: 4 }],
  ])('tries a pause only once in 16 MiB if the sender %s', (_name, options) => {
    expect(burstsOf(options).filter(packets => packets > 1)).toHaveLength(6)
  })

  it.each([
    ['answers with data', { answerBytes: 200 }],
    ['does not poll', { spinUs: 0 }],
  ])('never pauses if it %s', (_name, options) => {
    expect(burstsOf(options)).toHaveLength(PACKETS)
  })
})
