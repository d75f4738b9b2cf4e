/** Lets commands call with the user's ticket. The code for TLS is loaded only if there is one. */
import type { UserEnvironment } from '../../../node/control/client.ts'
import { existingTicketPaths } from '../../../node/control/signing/ticket-paths.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'

/**
 * Makes a command's own stack call with the user's ticket, if there is one. It then never falls back to plain text,
 * since an attacker could force that.
 * @throws StackError `ERR_ACCESS` if the ticket cannot be used
 */
export async function useTicket(runtime: Runtime, env: UserEnvironment): Promise<void> {
  const paths = existingTicketPaths(env)
  if (paths !== null) await (await import('./ticket.ts')).applyTicket(runtime, paths)
}
