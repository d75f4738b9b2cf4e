/** The first bytes of packets, kept without allocation until they become entries. */
import { type CopyContext, copyBytes, type Memory, makeCopyCounts } from '../../stack/streams/mblk/copy.ts'
import type { Mblk } from '../../stack/streams/mblk/mblk.ts'
import type { PacketEntry } from './entries.ts'
import { hideTickets } from './hide-tickets.ts'

/** Bytes that are kept of each packet: enough for the timeline to name a message of Raft. */
export const HEAD_BYTES = 240
/** Most bytes of one copy. A longer one would create a view. */
const CHUNK_BYTES = 96

export class PacketRing {
  count = 0
  private readonly heads: Buffer
  private readonly times: Float64Array
  /** Bytes of each packet; negative if it was received. */
  private readonly sizes: Int32Array
  private readonly links: string[]
  /** Has counters of its own, since these copies are not the stack's. */
  private readonly copier: CopyContext

  constructor(slots: number, memory: Memory) {
    this.heads = Buffer.alloc(slots * HEAD_BYTES)
    this.times = new Float64Array(slots)
    this.sizes = new Int32Array(slots)
    this.links = new Array<string>(slots).fill('')
    this.copier = { copies: makeCopyCounts(), memory }
  }

  /** The caller's budget must leave a slot. @param mp - borrowed */
  add(link: string, mp: Mblk, isSent: boolean, us: number): void {
    const slot = this.count++
    let bytes = 0
    for (let bp: Mblk | null = mp; bp !== null; bp = bp.cont) {
      const have = bp.wptr - bp.rptr
      const wanted = Math.min(have, HEAD_BYTES - bytes)
      const to = slot * HEAD_BYTES + bytes
      for (let done = 0; done < wanted; done += CHUNK_BYTES) {
        const part = Math.min(CHUNK_BYTES, wanted - done)
        copyBytes(this.copier, 'edge', this.heads, to + done, bp.bytes, bp.rptr + done, part)
      }
      bytes += have
    }
    this.times[slot] = us
    this.sizes[slot] = isSent ? bytes : -bytes
    this.links[slot] = link
  }

  entry(slot: number, node: string): PacketEntry {
    const size = this.sizes[slot]!
    const bytes = Math.abs(size)
    const at = slot * HEAD_BYTES
    const head = hideTickets(this.heads.subarray(at, at + Math.min(bytes, HEAD_BYTES))).toString('base64')
    const link = this.links[slot]!
    return { type: 'packet', node, us: this.times[slot]!, link, isSent: size > 0, bytes, head }
  }
}
