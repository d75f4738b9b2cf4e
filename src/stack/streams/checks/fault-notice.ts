/** Reports the fault of a module or driver to the rest of its stream. */
import { StackError } from '../../base/errors.ts'
import { makeError } from '../condition.ts'
import { chosenPolicy } from '../instance.ts'
import type { AnyQueue } from '../module.ts'
import { put } from '../putnext.ts'
import { failIoctls, Head } from '../stream-head.ts'
import { announceAgain, isDatagramSocket, outlivesModules } from '../stream-kinds.ts'
import { resetConnection } from './drain.ts'

/**
 * An M_ERROR ends a stream for its program, and no reload could undo that. So listeners and the sockets of services get
 * none for a module's fault. A program's datagram socket gets one, unless `onFault` says how it goes on. Lost messages
 * leave a hole in a byte stream, so a connection is reset.
 * @param above - the read queue above the place of the fault
 * @param module - the read queue of the module that has failed; null for a driver
 */
export function announceFault(above: AnyQueue, text: string, module: AnyQueue | null): void {
  const { stream } = above
  const head: unknown = stream.top.state
  const endsSocket = module === null || (isDatagramSocket(stream) && !stream.isNamed && !chosenPolicy(module))
  if (!endsSocket && head instanceof Head && outlivesModules(stream)) {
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
