/** A server's gate, as the users of RPC see it. */
import { hasCause } from '../../../stack/base/errors.ts'
import { RpcError } from '../outcome.ts'

export { CallerGate, type Callers, relayedCallers } from '../../../stack/socket/caller-gate.ts'
export { forwardedClients, NO_CLIENTS } from '../../../stack/socket/forwarded.ts'

/** Whether a call has failed at the other side's gate. */
export const isRefusedByGate = (error: unknown): boolean =>
  hasCause(error, one => one instanceof RpcError && one.rejected === 'host')
