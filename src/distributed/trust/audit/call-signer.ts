/** Signs a stack's audited calls to nodes that keep an audit log. */

import { AuditSigner, signRequest } from '../../../node/control/signing/signed-request.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import type { AuditAction } from '../../../stack/transport/audit.ts'
import { callSigners } from '../../rpc/call-audit.ts'
import { identityOf, parseCertificates } from '../certificates/certificate.ts'
import type { CertifiedKey, Credentials } from '../credentials.ts'
import { type AuditedCall, actionOfBytes, type CallFinder, callFinder } from './audited-calls.ts'
import { STORE_CALLS } from './store-calls.ts'

function tryAction(call: AuditedCall, args: Uint8Array): AuditAction | null {
  try {
    return actionOfBytes(call, args)
  } catch {
    // The server will refuse these arguments too.
    return null
  }
}

function loadSigner(own: CertifiedKey): { readonly name: string; readonly signer: AuditSigner } {
  const { kind, name } = identityOf(parseCertificates(own.chain)[0]!)
  return { name: `${kind}:${name}`, signer: new AuditSigner(own) }
}

/** @param find - the declared calls; those of the store by default */
export function signCalls(
  runtime: Runtime,
  credentials: Pick<Credentials, 'own'>,
  find: CallFinder = callFinder(STORE_CALLS),
): void {
  let holder: ReturnType<typeof loadSigner> | null = null
  callSigners.set(runtime, {
    isAudited: procedure => find(procedure)?.rule !== undefined,
    sign(procedure, args, server, run) {
      const { own } = credentials
      if (own === null) return null
      if (holder?.signer.own !== own) holder = loadSigner(own)
      const node = `${server.kind}:${server.name}`
      // A node signs each entry of its own log anyway.
      const action = node === holder.name ? null : tryAction(find(procedure)!, args)
      if (action === null) return null
      return signRequest(holder.signer, { node, run }, action, args, Math.floor(runtime.wallMs()))
    },
  })
}
