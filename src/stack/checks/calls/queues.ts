/** The calls on queues as users get them: each checks its arguments, and then calls the built-in one. */

import { freemsg } from '../../streams/mblk/alloc.ts'
import { isModuleOwner, type Mblk, OFFLOAD_GSO, toProgram } from '../../streams/mblk/mblk.ts'
import { M_DATA, M_PROTO } from '../../streams/mblk/types.ts'
import type { AnyQueue } from '../../streams/module.ts'
import * as passing from '../../streams/putnext.ts'
import * as queue from '../../streams/queue.ts'
import { resetConnection } from '../drain.ts'
import { isFirstWarning } from '../first-warning.ts'
import { lastPassed } from '../last-passed.ts'
import type { ModuleSupervisor } from '../module-supervisor.ts'
import { mustBeInteger, mustBeQueue } from './arguments.ts'
import { type Call, misuse } from './misuse.ts'
import { acquire, checkBlock, checkHeld, isPlainlyHeld } from './ownership.ts'
import { markPassed, transferOwnership } from './sent.ts'
import { orderError } from './stream-end.ts'

/** Most times in a row that a put procedure may give a message of the same size to itself. */
const SELF_PUTS_MAX = 1_000

const BYTE_FIELDS = ['type', 'band'] as const
const OFFSET_FIELDS = ['offload', 'csumStart', 'csumOffset', 'gsoSize'] as const

const isByte = (value: number): boolean => value === (value & 0xff)
const isOffset = (value: number): boolean => value === (value & 0x3fff_ffff)

function hasValidOffload({ offload, csumStart, csumOffset, gsoSize }: Mblk): boolean {
  if (!isOffset(offload) || !isOffset(gsoSize)) return false
  if (offload === 0) return true
  return isOffset(csumStart) && isOffset(csumOffset) && (gsoSize > 0 || (offload & OFFLOAD_GSO) === 0)
}

function badFieldError(call: Call, mp: Mblk): Error {
  const field =
    BYTE_FIELDS.find(name => !isByte(mp[name])) ??
    OFFSET_FIELDS.find(name => !isOffset(mp[name])) ??
    'gsoSize'
  const text = `mp.${field} cannot be ${String(mp[field])}${field === 'gsoSize' ? ' with this mp.offload' : ''}`
  return misuse(call, mp.dblk.arena, text, 'ERR_MODULE_FAULT')
}

/** Checks a message that leaves the caller's hands. @returns its size in bytes */
function checkOutgoing(call: Call, q: AnyQueue, mp: Mblk): number {
  mustBeQueue(call, q)
  const size = checkHeld(call, mp)
  if (!isByte(mp.type) || !isByte(mp.band) || !hasValidOffload(mp)) throw badFieldError(call, mp)
  return size
}

/**
 * Takes a message from the caller. The code that follows is not the caller's, so it no longer counts as running.
 * @param q - the queue in whose direction the message travels
 * @returns the module that was running, which must be restored as `arena.running`
 */
export function suspend(call: Call, q: AnyQueue, mp: Mblk): ModuleSupervisor | null {
  const size = checkOutgoing(call, q, mp)
  const { arena } = mp.dblk
  const caller = arena.running as ModuleSupervisor | null
  const giver = caller ?? (isModuleOwner(mp.keeper) ? (mp.keeper as ModuleSupervisor) : q.keeper)
  giver?.owe(q, mp, -size)
  transferOwnership(mp, giver)
  arena.running = null
  return caller
}

function send(call: Call, q: AnyQueue, to: AnyQueue | null, mp: Mblk, selfPuts = 0): void {
  const caller = suspend(call, q, mp)
  const { arena } = mp.dblk
  mp.selfPuts = selfPuts
  if (to === null) freemsg(mp)
  else passing.put(to, mp)
  arena.running = caller
  // A copy of a built-in module also sends with unchecked calls, which may change the message.
  if (caller?.usesCheckedCalls) lastPassed.note(mp, caller)
}

