/** Has a module pass on its data before a reset or a change of the plumbing, and resets a connection that loses some. */

import { makeError } from '../streams/condition.ts'
import { M_DATA } from '../streams/mblk/types.ts'
import type { AnyQueue } from '../streams/module.ts'
import { put } from '../streams/putnext.ts'
import { getq, putq, QUEUE_MESSAGES_MAX } from '../streams/queue.ts'
import { type AbortableEnd, kindOfStream } from '../streams/stream-kinds.ts'
import { listedName, recordInstanceFault } from './code-failure.ts'
import { lastPassed } from './last-passed.ts'

type Stream = AnyQueue['stream']

/** @returns null unless the stream is a connection that is open, or has ended well and may still be read */
function connectionOf(stream: Stream): AbortableEnd | null {
  if (kindOfStream(stream) !== 'connection') return null
  const end = stream.driverState as AbortableEnd
  return end.reason === null || (!stream.isClosed && stream.poll().error === null) ? end : null
}

/** Returns true for a connection, where a lost message would corrupt the data. */
export const isByteStream = (stream: Stream): boolean => connectionOf(stream) !== null

/**
 * Resets a connection that has lost data, so that both ends get an error. Does nothing on other streams.
 * @param reason - for the program and the log; null if both have had an error already
 * @param isClosing - the program has closed the stream, and expects no more events
 */
export function resetConnection(stream: Stream, reason: string | null, isClosing = false): void {
  const end = connectionOf(stream)
  if (end === null || (isClosing && end.reason !== null)) return
  const { runtime } = stream
  if (reason !== null) {
    runtime.deviations.note({
      kind: 'code',
      place: listedName(stream),
      count: 1,
      unit: 'connection',
      text: `reset, because ${reason}`,
      remedy: 'let the module pass on all its data in "close", and repeat the run',
    })
    runtime.event('warn', 'stream.data-lost', `${stream.name} is reset, because ${reason}`)
  }
  const mp = reason === null || isClosing ? null : makeError(runtime.arena, 'ERR_PLUMBING', reason)
  if (mp !== null) put(stream.top, mp)
  if (isClosing) end.silent = true
  if (!stream.isClosed && end.reason === null) end.abort()
}

/** Bytes of a connection that a user's module may still have for this queue, also in a buffer of its own. */
const outstandingBytes = (q: AnyQueue): number =>
  q.keeper !== null && isByteStream(q.stream) ? q.keeper.balance(q, M_DATA) : 0

const hasWork = (q: AnyQueue): boolean => !q.removed && (q.first !== null || outstandingBytes(q) > 0)

function runService(q: AnyQueue): void {
  if (q.service === null || !hasWork(q)) return
  try {
    if (q.keeper === null) q.service(q)
    else q.keeper.run('service', q.service, q, q)
  } catch (error) {
    // On a link, the module is about to go, and only packets are lost.
    recordInstanceFault(q, error, isByteStream(q.stream), ' while popped')
    resetConnection(q.stream, `the module ${q.info.name} failed`)
  }
}

/**
 * Runs a service procedure as if the next queue had room. Only the module knows whether its queued messages are input
 * or output, so they cannot simply be moved. The next queue grows by what this one holds, at most.
 */
function forceService(q: AnyQueue): void {
  for (let left = q.messages + QUEUE_MESSAGES_MAX; left > 0 && hasWork(q); left--) {
    const { forward } = q.next!
    const { first, count } = q
    const owed = outstandingBytes(q)
    if (!forward.full) return
    forward.full = false
    forward.wantsWriter = true
    runService(q)
    // A queue that has made room meanwhile has cleared `wantsWriter`.
    if (forward.wantsWriter) forward.full = true
    if (q.first === first && q.count === count && outstandingBytes(q) === owed) return
  }
}

/**
 * Has an instance pass on its queued messages.
 * @param isForced - on a connection, flow control does not stop it
 */
export function drain(read: AnyQueue, isForced: boolean): void {
  // A module may change the plumbing right after its `putnext`.
  lastPassed.mp = null
  for (const q of [read, read.other]) {
    runService(q)
    if (isForced && isByteStream(q.stream)) forceService(q)
  }
}

/** Has all modules of a stream pass down their queued messages, as far as flow control allows. */
export function drainWritten(stream: Stream): void {
  lastPassed.mp = null
  for (const { queue } of stream.instances()) runService(queue.other)
}

/** Gives the messages on one queue to the same queue of the module's next version. */
export function moveQueued(from: AnyQueue, to: AnyQueue): void {
  for (let mp = getq(from); mp !== null; mp = getq(from)) {
    from.keeper?.owe(from, mp, -mp.queuedBytes)
    if (to.service === null) put(to, mp)
    else {
      to.keeper?.receive(to, mp)
      putq(to, mp)
    }
  }
}
