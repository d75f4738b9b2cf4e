import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { FakeTun } from '../../../test/support/driver/fake-tun.ts'
import { milliseconds } from '../base/time.ts'
import { Timer } from '../base/timers.ts'
import { numberedPacket } from '../checks/testing/packets.ts'
import { makeTestRuntime, type TestRuntime } from '../checks/testing/runtime.ts'
import { ERRNO } from '../host/host-error.ts'
import {
  DESC_RX_BASE,
  DESC_SPILL_BASE,
  DESC_SPILL_USED,
  DESC_SPLIT,
  JOIN_DATAGRAMS,
  NO_PACKET,
  POLL_READABLE,
  POLL_WRITABLE,
  SPILL_PAIRED,
  SPLIT_IN_PLACE,
  SPLIT_READ_ONLY,
} from '../host/shim.ts'
import {
  CTL_LINK_INFO,
  controlCode,
  LINK_CSUM,
  LINK_SPLITS,
  LINK_TSO4,
  type LinkInfo,
  readLinkInfo,
} from '../streams/link-info.ts'
import { allocb, dupb, esballoc, freemsg } from '../streams/mblk/alloc.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import { OFFLOAD_CSUM_NEEDED, OFFLOAD_GSO_TCP4, OFFLOAD_GSO_UDP } from '../streams/mblk/mblk.ts'
import { messageBytes } from '../streams/mblk/message.ts'
import { clearSendOnly, dupToSend, markSendOnly } from '../streams/mblk/only-sent.ts'
import { Stream } from '../streams/stream.ts'
import { type Tun, tunDriver } from './tun.ts'
import { VIRTIO_HEADER_SIZE } from './virtio.ts'

/** A file descriptor in bad state: what Linux says of a TUN device that is gone. Node has no name for it. */
const EBADFD = 77