/** Fails a module that lets the end of a connection overtake its data. @returns true if `mp` is consumed */
function breaksOrder(q: AnyQueue, mp: Mblk): boolean {
  if (mp.type > M_PROTO || mp.at !== q || mp.keeper !== q.keeper || !mp.live || mp.queued) return false
  const error = orderError(putnext, q, mp)
  if (error === null) return false
  const { arena } = mp.dblk
  if (arena.running !== null) throw error
  // An exception from a callback of Node's would end the process, or fail all instances.
  arena.salvage(mp)
  q.keeper!.fail(error)
  return true
}

/**
 * {@link send} for the usual case: the running module passes on sound data of one or two blocks that it holds. This
 * function refuses nothing, so each error has one source. `ownership.test.ts` shows that the two agree.
 * @returns false if it has done nothing
 */
function sendFastPath(q: AnyQueue, mp: Mblk, supervisor: ModuleSupervisor): boolean {
  const { arena } = supervisor
  const { next } = q
  if (arena.running !== supervisor || supervisor.endedSides !== 0 || lastPassed.mp !== null || next === null)
    return false
  if (!isPlainlyHeld(mp, supervisor) || mp.type !== M_DATA || mp.band !== 0) return false
  if ((mp.offload !== 0 || mp.gsoSize !== 0) && !hasValidOffload(mp)) return false
  const { cont } = mp
  let size = mp.wptr - mp.rptr
  if (cont !== null) {
    if (cont?.cont !== null || !isPlainlyHeld(cont, supervisor)) return false
    size += cont.wptr - cont.rptr
    markPassed(cont, supervisor)
  }
  markPassed(mp, supervisor)
  supervisor.account(q).addData(0 - size)
  mp.selfPuts = 0
  arena.running = null
  passing.put(next, mp)
  arena.running = supervisor
  if (mp.live === true && supervisor.usesCheckedCalls === true) lastPassed.note(mp, supervisor)
  return true
}

function sendNext(q: AnyQueue, mp: Mblk): void {
  const supervisor = q?.keeper as ModuleSupervisor | null
  if (supervisor && mp && (mp.type === M_PROTO || supervisor.endedSides !== 0) && breaksOrder(q, mp)) return
  send(putnext, q, q?.next, mp)
}

/** Hands a message to the next queue of the stream. @param mp - consumed @see putnext(9F) */
export function putnext(q: AnyQueue, mp: Mblk): void {
  const supervisor = q?.keeper as ModuleSupervisor | null
  // Here and in `sendFastPath`, comparisons are spelled out: V8 needs a dozen instructions to find that a value is truthy.
  const canUseFastPath = supervisor !== undefined && supervisor !== null && mp !== undefined && mp !== null
  if (!canUseFastPath || sendFastPath(q, mp, supervisor) === false) sendNext(q, mp)
}

/** Sends a message back the way it came. @param mp - consumed @see qreply(9F) */
export function qreply(q: AnyQueue, mp: Mblk): void {
  mustBeQueue(qreply, q)
  send(qreply, q.other, q.other.next, mp)
}

/**
 * Hands a message to a queue's put procedure. A put procedure that gives the same message to itself more than 1,000
 * times in a row fails.
 * @param mp - consumed @see put(9F)
 */
export function put(q: AnyQueue, mp: Mblk): void {
  send(put, q, q, mp, countSelfPuts(q, mp))
}

/** Refuses a message that goes round for ever. The run queue takes over deep calls, so the stack would not overflow. */
function countSelfPuts(q: AnyQueue, mp: Mblk): number {
  if (mp?.at !== q || !q?.keeper || q.keeper !== mp.dblk.arena.running || !passing.isInPut()) return 0
  const size = checkHeld(put, mp)
  const count = size === mp.queuedBytes ? mp.selfPuts + 1 : 1
  // The field is free, since the message is on no queue.
  mp.queuedBytes = size
  if (count <= SELF_PUTS_MAX) return count
  const text =
    'the put procedure gives the same message to itself again and again. To pass it on, call putnext'
  throw misuse(put, mp.dblk.arena, text, 'ERR_MODULE_FAULT')
}

