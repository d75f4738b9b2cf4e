/** Signs a change for a centre with the key of the user's ticket. */

import { signerIn, signRequest } from '../../../node/control/signing/signed-request.ts'
import { ANY_CENTRE, commandAction } from '../service/protocol/signed-command.ts'

/** @throws StackError `ERR_ACCESS` if the ticket has no usable key */
export const signCommand = (ticket: string, name: string, request: string): string =>
  signRequest(signerIn(ticket), ANY_CENTRE, commandAction(name, request), request, Date.now())
