/** Connects `ControlClient` to the user's ticket. Every command loads this file, so it imports the signing on demand. */
import { setChangeSigner } from '../../node/control/change-signer.ts'
import { existingTicketPaths } from '../trust/ticket/ticket-paths.ts'

/** Makes this thread's clients sign their changes, if the user is logged in and the node keeps an audit log. */
export function signChangesWithTicket(): void {
  setChangeSigner(async (client, env, call) => {
    // Looked up for each request, since the ticket may change during a long command.
    const place = existingTicketPaths(env)
    if (place === null) return {}
    return (await import('./control-signing.ts')).signedHeaders(client, place.ticket, call)
  })
}
