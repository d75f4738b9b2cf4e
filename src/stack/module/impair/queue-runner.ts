/**
 * Runs the discipline of one direction. The messages stay here and the discipline gets handles, so a wrong discipline
 * can neither leak a message nor send one twice. After a fault the link drops everything: with another queue in its
 * place, an experiment would give plausible and wrong results.
 */
import type { Counters } from '../../base/counters.ts'
import type { Random } from '../../base/prng.ts'
import { ECN_CE } from '../../base/wire.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import type { Holder, Mblk } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import type { AnyDiscipline, LinkQueue, QueuedPacket, QueueOptions } from './discipline.ts'
import { type ChosenQueue, locatedReason, refusePromise } from './disciplines.ts'
import { flowHash, isEcnCapable, markCongestion, trafficClassOf } from './flow-fields.ts'
import { fqCodel } from './fq-codel.ts'

type DropCounter = 'dropped-limit' | 'dropped-codel' | 'dropped-early' | 'dropped-queue-fault'

/** The link, as its queue needs it. */
export interface QueueLink {
  readonly holderName: string
  readonly counters: Counters<DropCounter | 'marked' | 'dropped-no-buffers'>
  random(): Random
  rateAt(now: number): number
  /** @param mp - borrowed */
  onDrop(mp: Mblk): void
  onFault(text: string): void
}

const GONE = 'it used a packet that was already sent or dropped'

class PacketHandle implements QueuedPacket {
  message!: Mblk
  bytes = 0
  arrivedUs = 0
  tag = 0
  next: QueuedPacket | null = null
  /** Null while the handle is unused. */
  owner: QueueRunner | null = null
  isMarked = false
  /** Position in the order of arrival. */
  serial = 0
  nextUnused: PacketHandle | null = null

  get mp(): Mblk {
    if (this.owner === null) throw new Error(GONE)
    return this.message
  }

  get flowHash(): number {
    return flowHash(this.mp, this.owner!.salt) >>> 0
  }

  get trafficClass(): number {
    const bits = trafficClassOf(this.mp)
    return this.isMarked ? bits | ECN_CE : bits
  }
}

export class QueueRunner implements LinkQueue, Holder {
  readonly holderName: string
  readonly discipline: AnyDiscipline
  readonly salt: number
  options: QueueOptions
  state: unknown
  nowUs = 0
  /** The reason why the link drops everything; null while the discipline works. */
  fault: string | null = null
  private readonly link: QueueLink
  private readonly earlyDrops: DropCounter
  private drops: DropCounter
  private heldPackets = 0
  private heldBytes = 0
  private arrivals = 0
  /** True while the discipline gives up its packets. Its drops and marks have no effect then. */
  private isDraining = false
  /** Used and unused handles: as many as the longest queue so far has needed. */
  private readonly handles: PacketHandle[] = []
  private unused: PacketHandle | null = null

  constructor({ discipline, options }: ChosenQueue, link: QueueLink) {
    this.holderName = `${link.holderName} ${discipline.name}`
    this.discipline = discipline
    this.options = options
    this.link = link
    this.salt = link.random().int32()
    this.drops = this.earlyDrops = discipline === fqCodel ? 'dropped-codel' : 'dropped-early'
    this.init()
  }

  /** The counts have no setters: a discipline that counted along would change the limit unnoticed. */
  get packets(): number {
    return this.heldPackets
  }

  get bytes(): number {
    return this.heldBytes
  }

  get bitsPerSecond(): number {
    return this.link.rateAt(this.nowUs)
  }

  random(): number {
    return this.link.random().unit()
  }

  drop(packet: QueuedPacket): void {
    const mp = this.release(this.held(packet))
    if (this.isDraining) return
    this.link.onDrop(mp)
    freemsg(mp)
    this.link.counters[this.drops]++
  }

  mark(packet: QueuedPacket): boolean {
    const handle = this.held(packet)
    handle.isMarked = isEcnCapable(handle.message)
    return handle.isMarked
  }

