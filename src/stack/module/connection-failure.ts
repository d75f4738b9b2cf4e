/** Ends a connection whose connection module has refused the data, or has a bug. Both ends get an error. */

import type { ErrorCode } from '../base/errors.ts'
import { recordInstanceFault } from '../checks/code-failure.ts'
import { resetConnection } from '../checks/drain.ts'
import { queueAbove } from '../checks/failed-instances.ts'
import { makeError } from '../streams/condition.ts'
import type { AnyQueue } from '../streams/module.ts'
import { put } from '../streams/putnext.ts'
import { kindOfStream } from '../streams/stream-kinds.ts'

/** @param read - the module's read queue, which may have been removed */
export function resetWith(read: AnyQueue, code: ErrorCode, text: string): void {
  const { stream } = read
  if (stream.isClosed || kindOfStream(stream) === 'listener') return
  const mp = makeError(stream.runtime.arena, code, text)
  if (mp !== null) put(queueAbove(read), mp)
  // A module above may have swallowed the error.
  resetConnection(stream, null)
}

/**
 * Records the bug before the program gets its error, since the program may close the stream at once.
 * @param q - the module's queue of the direction that failed
 */
export function reportBug(q: AnyQueue, error: unknown): void {
  const { info } = q
  if (!q.removed) return q.stream.moduleFault(q, error)
  // The module failed while it was closed, or afterwards.
  const cause = recordInstanceFault(q, error, true)
  resetWith(q.isRead ? q : q.other, 'ERR_MODULE_FAULT', `module ${info.name} failed: ${cause.reason}`)
}
