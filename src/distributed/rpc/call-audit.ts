/**
 * The places where an audit log joins RPC. A server whose node keeps a log appends the node's run to its reply to the
 * probe for TLS. Only on such a connection does a client sign: directly before an audited call it sends a NULL call
 * with the same xid, the flavor {@link AUTH_SIGNATURE} and the signature as its argument. That call gets no reply
 * (RFC 5531 §8.4.1), and the audited call itself is unchanged, so retransmissions are still recognized.
 */
import { sharedTable } from '../../stack/base/shared-table.ts'
import type { BorrowedMblk, Mblk } from '../../stack/streams/mblk/mblk.ts'
import { messageBytes } from '../../stack/streams/mblk/message.ts'
import { readMessage } from '../../stack/streams/mblk/pullup.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import type { PeerIdentity } from '../../stack/transport/trust.ts'
import { NO_AUTH } from './auth.ts'
import { writeCall } from './message.ts'
import type { RpcProcedure, RpcService } from './stub-types.ts'
import type { XdrDecoder, XdrEncoder } from './xdr/index.ts'

/** The number after `AUTH_SESSION`. */
export const AUTH_SIGNATURE = 0x7075_7479
/** Largest length of a run's name, and of a signature with its certificates, in bytes. */
export const [RUN_BYTES_MAX, SIGNATURE_BYTES_MAX] = [64, 32 * 1024]

export interface ServerAudit {
  /** Random name of the node's current run. */
  readonly run: string
  /** Applies to each service that is added to a server. */
  wrap(service: RpcService): RpcService
}

export interface CallSigner {
  isAudited(procedure: RpcProcedure<unknown, unknown>): boolean
  /** @param args - the call's arguments, as XDR @returns null if this call needs no signature */
  sign(
    procedure: RpcProcedure<unknown, unknown>,
    args: Uint8Array,
    server: PeerIdentity,
    run: string,
  ): string | null
}

/** The audit log of each stack's servers, and the signer of its clients. */
export const serverAudits = sharedTable<Runtime, ServerAudit>('serverAudits')
export const callSigners = sharedTable<Runtime, CallSigner>('callSigners')

/** A copy of the arguments at the end of a call. */
export function copyArguments(call: BorrowedMblk, headerBytes: number): Uint8Array {
  const args = new Uint8Array(messageBytes(call) - headerBytes)
  readMessage(call, headerBytes, args, 0, args.length, 'edge')
  return args
}

/** @returns an owned message @throws XdrError `xdr-no-buffers` */
export function makeSignatureCall(
  xdr: XdrEncoder,
  xid: number,
  { program, version }: RpcProcedure<unknown, unknown>,
  signature: string,
): Mblk {
  xdr.start()
  writeCall(xdr, xid, program, version, 0, { flavor: AUTH_SIGNATURE, body: NO_AUTH.body })
  xdr.putLatin1('signature', signature)
  return xdr.finish()
}

/** @returns null if no text of at most `bytesMax` follows */
export function optionalText(xdr: XdrDecoder, bytesMax: number): string | null {
  try {
    return xdr.left === 0 ? null : xdr.latin1('text', bytesMax)
  } catch {
    return null
  }
}
