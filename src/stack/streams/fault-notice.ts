/** Reports the fault of a module or driver to the rest of its stream. */
import { StackError } from '../base/errors.ts'
import { makeError } from './condition.ts'
import { resetConnection } from './drain.ts'
import type { AnyQueue } from './module.ts'
import { put } from './putnext.ts'
import { failIoctls, Head } from './stream-head.ts'
import { announceAgain, outlivesModules } from './stream-kinds.ts'

/**
 * An M_ERROR ends a stream for its program, and no reload could undo that. So sockets and listeners get none for a
 * module's fault. Lost messages leave a hole in a byte stream, so a connection is reset.
 * @param above - the read queue above the place of the fault
 */
export function announceFault(above: AnyQueue, text: string, isModule: boolean): void {
  const { stream } = above
  const head: unknown = stream.top.state
  if (isModule && head instanceof Head && outlivesModules(stream)) {
    // The module may have lost a request.
    failIoctls(head, new StackError('ERR_MODULE_FAULT', text))
    if (!stream.isClosed) announceAgain(stream)
    return
  }
  const mp = makeError(stream.runtime.arena, 'ERR_MODULE_FAULT', text)
  if (mp !== null) put(above, mp)
  // A module above may have swallowed the error, and a connection that is not accepted yet has no program.
  resetConnection(stream, null)
}
