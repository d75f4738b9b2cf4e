/**
 * Queues and their discipline: putq(9F), getq(9F), putbq(9F), flushq(9F), canputnext(9F), bcanputnext(9F),
 * qenable(9F), noenable(9F), and back-enabling. A queue keeps high-priority messages first, then bands from the
 * highest down, then band 0; each band has its own count and water marks.
 */
import { assert } from '../base/errors.ts'
import { freemsg } from './mblk/alloc.ts'
import type { Mblk } from './mblk/mblk.ts'
import { messageBytes } from './mblk/message.ts'
import { INSPECT } from './mblk/print.ts'
import { isHighPriority, M_DATA, M_PCPROTO, M_PROTO, QPCTL } from './mblk/types.ts'
import {
  type AnyModule,
  type AnyQueue,
  isBuiltIn,
  type PutProcedure,
  type ServiceProcedure,
} from './module.ts'
import type { RunLevel, Scheduler } from './scheduler.ts'
import type { Stream } from './stream.ts'
import type { InstanceSupervisor } from './supervisor.ts'

/** Highest band number: 255, as in STREAMS. A band's record is allocated only when it is used. */
export const BAND_MAX = 255
/** Number of messages at which a queue is full, whatever their size. */
export const QUEUE_MESSAGES_MAX = 4_096

/** Flow control of one priority band. @see qband(9S) */
export interface Band {
  count: number
  messages: number
  hiwat: number
  lowat: number
  full: boolean
  /** A writer found this band full and waits to be back-enabled. @internal */
  wantsWriter: boolean
}

/**
 * One direction of a module instance. The queue itself is the record of band 0, to save memory: every connection is a
 * stream, and every active stream has four queues.
 * @see queue(9S)
 */
export class Queue<S = unknown> implements Band {
  /** The stream that the queue is part of. `q.stream.runtime` has the arena, the clock and the timers. */
  stream: Stream
  /** @internal */
  readonly scheduler: Scheduler
  /** True for the queue of messages that travel up. */
  readonly isRead: boolean
  /** The declaration of the queue's module or driver. */
  info: AnyModule
  private putProcedure: PutProcedure<S>
  /**
   * The function that `deliver` calls: the put procedure, or for a user's module the supervisor's wrapper.
   * @internal
   */
  entry: PutProcedure<S>
  /** The service procedure of this direction; null if there is none. */
  service: ServiceProcedure<S> | null
  /** The module instance's state, shared by both queues of the pair. */
  state: S
  /** Where `putnext` leads; null at the end of the stream. */
  next: AnyQueue | null = null
  /** The queue of the other direction of the same instance. */
  other: Queue<S>
  /** The message that `getq` would return; null if the queue is empty. */
  first: Mblk | null = null
  /** The last queued message; null if the queue is empty. */
  last: Mblk | null = null
  /** Bands 1 and up, by number; null until one is used. @internal */
  bands: (Band | undefined)[] | null = null
  /** Bytes queued in band 0. */
  count = 0
  /** Number of messages queued in band 0. */
  messages = 0
  /** High-water mark of band 0, in bytes. From here on the queue is full. */
  hiwat: number
  /** Low-water mark of band 0, in bytes. A waiting writer is woken below it, or when the band is empty. */
  lowat: number
  /** True while flow control holds back the writers of band 0. */
  full = false
  /** @internal */
  wantsWriter = false
  /** The level of the run queue at which its service procedure runs. @internal */
  level: RunLevel
  /** Whether the queue is on the run queue. @internal */
  enabled = false
  /** @internal */
  runNext: AnyQueue | null = null
  /** `getq` found nothing: the next `putq` enables the service procedure. @internal */
  wantsReader = true
  /** Set by `noenable(9F)`: only high-priority messages enable the service procedure. @internal */
  quiet = false
  /**
   * First of the messages deferred because `putnext` calls were nested too deeply. The run queue delivers them in
   * order.
   * @internal
   */
  deferredFirst: Mblk | null = null
  /** @internal */
  deferredLast: Mblk | null = null
  /** Whether super-datagrams can arrive here, and must be split for the module. @internal */
  splits = false
  /** Whether the queue has been removed from its stream. @internal */
  removed = false
  /** The nearest queue, from here on downstream, that has a service procedure or ends the stream. @internal */
  forward: AnyQueue
  /** The nearest queue before this one that has a service procedure, to be back-enabled; null if none. @internal */
  back: AnyQueue | null = null
  /**
   * The supervisor's record of the instance; null for a built-in module. Both queues of the pair share it.
   * @internal
   */
  keeper: InstanceSupervisor | null = null

  /** @internal */
  constructor(stream: Stream, info: AnyModule, isRead: boolean, state: S) {
    this.stream = stream
    this.scheduler = stream.runtime.scheduler
    this.level = this.scheduler.modules
    this.info = info
    this.isRead = isRead
    const side = isRead ? info.read : info.write
    this.putProcedure = this.entry = side.put
    this.service = side.service ?? null
    this.state = state
    this.hiwat = info.hiwat
    this.lowat = info.lowat
    this.other = this
    this.forward = this
  }

