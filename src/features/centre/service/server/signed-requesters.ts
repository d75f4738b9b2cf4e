/** Checks the signatures on commands to a centre that has `trust`. */

import { RequestCheck } from '../../../../distributed/trust/audit/request-check.ts'
import type { TlsTrust } from '../../../../distributed/trust/tls/enable.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import type { Runtime } from '../../../../stack/streams/runtime.ts'
import type { AuditAsker } from '../../../../stack/transport/audit.ts'
import { trustOf } from '../../../../stack/transport/trust.ts'
import type { CommandCall } from '../protocol/centre-types.ts'
import { ANY_CENTRE, commandAction } from '../protocol/signed-command.ts'

/** Returns a centre's check. It gives null for a command that no user has signed, and throws for a bad signature. */
export function signedRequesters(
  runtime: Runtime,
): (call: CommandCall, caller: AuditAsker) => AuditAsker | null {
  const check = new RequestCheck(ANY_CENTRE, (trustOf(runtime) as TlsTrust).credentials, runtime.wallMs)
  return ({ name, request, signature }, caller) => {
    if (signature === '' || !caller.by.startsWith('person:')) return null
    const signer = check.verifyRequester(signature, commandAction(name, request), request)
    if (signer.by === caller.by) return signer
    throw new StackError('ERR_ACCESS', `${caller.by} sent a command that ${signer.by} has signed`)
  }
}
