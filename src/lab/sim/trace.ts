/**
 * A hash over all events and their times, to check that two runs are the same; module "trace" adds every packet that
 * passes.
 */
import { rethrow } from '../../stack/base/rethrow.ts'
import type { Mblk } from '../../stack/streams/mblk/mblk.ts'
import { messageBytes } from '../../stack/streams/mblk/message.ts'
import { readMessage } from '../../stack/streams/mblk/pullup.ts'
import { M_DATA } from '../../stack/streams/mblk/types.ts'
import { builtIn, type ModuleInfo } from '../../stack/streams/module.ts'
import { putnext } from '../../stack/streams/putnext.ts'
import type { Queue } from '../../stack/streams/queue.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'

/** Bytes of each block that are hashed by default: headers, and enough data to distinguish two streams. */
const HASHED_BYTES = 96

/** Receives a packet: its time, direction and bytes. For inspecting a single run. */
export type PacketListener = (us: number, isRead: boolean, packet: Uint8Array) => void

export class Trace {
  listener: PacketListener | null = null
  private hash = 0x811c9dc5 | 0
  packets = 0
  /** Bytes of all packets, headers included. */
  bytes = 0
  private readonly hashedBytes: number

  /** @param hashedBytes - number of bytes hashed per block */
  constructor(hashedBytes = HASHED_BYTES) {
    this.hashedBytes = hashedBytes
  }

  /** FNV-1a over a 32-bit word, byte order included. */
  word(value: number): void {
    let h = this.hash
    for (let shift = 0; shift < 32; shift += 8) h = Math.imul(h ^ ((value >>> shift) & 0xff), 0x01000193)
    this.hash = h
  }

  /** Adds an event other than a packet to the hash. */
  event(text: string): void {
    for (let i = 0; i < text.length; i++) this.word(text.charCodeAt(i))
  }

  packet(mp: Mblk, runtime: Runtime, isRead: boolean): void {
    this.packets++
    this.record(mp, runtime, isRead)
    this.word(runtime.clock.now())
    const size = messageBytes(mp)
    this.bytes += size
    this.word(size * 2 + Number(isRead))
    for (let bp: Mblk | null = mp; bp !== null; bp = bp.cont) {
      const end = Math.min(bp.wptr, bp.rptr + this.hashedBytes)
      const { bytes } = bp
      let h = this.hash
      for (let i = bp.rptr; i < end; i++) h = Math.imul(h ^ bytes[i]!, 0x01000193)
      this.hash = h
    }
  }

  private record(mp: Mblk, runtime: Runtime, isRead: boolean): void {
    if (this.listener === null) return
    const packet = new Uint8Array(messageBytes(mp))
    readMessage(mp, 0, packet, 0, packet.length, 'kernel')
    try {
      this.listener(runtime.clock.now(), isRead, packet)
    } catch (error) {
      rethrow(error)
    }
  }

  /** The hash, as eight hexadecimal digits. */
  get text(): string {
    return (this.hash >>> 0).toString(16).padStart(8, '0')
  }
}

/** A module that reports every packet to `trace`. */
export function makeTraceModule(trace: Trace): ModuleInfo<null> {
  const put = (q: Queue<null>, mp: Mblk): void => {
    if (mp.type === M_DATA) trace.packet(mp, q.stream.runtime, q.isRead)
    putnext(q, mp)
  }
  return builtIn({
    name: 'trace',
    onFault: 'remove',
    hiwat: 65_536,
    lowat: 16_384,
    open: () => null,
    close: () => {},
    read: { put },
    write: { put },
  })
}
