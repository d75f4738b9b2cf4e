/** For built-in services that answer datagrams. */
import { StackError } from '../base/errors.ts'
import { rethrow } from '../base/rethrow.ts'
import type { UdpEndpoint } from './endpoint.ts'

/**
 * An endpoint still delivers its queued datagrams after the stack has ended, and an answer to them throws. This keeps
 * that error from ending the process. Any other exception is an uncaught one, as usual.
 */
export function dropAnswersAfterHangup({ stream }: UdpEndpoint): void {
  stream.onUncaught = error => {
    if (!(error instanceof StackError && error.code === 'ERR_HANGUP')) rethrow(error)
  }
}
