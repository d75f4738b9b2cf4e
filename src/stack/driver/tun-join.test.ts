import { afterEach, describe, expect, it } from 'vitest'
import { FakeTun } from '../../../test/support/driver/fake-tun.ts'
import { sumBytes } from '../base/checksum.ts'
import { ACK, CWR, FIN, IPPROTO_TCP, PSH } from '../base/wire.ts'
import { makeTestRuntime, type TestRuntime } from '../checks/testing/runtime.ts'
import { ERRNO } from '../host/host-error.ts'
import { POLL_WRITABLE } from '../host/shim.ts'
import { dupmsg, freemsg } from '../streams/mblk/alloc.ts'
import { completeChecksum } from '../streams/mblk/complete-checksum.ts'
import { type Mblk, OFFLOAD_CSUM_NEEDED, OFFLOAD_GSO_TCP4, OFFLOAD_GSO_TCP6 } from '../streams/mblk/mblk.ts'
import { messageFrom } from '../streams/mblk/pullup.ts'
import { pseudoHeaderSum, segment } from '../streams/mblk/segmentation.ts'
import { put } from '../streams/putnext.ts'
import { Stream } from '../streams/stream.ts'
import { type Tun, tunDriver } from './tun.ts'
import { VIRTIO_HEADER_SIZE } from './virtio.ts'

const MSS = 1_000
const TCP_BYTES = 32

