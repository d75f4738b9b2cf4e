/** A user's signature over a command to a centre. An approval needs it, even if the centre keeps no audit log. */
import { createHash } from 'node:crypto'
import type { RequestTarget } from '../../../../node/control/signing/signed-request.ts'
import type { AuditAction } from '../../../../stack/transport/audit.ts'

/** Any centre may be the active one. No node has this name, so the signature is valid for no other request. */
export const ANY_CENTRE: RequestTarget = { node: 'centre', run: 'commands' }

/** The signed action. Its hash lets a third party check later which proposal an approval names. */
export const commandAction = (name: string, request: string): AuditAction => ({
  action: name,
  detail: { sha256: createHash('sha256').update(request).digest('hex') },
})
