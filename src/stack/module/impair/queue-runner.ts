/**
 * Runs the discipline of one direction. The messages stay here and the discipline gets handles, so a wrong discipline
 * can neither leak a message nor send one twice. After a fault the link drops everything: with another queue in its
 * place, an experiment would give plausible and wrong results.
 */
import type { Counters } from '../../base/counters.ts'
import type { Random } from '../../base/prng.ts'
import { resultError, thrownMessage, withLocation } from '../../base/user-code.ts'
import { type CodeFault, listFailure, recordFailure } from '../../checks/code-failure.ts'
import { endLoan } from '../../checks/lend.ts'
import { HookRunner } from '../../checks/runner.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import { linkBytesOf } from '../../streams/mblk/datagrams.ts'
import type { Holder, Mblk } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import { INSPECT } from '../../streams/mblk/print.ts'
import { headerBytesOf, sliceGso } from '../../streams/mblk/segmentation.ts'
import type { Stream } from '../../streams/stream.ts'
import { packetsIn } from '../impair-packet.ts'
import {
  type AnyDiscipline,
  dropTail,
  type LinkQueue,
  type QueuedPacket,
  type QueueOptions,
} from './discipline.ts'
import { locationInQueue, type QueueConfig } from './disciplines.ts'
import { isEcnCapable, markCongestion } from './flow-fields.ts'
import { fqCodel } from './fq-codel.ts'
import { HandlePool, PacketHandle, STALE_PACKET } from './packet-handle.ts'

type DropCounter = 'dropped-limit' | 'dropped-codel' | 'dropped-early' | 'dropped-queue-fault'

/** The link, as its queue needs it. */
export interface QueueLink {
  readonly stream: Pick<Stream, 'name' | 'runtime'>
  readonly holderName: string
  readonly counters: Counters<DropCounter | 'marked' | 'dropped-no-buffers'>
  random(): Random
  rateAt(now: number): number
  /** @param mp - borrowed */
  onDrop(mp: Mblk): void
  onMark(): void
}

function describeBadPacket(packet: unknown): string {
  if (!(packet instanceof PacketHandle)) return `it gave ${thrownMessage(packet)} in place of a packet`
  return packet.owner === null ? STALE_PACKET : "it used another link's packet: keep packets in queue.state"
}

export class QueueRunner implements LinkQueue, Holder {
  readonly holderName: string
  readonly discipline: AnyDiscipline
  options: QueueOptions
  state: unknown
  nowUs = 0
  /** When the packet that has left last had reached the link. */
  lastQueuedUs = 0
  /** The reason why the link drops everything; null while the discipline works. */
  fault: string | null = null
  private failure: CodeFault | null = null
  /** The discipline's function that is running. */
  private hook: string | null = null
  /** True once the link has got another queue. */
  private hasEnded = false
  private readonly link: QueueLink
  private readonly runner: HookRunner
  private readonly earlyDrops: DropCounter
  private drops: DropCounter
  private cachedSalt: number | null = null
  private heldMessages = 0
  private heldPackets = 0
  private heldBytes = 0
  private arrivals = 0
  /** True while the discipline gives up its packets. Its drops and marks have no effect then. */
  private isDraining = false
  private readonly handles: HandlePool