describe('driver/tun on a device that does what kernels do rarely', () => {
  let test: TestRuntime
  let device: FakeTun
  let stream: Stream
  let tun: Tun
  let reported: LinkInfo[]

  beforeEach(() => {
    test = makeTestRuntime()
    device = new FakeTun(test.arena)
    stream = Stream.open(test.runtime, tunDriver(device.host), { options: { name: 'tun0' } })
    tun = stream.bottom.state as Tun
    reported = []
    stream.onControl = mp => {
      if (controlCode(mp) === CTL_LINK_INFO) reported.push(readLinkInfo(mp)!)
      freemsg(mp)
    }
  })

  afterEach(() => {
    test.finish()
    expect(device.attached).toBe(false)
  })

  /** The kernel has packets to read. */
  function arrive(...packets: Uint8Array[]): void {
    device.toRead.push(...packets)
    // The poll is level-triggered: it reports again while packets are left.
    for (let polls = packets.length + 1; polls > 0; polls--) {
      device.ready(0, POLL_READABLE)
      test.settle()
      if (device.toRead.length === 0) break
    }
  }

  /** An IPv4 packet of so many bytes behind a virtio header that claims nothing. */
  function packet(bytes: number): Uint8Array {
    const all = new Uint8Array(VIRTIO_HEADER_SIZE + bytes).fill(7)
    all.fill(0, 0, VIRTIO_HEADER_SIZE)
    all[VIRTIO_HEADER_SIZE] = 0x45
    return all
  }

  function received(): number[] {
    const sizes: number[] = []
    for (let mp = stream.getmsg(); mp !== null; mp = stream.getmsg()) {
      sizes.push(messageBytes(mp))
      freemsg(mp)
    }
    return sizes
  }

  const send = (...numbers: number[]): void => {
    for (const number of numbers) stream.putmsg(numberedPacket(test.arena, number))
    test.settle()
  }

  function sendSuper(): void {
    const mp = numberedPacket(test.arena, 0)
    mp.offload = OFFLOAD_CSUM_NEEDED | OFFLOAD_GSO_UDP
    mp.gsoSize = 8
    mp.csumStart = 20
    mp.csumOffset = 6
    stream.putmsg(mp)
    test.settle()
  }

  it.each([
    [0, 'nothing at all'],
    [4, 'less than the virtio header'],
    [VIRTIO_HEADER_SIZE, 'the virtio header alone'],
  ])('a read of %i bytes (%s) is counted, and reading goes on', bytes => {
    arrive(new Uint8Array(bytes), packet(40))
    expect(tun.counters['virtio-short']).toBe(1)
    expect(received()).toEqual([40])
  })

  it('a lone short packet is read alone; the exchange that sends its answer reads on', () => {
    device.toRead.push(packet(40), packet(41), packet(42))
    device.ready(0, POLL_READABLE)
    test.settle()
    expect(received()).toEqual([40])
    send(1)
    expect(received()).toEqual([41, 42])
    expect(tun.counters.exchanges).toBe(2)
  })

  it('a burst that nothing answers takes two exchanges', () => {
    arrive(...Array.from({ length: 20 }, () => packet(40)))
    expect(received()).toHaveLength(20)
    expect(tun.counters.exchanges).toBe(2)
  })

  it('datagrams are joined only if the link asks, only under load, and only where the device has USO', () => {
    const joins = (batches: number, pauseMs: number): boolean => {
      for (let i = 0; i < batches; i++) {
        test.advance(milliseconds(pauseMs))
        send(...Array(50).keys())
      }
      return tun.batch.desc[DESC_SPLIT] === JOIN_DATAGRAMS
    }
    expect(joins(80, 1)).toBe(false)
    stream.close()
    stream = Stream.open(test.runtime, tunDriver(device.host), {
      options: { name: 'tun0', joinDatagrams: true },
    })
    tun = stream.bottom.state as Tun
    expect([joins(80, 5), joins(40, 1), joins(1, 200), joins(80, 1)]).toEqual([false, true, false, true])
    tun.setCapabilities(LINK_CSUM)
    expect(joins(1, 1)).toBe(false)
  })

  it('after a read ahead, empty blocks are skipped and used again, and a long packet finds its tail', () => {
    const { desc } = tun.batch
    const { bytes } = test.arena
    vi.spyOn(device.host.shim, 'exchange').mockImplementationOnce(() => {
      const at = desc[DESC_RX_BASE]! + 35
      bytes.set(packet(40), desc[at])
      bytes[desc[desc[DESC_SPILL_BASE]! + 3]!] = 99
      desc.fill(NO_PACKET, desc[DESC_RX_BASE], at)
      desc[at] = 3_000
      desc[DESC_SPILL_USED] = SPILL_PAIRED
      return 36
    })
    arrive(packet(40), packet(41))
    const long = stream.getmsg()!
    expect(bytes[long.cont!.rptr]).toBe(99)
    freemsg(long)
    expect(received()).toEqual([40, 41])
    expect(tun.counters).toMatchObject({ 'rx-packets': 3, 'virtio-short': 0 })
  })

  it('all input is read before a timer fires', () => {
    const { clock, timers } = test.runtime
    let read = 0
    timers.arm(new Timer(() => void (read = received().length)), clock.now())
    arrive(packet(40), packet(41))
    expect(read).toBe(2)
  })

  it('a hundred devices read with the memory of one', () => {
    const { peak } = test.arena.classes.at(-1)!
    const more = Array.from({ length: 100 }, () => {
      const another = new FakeTun(test.arena)
      const on = Stream.open(test.runtime, tunDriver(another.host), { options: { name: 'tun0' } })
      another.toRead.push(packet(50_000))
      another.ready(0, POLL_READABLE)
      test.settle()
      const got = on.getmsg()!
      expect(messageBytes(got)).toBe(50_000)
      freemsg(got)
      return on
    })
    expect(test.arena.classes.at(-1)!.peak - peak).toBeLessThan(40)
    for (const on of more) on.close()
  })

  it('EAGAIN leaves packets on the queue, in order, until there is room', () => {
    device.writeErrnos.push(0, ERRNO.EAGAIN)
    send(1, 2, 3)
    const early = device.written.length
    expect(early).toBe(1)
    expect(device.polling).toBe(POLL_READABLE | POLL_WRITABLE)
    device.ready(0, POLL_WRITABLE)
    test.settle()
    expect(device.polling).toBe(POLL_READABLE)
    expect(device.written).toHaveLength(3)
    expect(tun.counters).toMatchObject({ 'tx-waits': 1, 'tx-packets': 3, 'tx-errors': 0 })
  })

  it.each([ERRNO.ENOBUFS, ERRNO.EIO])('errno %i costs the packet it met, no other', errno => {
    device.writeErrnos.push(0, errno)
    send(1, 2, 3)
    expect(device.written).toHaveLength(2)
    expect(tun.counters).toMatchObject({ 'tx-errors': 1, 'tx-packets': 2 })
    expect(tun.gone).toBe(false)
  })

  it.each([ERRNO.EIO, ERRNO.ENOBUFS, ERRNO.ENOMEM])(
    'a read that ends with errno %i is tried again later, not at once',
    errno => {
      device.readErrno = errno
      arrive()
      expect(tun.counters['rx-errors']).toBe(1)
      expect(device.polling).toBe(0)
      device.readErrno = ERRNO.EAGAIN
      test.advance(milliseconds(100))
      arrive(packet(40))
      expect(device.polling).toBe(POLL_READABLE)
      expect(received()).toEqual([40])
    },
  )

  it('a device that is gone is told once, and what waits is freed', () => {
    let down = 0
    stream.onDown = () => down++
    device.readErrno = EBADFD
    arrive()
    expect(down).toBe(1)
    device.ready(-ERRNO.EBADF, 0)
    expect(down).toBe(1)
    expect(() => send(1)).toThrow('tun0')
  })

  it('a device whose MTU was raised under us: longer packets come up whole', () => {
    arrive(packet(9_000), packet(40))
    expect(received()).toEqual([9_000, 40])
  })

  it('EINVAL for a super-packet turns offload off, tells the user once, and loses nothing else', () => {
    expect(tun.capabilities & (LINK_CSUM | LINK_TSO4)).toBe(LINK_CSUM | LINK_TSO4)
    device.writeErrnos.push(ERRNO.EINVAL)
    sendSuper()
    device.writeErrnos.push(ERRNO.EINVAL)
    sendSuper()
    send(1, 2)
    expect(reported.map(({ capabilities }) => capabilities)).toEqual([LINK_SPLITS])
    expect(test.events.filter(({ name }) => name === 'tun.offload-refused')).toHaveLength(1)
    expect(tun.counters).toMatchObject({ 'tx-errors': 2, 'tx-packets': 2 })
    expect(device.written).toHaveLength(2)
  })

  it('without offload, an exchange takes only as many super-segments as fill a batch with their segments', () => {
    tun.setCapabilities(0)
    for (let i = 0; i < 4; i++) {
      const mp = allocb(test.arena, 40_000, 128)!
      mp.wptr += 40_000
      Object.assign(mp, { offload: OFFLOAD_CSUM_NEEDED | OFFLOAD_GSO_TCP4, gsoSize: 1_000, csumStart: 20 })
      stream.putmsg(mp)
    }
    test.settle()
    expect(device.written).toHaveLength(4)
    expect(tun.counters).toMatchObject({ exchanges: 2, 'tx-super': 0 })
  })

  it('without offload, headers go in front of their payload only in blocks that no program reads', () => {
    tun.setCapabilities(0)
    const splitOf = (payload: Mblk): number => {
      const mp = allocb(test.arena, 40, 128)!
      mp.wptr += 40
      mp.cont = payload
      Object.assign(mp, { offload: OFFLOAD_CSUM_NEEDED | OFFLOAD_GSO_TCP4, gsoSize: 1_000, csumStart: 20 })
      stream.putmsg(mp)
      test.settle()
      return tun.batch.desc[DESC_SPLIT]!
    }
    expect(splitOf(esballoc(test.arena, new Uint8Array(4_000), () => {})!)).toBe(SPLIT_READ_ONLY)
    const block = allocb(test.arena, 4_000)!
    block.wptr += 4_000
    markSendOnly(block)
    expect(splitOf(dupToSend(block)!)).toBe(SPLIT_IN_PLACE)
    expect(splitOf(dupb(block)!)).toBe(SPLIT_READ_ONLY)
    markSendOnly(block)
    clearSendOnly(block)
    expect(splitOf(dupToSend(block)!)).toBe(SPLIT_READ_ONLY)
    expect(splitOf(block)).toBe(SPLIT_IN_PLACE)
  })

  it('without offload, the first packet far beyond the MTU is counted as cut, and the next arrives whole', () => {
    stream.close()
    test.settle()
    stream = Stream.open(test.runtime, tunDriver(device.host), { options: { name: 'tun0', offload: false } })
    arrive(packet(1_500), packet(9_000), packet(100))
    arrive(packet(9_000))
    expect(received()).toEqual([1_500, 100, 9_000])
    expect((stream.bottom.state as Tun).counters['rx-cut']).toBe(1)
  })

  it('a message without a byte is counted and freed, and the device lives on', () => {
    stream.putmsg(allocb(test.arena, 0)!)
    send(1)
    expect(tun.counters).toMatchObject({ 'tx-empty': 1, 'tx-packets': 1 })
    expect(tun.gone).toBe(false)
  })

  it('EINVAL for a plain packet says nothing about offload', () => {
    device.writeErrnos.push(ERRNO.EINVAL)
    send(1, 2)
    expect(tun.capabilities).not.toBe(0)
    expect(tun.counters).toMatchObject({ 'tx-errors': 1, 'tx-packets': 1 })
  })
})
