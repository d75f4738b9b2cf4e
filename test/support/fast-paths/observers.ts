/** Modules, captures and watchers that note the test's packets, in a form that must not depend on any fast path. */
import { crc32 } from 'node:zlib'
import { IPPROTO_TCP, IPPROTO_UDP, IPV4_DF, NH_FRAGMENT } from '../../../src/stack/base/wire.ts'
import { flat } from '../../../src/stack/checks/testing/messages.ts'
import { makeCaptureModule } from '../../../src/stack/module/capture/capture.ts'
import { FLAG_OUTBOUND } from '../../../src/stack/module/capture/pcapng.ts'
import { readPcapng } from '../../../src/stack/module/capture/pcapng-reader.ts'
import { freemsg } from '../../../src/stack/streams/mblk/alloc.ts'
import { cutDatagrams } from '../../../src/stack/streams/mblk/datagrams.ts'
import type { Mblk } from '../../../src/stack/streams/mblk/mblk.ts'
import { copymsg } from '../../../src/stack/streams/mblk/pullup.ts'
import { M_DATA } from '../../../src/stack/streams/mblk/types.ts'
import { putnext } from '../../../src/stack/streams/putnext.ts'
import { getq, putq, type Queue } from '../../../src/stack/streams/queue.ts'
import type { Runtime } from '../../../src/stack/streams/runtime.ts'
import type { Stream } from '../../../src/stack/streams/stream.ts'
import { TCP_HOST, UDP_HOST } from './pair.ts'

export const digest = (bytes: Uint8Array): string => `${bytes.length} ${crc32(bytes)}`

/** The packets that passed one place in one direction. */
export class PacketLog {
  /** One line for each datagram or fragment, in order. */
  readonly datagrams: string[] = []
  /** Totals of TCP's packets. They depend on the path, so they can only be compared within one run. */
  readonly segments = { packets: 0, bytes: 0 }
  private readonly data = { 4: [], 6: [] } as Record<4 | 6, { sequence: number; bytes: Buffer }[]>
  private readonly hasChecksums: boolean
  private lastId: number | null = null

  /** @param hasChecksums - false for a module, which sees unfinished checksums with offload */
  constructor(hasChecksums: boolean) {
    this.hasChecksums = hasChecksums
  }

  /** @param own - an IP packet, which is overwritten */
  note(own: Uint8Array): void {
    const packet = Buffer.from(own.buffer, own.byteOffset, own.length)
    const family = packet[0]! >> 4
    if (family !== 4 && family !== 6) return
    const isFragment6 = family === 6 && packet[6] === NH_FRAGMENT
    const protocol = packet[family === 4 ? 9 : isFragment6 ? 40 : 6]
    const host = packet[family === 4 ? 15 : 23]
    const transportAt = family === 4 ? 20 : isFragment6 ? 48 : 40
    if (protocol === IPPROTO_UDP && host === UDP_HOST) this.noteDatagram(packet, transportAt)
    if (protocol !== IPPROTO_TCP || host !== TCP_HOST) return
    this.segments.packets++
    this.segments.bytes += packet.length
    const bytes = packet.subarray(transportAt + (packet[transportAt + 12]! >> 4) * 4)
    if (bytes.length > 0) this.data[family].push({ sequence: packet.readInt32BE(transportAt + 4), bytes })
  }

  /** Leaves out the hop limit, which the kernel lowers, and the random parts of identifications. */
  private noteDatagram(packet: Buffer, transportAt: number): void {
    if (!this.hasChecksums) packet.fill(0, transportAt + 6, Math.min(transportAt + 8, packet.length))
    let idStep = 0
    if (transportAt === 20) {
      const id = packet.readUInt16BE(4)
      if (packet.readUInt16BE(6) === IPV4_DF) {
        idStep = (id - (this.lastId ?? id - 1)) & 0xffff
        this.lastId = id
      }
      packet.fill(0, 4, 6).fill(0, 8, 9).fill(0, 10, 12)
    } else packet.fill(0, 7, 8).fill(0, 44, Math.max(transportAt, 44))
    this.datagrams.push(`+${idStep} ${digest(packet)}`)
  }

  /** TCP's bytes, from the first segment that passed. */
  stream(family: 4 | 6): Buffer {
    const all = this.data[family]
    const placed = all.map(({ sequence, bytes }) => ({ at: (sequence - all[0]!.sequence) | 0, bytes }))
    const whole = Buffer.alloc(Math.max(0, ...placed.map(({ at, bytes }) => at + bytes.length)))
    for (const { at, bytes } of placed) if (at >= 0) whole.set(bytes, at)
    return whole
  }
}

export interface Observed {
  readonly up: PacketLog
  readonly down: PacketLog
}

const makeLogs = (hasChecksums: boolean): Observed => ({
  up: new PacketLog(hasChecksums),
  down: new PacketLog(hasChecksums),
})

/** Pushes a module as a user writes it. @param queues - it passes received packets on from a service procedure */
export function pushModule(link: Stream, queues = false): Observed {
  const logs = makeLogs(false)
  const put = (q: Queue<null>, mp: Mblk): void => {
    if (mp.type === M_DATA) logs[q.isRead ? 'up' : 'down'].note(flat(mp))
    putnext(q, mp)
  }
  const service = (q: Queue<null>): void => {
    for (let mp = getq(q); mp !== null; mp = getq(q)) put(q, mp)
  }
  const read = queues ? { put: putq, service } : { put }
  link.push({
    name: 'mine',
    hiwat: 65_536,
    lowat: 16_384,
    open: () => null,
    close() {},
    read,
    write: { put },
  })
  return logs
}

/** Starts a capture. @returns a function that ends it, and reads its file */
export function pushCapture(link: Stream): () => Observed {
  const parts: Buffer[] = []
  const sink = { startedAtUs: 0, write: (bytes: Uint8Array) => void parts.push(Buffer.from(bytes)) }
  link.push(makeCaptureModule(), { sink })
  const queue = link.find('capture')
  return () => {
    link.remove(queue)
    const logs = makeLogs(true)
    for (const { flags, bytes } of readPcapng(Buffer.concat(parts)).packets)
      logs[flags === FLAG_OUTBOUND ? 'down' : 'up'].note(bytes)
    return logs
  }
}

/** Watches a stack, as the page does. A watcher gets super-datagrams whole, so the log cuts them. */
export function watch(runtime: Runtime): Observed {
  const logs = makeLogs(false)
  const packet = (_link: string, mp: Mblk, isSent: boolean): void => {
    let rest = cutDatagrams(copymsg(mp)!)
    for (let part = rest; part !== null; part = rest) {
      rest = part.next
      logs[isSent ? 'down' : 'up'].note(flat(part))
      freemsg(part)
    }
  }
  runtime.watcher = { packet, mark() {}, frame() {}, refused() {}, copied() {} }
  return logs
}
