/** Handles an exception from a module or driver: removes the module, and notifies the rest of its stream. */
import { StackError } from '../base/errors.ts'
import { makeError } from '../streams/condition.ts'
import type { AnyQueue } from '../streams/module.ts'
import { put } from '../streams/putnext.ts'
import { failIoctls, Head } from '../streams/stream-head.ts'
import { type AnnouncingEnd, kindOfStream } from '../streams/stream-kinds.ts'
import { recordInstanceFault, reportCloseFault } from './code-failure.ts'
import { isByteStream, resetConnection } from './drain.ts'
import { isOutdated, removeFailedInstance } from './failed-instances.ts'
import { policyOf } from './instance.ts'

const OUTCOMES = {
  remove: ' threw and was removed, and data passes without it',
  stop: ' threw and was removed, and no data passes its position until it is replaced',
  reset: ' threw and was removed, and its connection is reset',
}

/**
 * Handles an exception from a procedure. A module is removed, and a driver stays. A fault in a head or in a
 * multiplexor's lower side goes only to the runtime's listener.
 */
export function moduleFault(q: AnyQueue, error: unknown): void {
  const { stream } = q
  const read = q.isRead ? q : q.other
  if (q.keeper?.onFault) return q.keeper.onFault(q, error)
  // Calls that were in progress when the module failed may fail too.
  if (q.removed && q.keeper?.hasFailed) return
  const isModule = read !== stream.top && read !== stream.bottom
  const isRunning = !q.removed && !stream.isClosed && read !== stream.top
  const isUsers = read.keeper !== null
  // An instance that was removed before may have lost data all the same.
  const isListed = isModule
    ? q.removed && isUsers && !isOutdated(stream.runtime, read.info)
    : isRunning && (isUsers || isByteStream(stream))
  const outcome = isModule ? OUTCOMES[isByteStream(stream) ? 'reset' : policyOf(read)] : ''
  const { reason, place } = recordInstanceFault(q, error, isListed, outcome)
  // Do not notify the queue that just failed: it would fail again.
  if (!isRunning) return
  const above = read.next!
  if (isModule) {
    stream.runtime.siblings?.onFault(read, reason, place)
    removeFailedInstance(read, reason, place)
  }
  announceFault(above, `module ${q.info.name} failed: ${reason}`, isModule)
}

export function closeFault(read: AnyQueue, error: unknown): void {
  // The message that a module failed on is already free, which its `close` cannot know.
  if (read.keeper?.hasFailed && (error as StackError | null)?.code === 'ERR_MODULE_FAULT') return
  reportCloseFault(read, error)
}

/**
 * An M_ERROR ends a stream for its program, and no reload could undo that. So listeners and datagram sockets get
 * none for a module's fault. Lost messages leave a hole in a byte stream, so a connection is reset.
 * @param above - the read queue above the place of the fault
 * @param isModule - false for a driver
 */
function announceFault(above: AnyQueue, text: string, isModule: boolean): void {
  const { stream } = above
  const head: unknown = stream.top.state
  const kind = kindOfStream(stream)
  if (isModule && head instanceof Head && kind !== 'connection' && kind !== 'link') {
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
