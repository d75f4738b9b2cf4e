/** The objects that a queue's discipline gets in place of messages. */
import { ECN_CE } from '../../base/wire.ts'
import { lend } from '../../checks/lend.ts'
import { type Mblk, markBitsOf } from '../../streams/mblk/mblk.ts'
import { INSPECT } from '../../streams/mblk/print.ts'
import type { QueuedPacket } from './discipline.ts'
import { flowHash, trafficClassOf } from './flow-fields.ts'

export const STALE_PACKET = 'it used a packet that was already sent or dropped'

/** Number of handles of a user's queue that stay unused, so that a stale reference is not the very next packet. */
const QUARANTINED_HANDLES = 256

interface HandleOwner {
  readonly salt: number
  splitFirst(handle: PacketHandle): PacketHandle | null
}

export class PacketHandle implements QueuedPacket {
  message!: Mblk
  bytes = 0
  /** The size that the queue has counted, even if the discipline changes `bytes`. */
  countedBytes = 0
  /** More than 1 for a GSO packet, which only the built-in queues get. */
  countedPackets = 1
  arrivedUs = 0
  /** When it reached the link, even if it has waited in another queue, or the discipline changes `arrivedUs`. */
  queuedUs = 0
  tag = 0
  next: QueuedPacket | null = null
  /** The queue; null while the handle is unused. */
  owner: HandleOwner | null = null
  isMarked = false
  /** The discipline has read `mp`. */
  isBorrowed = false
  /** Position in the order of arrival. */
  serial = 0
  nextUnused: PacketHandle | null = null

  get mp(): Mblk {
    const mp = this.held()
    this.isBorrowed = true
    return lend(mp)
  }

  get flowHash(): number {
    return flowHash(this.held(), this.owner!.salt) >>> 0
  }

  get trafficClass(): number {
    const bits = trafficClassOf(this.held())
    return this.isMarked ? bits | ECN_CE : bits
  }

  get mark(): number {
    return this.held().mark
  }

  set mark(mark: number) {
    this.held().markBits = markBitsOf(mark)
  }

  [INSPECT](): string {
    if (this.owner === null) return 'QueuedPacket { sent or dropped }'
    const fields = ['bytes', 'arrivedUs', 'flowHash', 'trafficClass', 'tag'] as const
    return `QueuedPacket { ${fields.map(field => `${field}: ${this[field]}`).join(', ')} }`
  }

  private held(): Mblk {
    if (this.owner === null) throw new Error(STALE_PACKET)
    return this.message
  }
}

/** Has as many handles as the longest queue so far has needed, and those that rest. */
export class HandlePool {
  private readonly handles: PacketHandle[] = []
  private readonly quarantineSize: number
  private first: PacketHandle | null = null
  private last: PacketHandle | null = null
  private unused = 0

  constructor(isUsers: boolean) {
    this.quarantineSize = isUsers ? QUARANTINED_HANDLES : 0
  }

  take(): PacketHandle {
    if (this.unused <= this.quarantineSize) {
      const made = new PacketHandle()
      this.handles.push(made)
      return made
    }
    const handle = this.first!
    this.first = handle.nextUnused
    this.unused--
    return handle
  }

  release(handle: PacketHandle): void {
    if (this.unused++ === 0) this.last = handle
    else if (this.quarantineSize > 0) {
      this.last = this.last!.nextUnused = handle
      return
    }
    // The built-in queue reuses the last handle first, which is still in the cache.
    handle.nextUnused = this.first
    this.first = handle
  }

  /** The handles that are in use. */
  byArrival(): PacketHandle[] {
    return this.handles.filter(({ owner }) => owner !== null).sort((a, b) => a.serial - b.serial)
  }
}
