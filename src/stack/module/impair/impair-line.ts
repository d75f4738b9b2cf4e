/** The delay queue of one direction, ordered by due time. Its entries are pooled. */
import { assert } from '../../base/errors.ts'
import type { Instant } from '../../base/time.ts'
import type { Holder, Mblk } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import { packetsIn } from '../impair-packet.ts'

interface Entry {
  mp: Mblk | null
  due: Instant
  bytes: number
  previous: Entry | null
  next: Entry | null
}

/** A delay line, which holds the packets of one direction until each is due. */
export class ImpairLine implements Holder {
  readonly holderName: string
  private first: Entry | null = null
  private last: Entry | null = null
  private free: Entry | null = null
  /** A GSO packet counts once here, and with each of its segments in {@link segments}. */
  packets = 0
  segments = 0
  bytes = 0

  constructor(holderName: string) {
    this.holderName = holderName
  }

  /** When the first packet is due, or null. */
  get firstDue(): Instant | null {
    return this.first === null ? null : this.first.due
  }

  /** Priority band of the first packet, or 0 if the queue is empty. */
  get firstBand(): number {
    return this.first?.mp?.band ?? 0
  }

  /** When the last packet is due. A packet that must not overtake it cannot be due earlier. */
  get lastDue(): Instant | null {
    return this.last === null ? null : this.last.due
  }

  /** Queues a packet after all those due earlier or at the same time. @param mp - consumed */
  add(mp: Mblk, due: Instant): void {
    const entry = this.free ?? { mp: null, due, bytes: 0, previous: null, next: null }
    this.free = entry.next
    let before = this.last
    while (before !== null && before.due > due) before = before.previous
    const next = before === null ? this.first : before.next
    entry.mp = mp
    entry.due = due
    entry.bytes = messageBytes(mp)
    entry.previous = before
    entry.next = next
    if (before === null) this.first = entry
    else before.next = entry
    if (next === null) this.last = entry
    else next.previous = entry
    mp.at = this
    this.packets++
    this.segments += packetsIn(mp)
    this.bytes += entry.bytes
  }

  /** Dequeues the first packet. @returns an owned packet */
  shift(): Mblk {
    const entry = this.first
    assert(entry !== null && entry.mp !== null, 'impair: nothing waits')
    const { mp } = entry
    this.first = entry.next
    if (this.first === null) this.last = null
    else this.first.previous = null
    entry.mp = null
    entry.next = this.free
    this.free = entry
    this.packets--
    this.segments -= packetsIn(mp)
    this.bytes -= entry.bytes
    mp.at = null
    return mp
  }
}
