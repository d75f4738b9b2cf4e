/** Packets queued until a neighbour's MAC address is resolved (RFC 4861 §7.2.2), indexed by neighbour entry. */
import { freemsg } from '../../streams/mblk/alloc.ts'
import type { Holder, Mblk } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'

/** Maximum queued packets per neighbour. A new packet replaces the oldest. */
export const WAITING_PACKETS_MAX = 64
/** Maximum queued bytes per link. */
export const WAITING_BYTES_MAX = 1024 * 1024

export class WaitingPackets implements Holder {
  readonly holderName: string
  private readonly first: (Mblk | null)[]
  private readonly last: (Mblk | null)[]
  private readonly counts: Int32Array
  bytes = 0

  /** @param entries - maximum number of neighbours */
  constructor(holderName: string, entries: number) {
    this.holderName = holderName
    this.first = new Array<Mblk | null>(entries).fill(null)
    this.last = new Array<Mblk | null>(entries).fill(null)
    this.counts = new Int32Array(entries)
  }

  /** Queues a packet. @param mp - consumed @returns the number of packets dropped, either this one or the oldest */
  add(entry: number, mp: Mblk): number {
    const bytes = messageBytes(mp)
    if (this.bytes + bytes > WAITING_BYTES_MAX) {
      freemsg(mp)
      return 1
    }
    const dropped = this.counts[entry]! >= WAITING_PACKETS_MAX ? this.shift(entry) : null
    if (dropped !== null) freemsg(dropped)
    mp.at = this
    mp.next = null
    const last = this.last[entry] ?? null
    if (last === null) this.first[entry] = mp
    else last.next = mp
    this.last[entry] = mp
    this.counts[entry]!++
    this.bytes += bytes
    return dropped === null ? 0 : 1
  }

  /** Returns an entry's oldest packet, borrowed, or null. */
  peek(entry: number): Mblk | null {
    return this.first[entry] ?? null
  }

  /** Dequeues an entry's oldest packet. @returns an owned packet, or null */
  shift(entry: number): Mblk | null {
    const mp = this.first[entry] ?? null
    if (mp === null) return null
    this.first[entry] = mp.next
    if (mp.next === null) this.last[entry] = null
    mp.next = null
    mp.at = null
    this.counts[entry]!--
    this.bytes -= messageBytes(mp)
    return mp
  }

  /** Dequeues all of an entry's packets, owned and linked by `next`. */
  takeAll(entry: number): Mblk | null {
    const first = this.first[entry] ?? null
    for (let mp = first; mp !== null; mp = mp.next) {
      mp.at = null
      this.bytes -= messageBytes(mp)
    }
    this.first[entry] = this.last[entry] = null
    this.counts[entry] = 0
    return first
  }

  /** Frees an entry's packets. @returns the number freed */
  drop(entry: number): number {
    let count = 0
    for (let mp = this.shift(entry); mp !== null; mp = this.shift(entry)) {
      freemsg(mp)
      count++
    }
    return count
  }

  /** Frees everything. */
  close(): void {
    for (let entry = 0; entry < this.first.length; entry++) this.drop(entry)
  }
}