  /** The put procedure of this direction. */
  get put(): PutProcedure<S> {
    return this.putProcedure
  }

  set put(procedure: PutProcedure<S>) {
    this.putProcedure = procedure
    if (this.keeper === null) this.entry = procedure
  }

  /** @internal */
  get holderName(): string {
    const name = lowerSideNames.get(this.isRead ? this : this.other) ?? this.info.name
    return `${this.stream.name}/${name}.${this.isRead ? 'read' : 'write'}`
  }

  [INSPECT](): string {
    const state = this.removed ? ', removed' : this.full ? ', full' : ''
    return `Queue ${this.holderName} { ${this.messages} messages, ${this.bytes} of ${this.hiwat} bytes${state} }`
  }

  /** The record of band 0. @internal */
  get zero(): Band {
    return this
  }

  /** Bytes queued, all bands. */
  get bytes(): number {
    let bytes = this.count
    if (this.bands !== null) for (const band of this.bands) bytes += band?.count ?? 0
    return bytes
  }
}

function makeBand(hiwat: number, lowat: number): Band {
  return { count: 0, messages: 0, hiwat, lowat, full: false, wantsWriter: false }
}

/** The two queues of one instance, joined; returns the read queue. */
export function makePair<S>(stream: Stream, info: AnyModule, state: S): Queue<S> {
  const read = new Queue<S>(stream, info, true, state)
  const write = new Queue<S>(stream, info, false, state)
  read.other = write
  write.other = read
  if (!isBuiltIn(info)) stream.runtime.supervisor.attach(read, info)
  return read
}

/** The user's multiplexor that last ran on a head's read queue. It stays after `unlink`, since messages may still name the queue. */
export const lowerSideNames = new WeakMap<object, string>()

/** The write queue of a pair, from either. @see WR(9F) */
export const WR = <S>(q: Queue<S>): Queue<S> => (q.isRead ? q.other : q)
/** The read queue of a pair, from either. @see RD(9F) */
export const RD = <S>(q: Queue<S>): Queue<S> => (q.isRead ? q : q.other)

/** The flow-control record of a band; band 0 is the queue's own. */
export function bandOf(q: AnyQueue, band: number): Band {
  if (band === 0) return q
  assert(band > 0 && band <= BAND_MAX, 'band out of range')
  q.bands ??= []
  q.bands[band] ??= makeBand(q.hiwat, q.lowat)
  return q.bands[band]!
}

/** Returns a message's band. High-priority messages count towards band 0, as in STREAMS, but are never refused. */
const bandFor = (q: AnyQueue, mp: Mblk): Band =>
  mp.band === 0 || isHighPriority(mp) ? q : bandOf(q, mp.band)

/** Sort key of a message: high priority above all bands. */
const rank = (mp: Mblk): number => (mp.type >= QPCTL ? BAND_MAX + 1 : mp.band)

/**
 * Queues a message after those of its priority, and enables the service procedure if that is waiting for a message.
 * @param mp - consumed
 * @see putq(9F)
 */
export function putq(q: AnyQueue, mp: Mblk): void {
  const key = rank(mp)
  let before = q.last
  if (key > 0) while (before !== null && rank(before) < key) before = before.prev
  insertAfter(q, before, mp)
  if (q.enabled === false && (key > BAND_MAX || (q.wantsReader && !q.quiet))) qenable(q)
}

/**
 * Puts a message back before those of its priority. Only a high-priority message enables the service procedure;
 * otherwise back-enabling does, once there is room.
 * @param mp - consumed
 * @see putbq(9F)
 */
export function putbq(q: AnyQueue, mp: Mblk): void {
  const key = rank(mp)
  let before: Mblk | null = null
  let after = q.first
  while (after !== null && rank(after) > key) {
    before = after
    after = after.next
  }
  insertAfter(q, before, mp)
  if (key > BAND_MAX) qenable(q)
}

function insertAfter(q: AnyQueue, before: Mblk | null, mp: Mblk): void {
  assert(!mp.queued, 'putq: the message is already on a queue')
  const after = before === null ? q.first : before.next
  mp.prev = before
  mp.next = after
  if (before === null) q.first = mp
  else before.next = mp
  if (after === null) q.last = mp
  else after.prev = mp
  mp.queued = true
  mp.at = q
  const size = messageBytes(mp)
  mp.queuedBytes = size
  const band = bandFor(q, mp)
  band.count += size
  band.messages++
  if (band.count >= band.hiwat || band.messages >= QUEUE_MESSAGES_MAX) band.full = true
}

/** Counts the bytes that were appended to a message while it is on the queue. @internal */
export function countAppended(q: AnyQueue, mp: Mblk, bytes: number): void {
  mp.queuedBytes += bytes
  const band = bandFor(q, mp)
  band.count += bytes
  if (band.count >= band.hiwat) band.full = true
}