/** A built-in neighbour expects its messages in its put procedure. Its service procedure may still pass them on. */
function checkNeighbour(call: Call, q: AnyQueue, caller: ModuleSupervisor): void {
  const { stream, info } = caller.queue
  if (q.stream !== stream) return
  const text = `the queue belongs to ${q.info.name}. To pass a message on, call putnext(q, mp)`
  if (q.service === null) throw misuse(call, stream.runtime.arena, text, 'ERR_MODULE_FAULT')
  if (isFirstWarning(stream.runtime, info.name, 'putq'))
    stream.runtime.event(
      'warn',
      'module.foreign-queue',
      `${info.name} skips a put procedure with putq: ${text}`,
    )
}

function enqueue(call: Call, insert: (q: AnyQueue, mp: Mblk) => void, q: AnyQueue, mp: Mblk): void {
  const size = checkOutgoing(call, q, mp)
  const caller = mp.dblk.arena.running as ModuleSupervisor | null
  if (q.removed) {
    // No service procedure would ever take it.
    const isData = mp.type <= M_PROTO
    freemsg(mp)
    q.stream.runtime.counters['messages-flushed-by-pop']++
    if (isData) resetConnection(q.stream, `the module ${q.info.name} queued data after it was removed`)
    return
  }
  if (q.keeper === null && caller !== null) checkNeighbour(call, q, caller)
  if (q.keeper === null || q.keeper !== mp.keeper || (caller !== null && caller !== q.keeper)) {
    const giver = caller ?? (isModuleOwner(mp.keeper) ? (mp.keeper as ModuleSupervisor) : null)
    giver?.owe(q, mp, -size)
    transferOwnership(mp, giver === q.keeper ? null : giver)
    q.keeper?.receive(q, mp)
  }
  if (q.service === null) q.stream.runtime.leaks.isNeeded = true
  insert(q, mp)
}

/**
 * Queues a message after those of its priority, and schedules `service`. On a queue of a built-in module, the call logs
 * `module.foreign-queue`, or fails if that queue has no service procedure.
 * @param mp - consumed @see putq(9F)
 */
export function putq(q: AnyQueue, mp: Mblk): void {
  enqueue(putq, queue.putq, q, mp)
}

/** Puts a message back before those of its priority. @param mp - consumed @see putbq(9F) */
export function putbq(q: AnyQueue, mp: Mblk): void {
  enqueue(putbq, queue.putbq, q, mp)
}

/** Makes the caller the holder of a message from a queue. Its own messages keep their marks, which may be evidence. */
function acquireDequeued(q: AnyQueue, mp: Mblk): Mblk {
  const caller = mp.dblk.arena.running
  if (q.keeper === null) return caller === null ? toProgram(mp) : acquire(mp)
  if (caller === null || caller === q.keeper) return mp
  for (let bp: Mblk | null = mp; bp?.keeper === q.keeper; bp = bp.cont) bp.keeper = caller
  return mp
}

/**
 * Takes the first message off. When there is none, the next `putq` schedules `service`.
 * @returns an owned message, or null
 * @see getq(9F)
 */
export function getq(q: AnyQueue): Mblk | null {
  mustBeQueue(getq, q)
  const mp = queue.getq(q)
  if (mp?.type === M_PROTO && q.keeper !== null) (q.keeper as ModuleSupervisor).dequeuedProto = mp
  return mp === null ? null : acquireDequeued(q, mp)
}