describe.each([
  ['tun', 4],
  ['tun', 6],
  ['tap', 4],
  ['tap', 6],
] as const)('driver/%s joins TCP segments over IPv%i', (kind, family) => {
  const ip = kind === 'tun' ? 0 : 14
  const tcp = ip + (family === 4 ? 20 : 40)
  const headerBytes = tcp + TCP_BYTES
  let test: TestRuntime
  let device: FakeTun
  let stream: Stream

  function open(options: object = {}): void {
    test = makeTestRuntime()
    device = new FakeTun(test.arena)
    stream = Stream.open(test.runtime, tunDriver(device.host, kind), { options: { name: 't0', ...options } })
  }

  afterEach(() => test.finish())

  /** Sets the checksums that belong to the headers. */
  function seal(packet: Buffer): Buffer {
    packet.writeUInt16BE(pseudoHeaderSum(packet, ip, IPPROTO_TCP, packet.length - tcp), tcp + 16)
    if (family === 6) return packet
    packet.writeUInt16BE(0, ip + 10)
    packet.writeUInt16BE(~sumBytes(packet, ip, tcp) & 0xffff, ip + 10)
    return packet
  }

  /** The sequence number and IPv4's identification wrap at the third segment. */
  function packetOf(number: number, size = MSS, flags = ACK, offset = number * MSS): Buffer {
    const packet = Buffer.alloc(headerBytes + size)
    if (ip !== 0) packet.writeUInt16BE(family === 4 ? 0x0800 : 0x86dd, 12)
    if (family === 4) packet.set([0x45, 0, 0, 0, 0, 0, 0x40, 0, 64, 6, 0, 0, 10, 0, 0, 1, 10, 0, 0, 2], ip)
    else packet.fill(0x20, ip, tcp).set([0x60, 0, 0, 0, 0, 0, 6, 64], ip)
    if (family === 4) packet.writeUInt16BE(packet.length - ip, ip + 2)
    packet.writeUInt16BE(family === 4 ? (0xfffe + number) & 0xffff : packet.length - tcp, ip + 4)
    packet.writeUInt32BE((offset - 2 * MSS) >>> 0, tcp + 4)
    packet.set([0x80, flags], tcp + 12)
    for (let i = 0; i < size; i++) packet[headerBytes + i] = (offset + i) % 251
    return seal(packet)
  }

  function messageOf(packet: Buffer): Mblk {
    const mp = messageFrom(test.arena, packet, 0, packet.length, 'edge')!
    return Object.assign(mp, { offload: OFFLOAD_CSUM_NEEDED, csumStart: tcp, csumOffset: 16 })
  }

  /** @returns the packets that the device got */
  function send(packets: readonly (Buffer | Mblk)[]): Buffer[] {
    device.written.length = 0
    for (const one of packets) stream.putmsg(one instanceof Uint8Array ? messageOf(one) : one)
    test.settle()
    return device.written.map(one => Buffer.from(one.subarray(VIRTIO_HEADER_SIZE)))
  }

  const payloads = (packets: readonly (Buffer | Mblk)[]): number[] =>
    send(packets).map(one => one.length - headerBytes)

  it('into the GSO packet that they were cut from, which counts once', () => {
    open()
    const whole = packetOf(0, 40 * MSS + 7, ACK | PSH)
    const mp = Object.assign(messageOf(whole), { gsoSize: MSS })
    mp.offload |= family === 4 ? OFFLOAD_GSO_TCP4 : OFFLOAD_GSO_TCP6
    const segments: Mblk[] = []
    segment(mp, ip, whole.length, one => segments.push(one))
    expect(send(segments)).toEqual([whole])
    const header = Buffer.from(device.written[0]!)
    expect([header[0], header[1], header.readUInt16LE(4)]).toEqual([1, family === 4 ? 1 : 4, MSS])
    expect((stream.bottom.state as Tun).counters).toMatchObject({ 'tx-packets': 1, 'tx-super': 1 })
  })

  it('unless a byte of the headers differs, with or without a matching checksum', () => {
    open()
    for (let at = 0; at < headerBytes; at++)
      for (const isSealed of [false, true])
        for (const which of [0, 1]) {
          const pair = [packetOf(0), packetOf(1)]
          pair[which]![at]! ^= 1
          if (isSealed) seal(pair[which]!)
          if (pair[which]!.equals(packetOf(which))) continue
          expect(send(pair), `byte ${at} of segment ${which}`).toEqual(pair)
        }
  })

  it('but never one whose checksum is finished, since it may be wrong', () => {
    open()
    const broken = completeChecksum(messageOf(packetOf(2)))!
    broken.dblk.bytes[broken.rptr + headerBytes]! ^= 1
    expect(payloads([packetOf(0), packetOf(1), broken, packetOf(3), packetOf(4)])).toEqual([2000, 1000, 2000])
    expect(device.written.map(one => one[0])).toEqual([1, 0, 1])
  })

  it('up to a short segment or PSH, and not across a longer one, a gap, CWR or FIN', () => {
    open()
    expect(payloads([packetOf(0), packetOf(1, 500), packetOf(2, MSS, ACK, 1500)])).toEqual([1500, 1000])
    expect(payloads([packetOf(0), packetOf(1, MSS, ACK | PSH), packetOf(2)])).toEqual([2000, 1000])
    expect(payloads([packetOf(0, MSS, ACK | PSH), packetOf(1, MSS, ACK | PSH)])).toEqual([1000, 1000])
    expect(payloads([packetOf(0), packetOf(1, 1001)])).toEqual([1000, 1001])
    expect(payloads([packetOf(0), packetOf(1, 0)])).toEqual([1000, 0])
    expect(payloads([packetOf(0), packetOf(2), packetOf(1)])).toEqual([1000, 1000, 1000])
    for (const flags of [ACK | CWR, ACK | FIN])
      expect(payloads([packetOf(0, MSS, flags), packetOf(1, MSS, flags)])).toEqual([1000, 1000])
  })

  it('into packets of at most 64 KiB', () => {
    open()
    const all = Array.from({ length: 50 }, (_, i) => packetOf(i, 1400, ACK, i * 1400))
    expect(send(all)).toEqual([packetOf(0, 46 * 1400), packetOf(46, 4 * 1400, ACK, 46 * 1400)])
  })

  it('but not those above the MTU', () => {
    open({ mtu: MSS })
    expect(payloads([packetOf(0), packetOf(1)])).toEqual([1000, 1000])
  })

  it('but not without offload', () => {
    open({ offload: false })
    expect(payloads([packetOf(0), packetOf(1)])).toEqual([1000, 1000])
  })

  it('and leaves a shared header as it is', () => {
    open()
    const first = messageOf(packetOf(0))
    const copy = dupmsg(first)!
    send([first, packetOf(1)])
    expect(Buffer.from(copy.dblk.bytes.subarray(copy.rptr, copy.wptr))).toEqual(packetOf(0))
    freemsg(copy)
  })

  it("as they arrive, so that they hold no header's block, and count towards the queue's limit", () => {
    open()
    const q = stream.bottom.other
    const whole = Object.assign(messageOf(packetOf(0, 40 * MSS)), { gsoSize: MSS })
    whole.offload |= family === 4 ? OFFLOAD_GSO_TCP4 : OFFLOAD_GSO_TCP6
    const { blocksInUse } = test.arena
    segment(whole, ip, headerBytes + 40 * MSS, one => put(q, one))
    expect(test.arena.blocksInUse).toBe(blocksInUse + 1)
    expect(q.count).toBe(headerBytes + 40 * MSS)
    expect(send([])).toEqual([packetOf(0, 40 * MSS)])
    expect(q.count).toBe(0)
  })

  it('and writes the packet later if the device is full', () => {
    open()
    device.writeErrnos.push(ERRNO.EAGAIN)
    expect(send([packetOf(0), packetOf(1)])).toEqual([])
    device.ready(0, POLL_WRITABLE)
    expect(send([])).toEqual([packetOf(0, 2 * MSS)])
  })
})