  constructor({ discipline, options }: QueueConfig, link: QueueLink) {
    this.holderName = `${link.holderName} ${discipline.name}`
    this.discipline = discipline
    this.options = options
    this.link = link
    this.runner = new HookRunner('queue', discipline, link.stream.runtime, error => this.fail(error))
    this.handles = new HandlePool(discipline !== fqCodel && discipline !== dropTail)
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

  get hasGsoPackets(): boolean {
    return this.heldPackets > this.heldMessages
  }

  /** The salt of the flows' hashes. */
  get salt(): number {
    this.cachedSalt ??= this.link.random().int32()
    return this.cachedSalt
  }

  get bitsPerSecond(): number {
    return this.link.rateAt(this.nowUs)
  }

  // These three are bound, so that a discipline can destructure them.
  readonly random = (): number => this.link.random().unit()

  readonly drop = (packet: QueuedPacket): void => {
    if (this.holds(packet)) this.free(packet)
    else this.refuse(this.drop, packet)
  }

  readonly mark = (packet: QueuedPacket): boolean => {
    if (this.holds(packet)) return (packet.isMarked = isEcnCapable(packet.message))
    this.refuse(this.mark, packet)
    return false
  };

  [INSPECT](): string {
    const { discipline, packets, bytes, nowUs } = this
    return `LinkQueue ${discipline.name} { packets: ${packets}, bytes: ${bytes}, nowUs: ${nowUs}, options: ${JSON.stringify(this.options)} }`
  }

  /** @param mp - consumed; no GSO packet, except for the built-in queues */
  enqueue(mp: Mblk, now: number, queuedUs = now): void {
    const handle = this.hold(mp, now)
    handle.queuedUs = queuedUs
    this.nowUs = now
    if (this.failure !== null) {
      const { runtime } = this.link.stream
      // A dismissed failure returns, since dismissing it does not open the link.
      if (!runtime.failures.has(this)) listFailure(runtime, this.failure)
      return this.free(handle)
    }
    this.hook = 'enqueue'
    try {
      this.runner.check('enqueue', this.discipline.enqueue(this, handle))
    } catch (error) {
      this.fail(error)
    }
    this.hook = null
  }

  /**
   * Takes the first segment out of a waiting piece of a GSO packet. The handle keeps the others.
   * @returns null if the piece stays whole, since no block is left, its headers are not contiguous, or the queue is
   * being emptied
   */
  splitFirst(handle: PacketHandle): PacketHandle | null {
    if (this.isDraining) return null
    const { message, countedBytes, countedPackets } = handle
    if (message.wptr - message.rptr < headerBytesOf(message)) return null
    const linkBytes = linkBytesOf(message)
    const first = sliceGso(message, linkBytes, countedBytes, 0, 1)
    if (first === null) return null
    const rest = sliceGso(message, linkBytes, countedBytes, 1, countedPackets - 1)
    if (rest === null) {
      freemsg(first)
      return null
    }
    this.uncount(handle)
    freemsg(message)
    this.count(handle, rest)
    const split = this.hold(first, handle.arrivedUs)
    split.queuedUs = handle.queuedUs
    return split
  }

  shed(): void {
    const before = this.packets
    this.drops = 'dropped-limit'
    this.hook = 'shed'
    try {
      this.runner.check('shed', this.discipline.shed!(this))
      if (this.packets === before) throw resultError(this.discipline, 'it dropped nothing: call queue.drop')
    } catch (error) {
      this.fail(error)
    }
    this.hook = null
    if (this.fault === null) this.drops = this.earlyDrops
  }

  /** @returns an owned packet, or null if none is left */
  dequeue(now: number): Mblk | null {
    let mp: Mblk | null = null
    this.nowUs = now
    this.hook = 'dequeue'
    try {
      while (mp === null && this.fault === null) {
        const packet = this.discipline.dequeue(this)
        if (packet === null && this.packets === 0) break
        if (!this.holds(packet)) throw this.wrongResult(packet)
        this.lastQueuedUs = packet.queuedUs
        mp = this.leave(this.release(packet), packet.isMarked && !this.isDraining)
      }
    } catch (error) {
      this.fail(error)
    }
    this.hook = null
    return mp
  }

  /** Takes all packets from the discipline, which starts anew. @param each - gets them by arrival, owned */
  drain(each: (mp: Mblk) => void): void {
    if (this.packets === 0) return
    const waiting = this.handles
      .byArrival()
      .map(({ message, isMarked, queuedUs }) => ({ message, isMarked, queuedUs }))
    // A packet that the discipline has lost shows only when it has no others left.
    this.isDraining = true
    while (this.packets > 0) this.dequeue(this.nowUs)
    this.isDraining = false
    for (const { message, isMarked, queuedUs } of waiting) {
      this.lastQueuedUs = queuedUs
      const mp = this.leave(message, isMarked)
      if (mp !== null) each(mp)
    }
    this.init()
  }

  /** Frees all packets. Their marks never leave, and so do not count. */
  discard(): void {
    for (const handle of this.handles.byArrival()) handle.isMarked = false
    this.drain(freemsg)
  }

  /** Call it when the link no longer uses the discipline. */
  end(): void {
    this.hasEnded = true
    this.link.stream.runtime.failures.end(source => source === this)
  }

  private init(): void {
    this.hook = 'init'
    try {
      this.state = this.discipline.init(this.options)
      this.runner.check('init', this.state)
    } catch (error) {
      this.fail(error)
    }
    this.hook = null
  }

  private fail(error: unknown): void {
    if (this.fault !== null || this.hasEnded) return
    const { name } = this.discipline
    const reason = `failed ${this.hook === null ? 'outside its functions' : `in ${this.hook}`}: ${thrownMessage(error)}`
    const { stream } = this.link
    const location = locationInQueue(this.discipline, error)
    this.failure = { kind: 'queue', module: name, stream: stream.name, reason, place: location, source: this }
    this.fault = withLocation(`the queue ${name} ${reason}`, location)
    this.drops = 'dropped-queue-fault'
    for (const handle of this.handles.byArrival()) this.free(handle)
    recordFailure(stream.runtime, this.failure, `${stream.name} drops all packets, since ${this.fault}`)
  }

  private holds(packet: unknown): packet is PacketHandle {
    return packet instanceof PacketHandle && packet.owner === this
  }

  /** Fails the queue even if it catches the error. In a timer of its own, an exception would end the program. */
  private refuse(call: (packet: QueuedPacket) => unknown, packet: unknown): void {
    const error = new TypeError(`queue.${call.name}: ${describeBadPacket(packet)}`)
    Error.captureStackTrace(error, call)
    this.fail(error)
    if (this.hook !== null) throw error
  }

  private wrongResult(packet: unknown): Error {
    const { discipline, packets } = this
    this.runner.check('dequeue', packet)
    if (packet === null)
      return resultError(discipline, `it returned null, but ${packets} packets were neither sent nor dropped`)
    return resultError(
      discipline,
      describeBadPacket(packet) + (packet === undefined ? ': return a packet, or null' : ''),
    )
  }

  private free(handle: PacketHandle): void {
    const { countedPackets } = handle
    const mp = this.release(handle)
    if (this.isDraining) return
    this.link.onDrop(mp)
    freemsg(mp)
    this.link.counters[this.drops] += countedPackets
  }

  private hold(mp: Mblk, now: number): PacketHandle {
    const handle = this.handles.take()
    this.count(handle, mp)
    handle.arrivedUs = now
    handle.tag = 0
    handle.isMarked = handle.isBorrowed = false
    handle.owner = this
    handle.serial = this.arrivals++
    return handle
  }

  private release(handle: PacketHandle): Mblk {
    handle.owner = null
    this.handles.release(handle)
    if (handle.isBorrowed) endLoan(handle.message)
    this.uncount(handle)
    return handle.message
  }

  private count(handle: PacketHandle, mp: Mblk): void {
    handle.message = mp
    handle.bytes = handle.countedBytes = messageBytes(mp)
    handle.countedPackets = packetsIn(mp)
    mp.at = this
    this.heldMessages++
    this.heldPackets += handle.countedPackets
    this.heldBytes += handle.countedBytes
  }

  private uncount(handle: PacketHandle): void {
    handle.message.at = null
    this.heldMessages--
    this.heldPackets -= handle.countedPackets
    this.heldBytes -= handle.countedBytes
  }

  /** Marks are written and counted only here, since a marked packet may still be dropped. */
  private leave(mp: Mblk, isMarked: boolean): Mblk | null {
    if (!isMarked) return mp
    const marked = markCongestion(mp)
    this.link.counters[marked === null ? 'dropped-no-buffers' : 'marked']++
    if (marked !== null) this.link.onMark()
    return marked
  }
}