/** Takes a given message off the queue. @see rmvq(9F) */
export function rmvq(q: AnyQueue, mp: Mblk): void {
  mustBeQueue(rmvq, q)
  if (mp?.live !== true) checkBlock(rmvq, mp, mp, true)
  if (!mp.queued || mp.at !== q)
    throw misuse(rmvq, mp.dblk.arena, 'the message is not on this queue', 'ERR_MODULE_FAULT')
  queue.rmvq(q, mp)
  acquireDequeued(q, mp)
}

/** Checks that the caller has not broken the messages on its queue, before they are freed. */
export function checkQueued(call: Call, q: AnyQueue): void {
  mustBeQueue(call, q)
  if (q.keeper === null || q.keeper !== q.stream.runtime.arena.running) return
  for (let mp = q.first; mp !== null; mp = mp.next) checkHeld(call, mp, true)
}

/**
 * Frees a queue's data messages (`FLUSHDATA`), or all its messages (`FLUSHALL`).
 * @param band - only this band, -1 for all bands
 * @see flushq(9F), flushband(9F)
 */
export function flushq(q: AnyQueue, flag: number, band = -1): void {
  checkQueued(flushq, q)
  mustBeInteger(
    flushq,
    'the flag, FLUSHDATA or FLUSHALL,',
    flag ?? queue.FLUSHDATA,
    queue.FLUSHDATA,
    queue.FLUSHALL,
  )
  mustBeInteger(flushq, 'the band', band, -1, queue.BAND_MAX)
  queue.flushq(q, flag, band)
}

/** Returns true if the stream beyond `q` has room. After false, `service` runs when it has. @see canputnext(9F) */
export function canputnext(q: AnyQueue): boolean {
  mustBeQueue(canputnext, q)
  return queue.canputnext(q)
}

/** Like {@link canputnext}, but the check starts at `q` itself. @see canput(9F) */
export function canput(q: AnyQueue): boolean {
  mustBeQueue(canput, q)
  return queue.canput(q)
}

/** As {@link canputnext}, for one band. @see bcanputnext(9F) */
export function bcanputnext(q: AnyQueue, band: number): boolean {
  mustBeQueue(bcanputnext, q)
  mustBeInteger(bcanputnext, 'the band', band, 0, queue.BAND_MAX)
  return queue.bcanputnext(q, band)
}

/** As {@link canput}, for one band. @see bcanput(9F) */
export function bcanput(q: AnyQueue, band: number): boolean {
  mustBeQueue(bcanput, q)
  mustBeInteger(bcanput, 'the band', band, 0, queue.BAND_MAX)
  return queue.bcanput(q, band)
}

/** Schedules the queue's service procedure, if it has one. @see qenable(9F) */
export function qenable(q: AnyQueue): void {
  mustBeQueue(qenable, q)
  queue.qenable(q)
}

/** From now on only high-priority messages schedule the service procedure. @see noenable(9F) */
export function noenable(q: AnyQueue): void {
  mustBeQueue(noenable, q)
  queue.noenable(q)
}

/** Undoes {@link noenable}. @see enableok(9F) */
export function enableok(q: AnyQueue): void {
  mustBeQueue(enableok, q)
  queue.enableok(q)
}

/** Marks the queue as full until {@link releaseq}, whatever is on it. For a module that buffers messages elsewhere. */
export function holdq(q: AnyQueue): void {
  mustBeQueue(holdq, q)
  queue.holdq(q)
}

/** Ends {@link holdq}: the queue's fullness follows its content again. */
export function releaseq(q: AnyQueue): void {
  mustBeQueue(releaseq, q)
  queue.releaseq(q)
}

/** The read queue of a pair, from either. @see RD(9F) */
export function RD<State>(q: queue.Queue<State>): queue.Queue<State> {
  mustBeQueue(RD, q)
  return queue.RD(q)
}

/** The write queue of a pair, from either. @see WR(9F) */
export function WR<State>(q: queue.Queue<State>): queue.Queue<State> {
  mustBeQueue(WR, q)
  return queue.WR(q)
}