function unlink(q: AnyQueue, mp: Mblk): void {
  if (mp.prev === null) q.first = mp.next
  else mp.prev.next = mp.next
  if (mp.next === null) q.last = mp.prev
  else mp.next.prev = mp.prev
  mp.next = null
  mp.prev = null
  mp.queued = false
  const band = bandFor(q, mp)
  band.count -= mp.queuedBytes
  band.messages--
  if (band.full && band.count < band.hiwat && band.messages < QUEUE_MESSAGES_MAX) band.full = false
  if (band.wantsWriter && (band.count < band.lowat || band.messages === 0)) {
    band.wantsWriter = false
    backenable(q)
  }
}

/**
 * Takes the first message off. When there is none, the next `putq` enables the service procedure.
 * @returns an owned message, or null
 * @see getq(9F)
 */
export function getq(q: AnyQueue): Mblk | null {
  const mp = q.first
  if (mp === null) {
    q.wantsReader = true
    return null
  }
  q.wantsReader = false
  unlink(q, mp)
  return mp
}

/** Takes a given message off the queue. @see rmvq(9F) */
export function rmvq(q: AnyQueue, mp: Mblk): void {
  assert(mp.queued && mp.at === q, 'rmvq: the message is not on this queue')
  unlink(q, mp)
}

/** Makes `flushq` free only ordinary messages. */
export const FLUSHDATA = 0
/** Makes `flushq` free all messages. */
export const FLUSHALL = 1

/**
 * Frees a queue's data messages (`FLUSHDATA`: M_DATA, M_PROTO and M_PCPROTO, as in STREAMS), or all its messages.
 * @param band - only this band, -1 for all bands
 * @see flushq(9F), flushband(9F)
 */
export function flushq(q: AnyQueue, flag: number, band = -1): void {
  let mp = q.first
  while (mp !== null) {
    const next: Mblk | null = mp.next
    const data = mp.type === M_DATA || mp.type === M_PROTO || mp.type === M_PCPROTO
    if ((flag === FLUSHALL || data) && (band < 0 || mp.band === band)) {
      unlink(q, mp)
      freemsg(mp)
    }
    mp = next
  }
}

/** Frees the messages that were deferred for a queue that is gone for good. */
export function dropDeferred(q: AnyQueue): void {
  let mp = q.deferredFirst
  q.deferredFirst = null
  q.deferredLast = null
  while (mp !== null) {
    const next: Mblk | null = mp.next
    mp.next = null
    mp.queued = false
    freemsg(mp)
    mp = next
  }
}

/** Puts the queue on the run queue, if it has a service procedure. @see qenable(9F) */
export function qenable(q: AnyQueue): void {
  if (q.service !== null && !q.removed) q.scheduler.enable(q)
}

/** From now on only high-priority messages enable the service procedure. @see noenable(9F) */
export function noenable(q: AnyQueue): void {
  q.quiet = true
}

/**
 * Undoes {@link noenable}, so that ordinary messages enable the service procedure again.
 * @see enableok(9F)
 */
export function enableok(q: AnyQueue): void {
  q.quiet = false
}

/** Marks the queue as full until {@link releaseq}, whatever is on it. For a module that buffers messages elsewhere. */
export function holdq(q: AnyQueue): void {
  q.full = true
}

/**
 * Ends {@link holdq}: the queue's fullness follows its content again, and a refused writer is back-enabled if there is
 * room.
 */
export function releaseq(q: AnyQueue): void {
  q.full = q.count >= q.hiwat || q.messages >= QUEUE_MESSAGES_MAX
  if (q.full || !q.wantsWriter) return
  q.wantsWriter = false
  backenable(q)
}

/** Enables the queue that is waiting for this one. */
function backenable(q: AnyQueue): void {
  if (q.back !== null) qenable(q.back)
}

/**
 * Checks flow control: returns true if a message of band 0 can be put to `q`. After a result of false, the service
 * procedure of the blocked writer runs again when there is room.
 * @see canput(9F)
 */
export function canput(q: AnyQueue): boolean {
  const band = q.forward
  if (!band.full) return true
  band.wantsWriter = true
  return false
}

/**
 * Checks flow control before `putnext`: returns true if the stream beyond `q` has room. Otherwise like {@link canput}.
 * @see canputnext(9F)
 */
export function canputnext(q: AnyQueue): boolean {
  const next = q.next
  return next === null || canput(next)
}

/** As {@link canput}, for one band. @see bcanput(9F) */
export function bcanput(q: AnyQueue, number: number): boolean {
  if (number === 0) return canput(q)
  const bands = q.forward.bands
  const band = bands?.[number]
  if (band === undefined || !band.full) return true
  band.wantsWriter = true
  return false
}

/** As {@link canputnext}, for one band. @see bcanputnext(9F) */
export function bcanputnext(q: AnyQueue, number: number): boolean {
  const next = q.next
  return next === null || bcanput(next, number)
}
