/** A server's gate, as the users of RPC see it. */
import { StackError } from '../../../stack/base/errors.ts'
import { NOT_ADMITTED } from '../../../stack/socket/caller-gate.ts'

export { CallerGate, type Callers, relayedCallers } from '../../../stack/socket/caller-gate.ts'
export { forwardedClients, NO_CLIENTS } from '../../../stack/socket/forwarded.ts'

/** Whether a call has failed at the other side's gate. */
export const isRefusedByGate = (error: unknown): boolean =>
  error instanceof StackError && error.code === 'ERR_ACCESS' && error.message.includes(NOT_ADMITTED)
