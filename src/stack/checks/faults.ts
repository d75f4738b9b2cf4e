/** Handles an exception from a module or driver: removes the module, and tells the rest of its stream. */
import { StackError } from '../base/errors.ts'
import { makeError } from '../streams/condition.ts'
import { closeModule } from '../streams/instance.ts'
import type { AnyQueue } from '../streams/module.ts'
import { detach, flushRemoved, place, plumbingChanged } from '../streams/plumbing.ts'
import { put } from '../streams/putnext.ts'
import { makePair } from '../streams/queue.ts'
import type { Stream } from '../streams/stream.ts'
import { failIoctls, Head } from '../streams/stream-head.ts'
import { type AnnouncingEnd, kindOfStream } from '../streams/stream-kinds.ts'
import { recordInstanceFault, reportCloseFault } from './code-failure.ts'
import { isByteStream, resetConnection } from './drain.ts'
import { isOutdated, makeStopper, noteFallen } from './fallen.ts'
import { chosenPolicy, policyOf } from './instance.ts'

const OUTCOMES = {
  remove:
    ' threw and was removed, so the data that it held is lost (if it was on a TCP connection, that is reset)',
  stop: ' threw and was removed, and no data passes its position until it is replaced',
}

/** See `Stream.moduleFault` in `runtime.ts`. */
export function moduleFault(this: Stream, q: AnyQueue, error: unknown): void {
  const read = q.isRead ? q : q.other
  if (q.keeper?.onFault) return q.keeper.onFault(q, error)
  // Calls that were in progress when the module failed may fail too.
  if (q.removed && q.keeper?.hasFailed) return
  const isModule = read !== this.top && read !== this.bottom
  const isRunning = !q.removed && !this.isClosed && read !== this.top
  const isUsers = read.keeper !== null
  // An instance that was removed before may have lost data all the same.
  const isListed = isModule
    ? q.removed && isUsers && !isOutdated(this.runtime, read.info)
    : isRunning && (isUsers || isByteStream(this))
  const { reason, place } = recordInstanceFault(q, error, isListed, isModule ? OUTCOMES[policyOf(read)] : '')
  // Do not notify the queue that just failed: it would fail again.
  if (!isRunning) return
  const above = read.next!
  if (isModule) {
    this.runtime.siblings?.onFault(read, reason, place)
    this.takeOff(read, reason, place)
  }
  announceFault(above, `module ${q.info.name} failed: ${reason}`, isModule ? read : null)
}

/** See `Stream.takeOff` in `runtime.ts`. */
export function takeOff(this: Stream, read: AnyQueue, reason: string, where: string | null = null): void {
  const isStopped = policyOf(read) === 'stop'
  const stopper = isStopped ? makePair<unknown>(this, makeStopper(read.info.name, reason), null) : null
  if (read.keeper !== null) read.keeper.hasFailed = true
  if (stopper !== null) {
    stopper.next = read.next
    stopper.other.next = read.other.next
    place(stopper, read.other.next!.other, read.next!)
    // The output of calls that are still in progress ends there too.
    read.next = stopper
    read.other.next = stopper.other
    read.removed = read.other.removed = true
    closeModule(read)
  } else detach(read)
  flushRemoved(read)
  noteFallen(read, stopper, { reason, place: where })
  this.runtime.reclaimLater(read)
  plumbingChanged(this)
}

export function closeFault(read: AnyQueue, error: unknown): void {
  // The message that a module failed on is already free, which its `close` cannot know.
  if (read.keeper?.hasFailed && (error as StackError | null)?.code === 'ERR_MODULE_FAULT') return
  reportCloseFault(read, error)
}

/**
 * An M_ERROR ends a stream for its program, and no reload could undo that. So listeners and the sockets of services get
 * none for a module's fault. A program's datagram socket gets one, unless `onFault` says how it goes on. Lost messages
 * leave a hole in a byte stream, so a connection is reset.
 * @param above - the read queue above the place of the fault
 * @param module - the read queue of the module that has failed; null for a driver
 */
function announceFault(above: AnyQueue, text: string, module: AnyQueue | null): void {
  const { stream } = above
  const head: unknown = stream.top.state
  const kind = kindOfStream(stream)
  const endsSocket = module === null || (kind === 'datagram' && !stream.isNamed && !chosenPolicy(module))
  if (!endsSocket && head instanceof Head && kind !== 'connection' && kind !== 'link') {
    // The module may have lost a request.
    failIoctls(head, new StackError('ERR_MODULE_FAULT', text))
    // A listener announces its connections only once, and the module may have lost that message too.
    if (kind === 'listener' && !stream.isClosed) (stream.driverState as AnnouncingEnd).notifyAgain()
    return
  }
  const mp = makeError(stream.runtime.arena, 'ERR_MODULE_FAULT', text)
  if (mp !== null) put(above, mp)
  // A module above may have swallowed the error, and a connection that is not accepted yet has no program.
  resetConnection(stream, null)
}
