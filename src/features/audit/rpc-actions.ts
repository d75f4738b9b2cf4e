/** Describes a call that a node makes for a client of its control port. The client that signs it and the node do this alike. */

import { actionOfBytes } from '../../distributed/trust/audit/audited-calls.ts'
import type { RpcOptions } from '../../node/control/rpc-messages.ts'
import type { AuditAction } from '../../stack/transport/audit.ts'
import { findAuditedCall } from './calls.ts'

/** Commands reach the store and jobs through the node, so their signature can cover the very change. */
export function describeRpc(
  { address, program, version, procedure = 0, args = '' }: RpcOptions,
  otherwise: AuditAction,
): AuditAction | null {
  if (procedure === 0) return null
  const call = findAuditedCall({ program, version, procedure })
  if (call === undefined) return otherwise
  try {
    const found = actionOfBytes(call, Buffer.from(args, 'base64'))
    return found === null ? null : { action: found.action, detail: { ...found.detail, via: address } }
  } catch {
    // The server will refuse these arguments too.
    return otherwise
  }
}
