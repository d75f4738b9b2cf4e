/**
 * Passing messages on: putnext(9F), qreply(9F), put(9F). An exception from a module is caught here, at the hop that
 * called it. Its stream is repaired, and everything else keeps running.
 */

import { isPromise } from '../base/user-code.ts'
import { freemsg } from './mblk/alloc.ts'
import { cutDatagrams } from './mblk/datagrams.ts'
import type { Mblk } from './mblk/mblk.ts'
import { M_PROTO } from './mblk/types.ts'
import type { AnyQueue } from './module.ts'

/** Maximum nesting of `putnext` calls before the run queue takes over. Enough for two streams of 24 modules each. */
export const DEPTH_MAX = 96

/** Number of put procedures on the call stack. A field is faster than a variable of the module. */
const nesting = { depth: 0 }

export const isInPut = (): boolean => nesting.depth > 0

/**
 * Hands a message to the next queue of the stream.
 * @param q - the queue whose procedure calls
 * @param mp - consumed
 * @see putnext(9F)
 */
export function putnext(q: AnyQueue, mp: Mblk): void {
  const next = q.next
  if (next === null) freemsg(mp)
  else put(next, mp)
}

/**
 * Hands a message to a queue's put procedure.
 * @param mp - consumed
 * @see put(9F)
 */
export function put(q: AnyQueue, mp: Mblk): void {
  if (nesting.depth >= DEPTH_MAX || q.deferredFirst !== null) {
    mp.at = q
    q.scheduler.defer(q, mp)
  } else if (q.splits && (mp.gsoSize !== 0 || mp.type === M_PROTO)) deliverSingly(q, mp)
  else deliver(q, mp)
}

/** As {@link deliver}, for a queue that `splits`. @param mp - consumed */
export function deliverSingly(q: AnyQueue, mp: Mblk): void {
  const split = q.stream.driver.splitDatagrams ?? cutDatagrams
  mp.next = null
  let rest = split(mp)
  if (isPromise(rest)) return q.stream.runtime.supervisor.promised(q.stream.bottom, 'splitDatagrams', rest)
  for (let part = rest; part !== null; part = rest) {
    rest = part.next
    part.next = null
    // The module may have failed on an earlier part, or its stream may have been closed.
    if (!q.removed) deliver(q, part)
    else if (q.stream.isClosed) freemsg(part)
    else putnext(q, part)
  }
}

/**
 * Calls a put procedure immediately, ahead of any deferred messages. Only for {@link put} and the run queue.
 * @param mp - consumed
 */
export function deliver(q: AnyQueue, mp: Mblk): void {
  mp.at = q
  const { depth } = nesting
  nesting.depth = depth + 1
  try {
    q.entry(q, mp)
  } catch (error) {
    nesting.depth = depth
    fault(q, mp, error)
  }
  nesting.depth = depth
}

/**
 * Sends a message back the way it came.
 * @param mp - consumed
 * @see qreply(9F)
 */
export function qreply(q: AnyQueue, mp: Mblk): void {
  putnext(q.other, mp)
}

/**
 * Handles an exception from a queue's procedure: frees the message if the module still held it, and notifies the
 * supervisor, which removes the module.
 * @param mp - the message passed to the put procedure; null if the service procedure threw
 */
export function fault(q: AnyQueue, mp: Mblk | null, error: unknown): void {
  if (mp?.live && mp.at === q && !mp.queued) mp.dblk.arena.salvage(mp)
  q.stream.moduleFault(q, error)
}