  /** @param mp - consumed; no super-packet */
  enqueue(mp: Mblk, now: number): void {
    const handle = this.hold(mp, now)
    if (this.fault !== null) return this.drop(handle)
    this.nowUs = now
    try {
      refusePromise(this.discipline.enqueue(this, handle))
    } catch (error) {
      this.fail('enqueue', error)
    }
  }

  shed(): void {
    const before = this.packets
    this.drops = 'dropped-limit'
    try {
      refusePromise(this.discipline.shed!(this))
      if (this.packets === before) throw new Error('it dropped nothing')
      this.drops = this.earlyDrops
    } catch (error) {
      this.fail('shed', error)
    }
  }

  /** @returns an owned packet, or null if none is left */
  dequeue(now: number): Mblk | null {
    this.nowUs = now
    try {
      while (this.fault === null) {
        const packet = this.discipline.dequeue(this)
        if (packet === null && this.packets === 0) return null
        if (packet === null)
          throw new Error(`it returned null, but ${this.packets} packets were neither sent nor dropped`)
        const handle = this.held(packet)
        const mp = this.leave(this.release(handle), handle.isMarked && !this.isDraining)
        if (mp !== null) return mp
      }
    } catch (error) {
      this.fail('dequeue', error)
    }
    return null
  }

  /** Takes all packets from the discipline, which starts anew. @param each - gets them by arrival, owned */
  drain(each: (mp: Mblk) => void): void {
    if (this.packets === 0) return
    const waiting = this.byArrival().map(({ message, isMarked }) => ({ message, isMarked }))
    // A packet that the discipline has lost shows only when it has no others left.
    this.isDraining = true
    while (this.packets > 0) this.dequeue(this.nowUs)
    this.isDraining = false
    for (const { message, isMarked } of waiting) {
      const mp = this.leave(message, isMarked)
      if (mp !== null) each(mp)
    }
    this.init()
  }

  /** Frees all packets. Their marks never leave, and so do not count. */
  discard(): void {
    for (const handle of this.handles) handle.isMarked = false
    this.drain(freemsg)
  }

  private init(): void {
    try {
      this.state = this.discipline.init(this.options)
      refusePromise(this.state)
    } catch (error) {
      this.fail('init', error)
    }
  }

  private byArrival(): PacketHandle[] {
    return this.handles.filter(({ owner }) => owner !== null).sort((a, b) => a.serial - b.serial)
  }

  private fail(hook: string, error: unknown): void {
    const { discipline } = this
    this.fault = `the queue ${discipline.name} failed in ${hook}: ${locatedReason(discipline, error)}`
    this.drops = 'dropped-queue-fault'
    for (const handle of this.byArrival()) this.drop(handle)
    this.link.onFault(this.fault)
  }

  private held(packet: QueuedPacket): PacketHandle {
    if (packet instanceof PacketHandle && packet.owner === this) return packet
    refusePromise(packet)
    if (!(packet instanceof PacketHandle)) throw new Error(`it gave ${String(packet)} in place of a packet`)
    throw new Error(
      packet.owner === null ? GONE : "it used another link's packet: keep packets in queue.state",
    )
  }

  private hold(mp: Mblk, now: number): PacketHandle {
    if (this.unused === null) {
      this.unused = new PacketHandle()
      this.handles.push(this.unused)
    }
    const handle = this.unused
    this.unused = handle.nextUnused
    handle.message = mp
    handle.bytes = messageBytes(mp)
    handle.arrivedUs = now
    handle.tag = 0
    handle.isMarked = false
    handle.owner = this
    handle.serial = this.arrivals++
    mp.at = this
    this.heldPackets++
    this.heldBytes += handle.bytes
    return handle
  }

  private release(handle: PacketHandle): Mblk {
    handle.owner = null
    handle.nextUnused = this.unused
    this.unused = handle
    handle.message.at = null
    this.heldPackets--
    this.heldBytes -= handle.bytes
    return handle.message
  }

  /** Marks are written and counted only here, since a marked packet may still be dropped. */
  private leave(mp: Mblk, isMarked: boolean): Mblk | null {
    if (!isMarked) return mp
    const marked = markCongestion(mp)
    this.link.counters[marked === null ? 'dropped-no-buffers' : 'marked']++
    return marked
  }
}
