/** The probe of RFC 9289 §4.1: a NULL call with which a client asks the server to begin TLS on the connection. */
import type { StackError } from '../../../stack/base/errors.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { Arena } from '../../../stack/streams/mblk/arena.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import type { PeerIdentity, SealOptions, Trust } from '../../../stack/transport/trust.ts'
import { AUTH_NONE, NO_AUTH, type OpaqueAuth } from '../auth.ts'
import { optionalText, RUN_BYTES_MAX } from '../call-audit.ts'
import { ReplyHeader, readReply, writeCall } from '../message.ts'
import { XdrDecoder, XdrEncoder } from '../xdr/index.ts'
import type { RelayConnect } from './relay-call.ts'
import { ServerNotNode, ServerWithoutTls } from './tls-refusals.ts'

export const AUTH_TLS = 7
/** The verifier with which a server agrees. */
export const STARTTLS: OpaqueAuth = {
  flavor: AUTH_NONE,
  body: Uint8Array.from('STARTTLS', one => one.charCodeAt(0)),
}
/** RFC 9289 §5, §7.2. */
export const RPC_TLS = { protocols: ['sunrpc'], needsTls13: true } as const satisfies Partial<SealOptions>

/** The server that a client means to reach with TLS. */
export interface ProbeTarget {
  /** Program and version of the probe. Putnext's servers accept any; others may need one that they serve. */
  readonly program?: number | undefined
  readonly version?: number | undefined
  /** The name that the server's certificate must contain. Default: its address. */
  readonly serverName?: string | undefined
  /** See `RpcConnectOptions.serverRule`. */
  readonly serverRule?: string | undefined
  /** True for the calls of a balancer's client, which must not get the rights of this node. */
  readonly isForwarded?: boolean
  /** Set if the connection goes to a relay. `address` is the server's. */
  readonly relayedTo?: (RelayConnect & { readonly address: string }) | undefined
}

/** @returns null if the client may talk to this verified server */
export function serverRefusal(
  trust: Trust,
  { serverRule }: ProbeTarget,
  peer: PeerIdentity | null,
  server: string,
): StackError | null {
  if (serverRule === undefined || peer?.kind === 'node' || trust.refusalOf(serverRule, peer, true) === null)
    return null
  return new ServerNotNode(
    'ERR_ACCESS',
    `the server at ${server} is not a node: it has the certificate of the ${peer?.kind} ${peer?.name}`,
    {
      hint: `give it a node's certificate, or name it in trust.allow.${serverRule} here`,
    },
  )
}

/**
 * @param flavor - with `AUTH_NONE`, it is a plain NULL call
 * @returns an owned message
 * @throws XdrError `xdr-no-buffers`
 */
export function makeProbe(arena: Arena, xid: number, target: ProbeTarget, flavor = AUTH_TLS): Mblk {
  const { program = 0, version = 0 } = target
  const xdr = new XdrEncoder(arena)
  xdr.start()
  writeCall(xdr, xid, program, version, 0, { flavor, body: NO_AUTH.body })
  return xdr.finish()
}

/**
 * @param mp - consumed
 * @returns the error, unless the server agreed; `auditRun` is null if it keeps no audit log
 */
export function readProbeReply(
  mp: Mblk,
  xid: number,
  server: string,
): StackError | { readonly auditRun: string | null } {
  const xdr = new XdrDecoder()
  const reply = new ReplyHeader()
  xdr.start(mp, 'reply')
  const fault = readReply(xdr, reply)
  const auditRun = fault === null ? optionalText(xdr, RUN_BYTES_MAX) : null
  xdr.abort()
  freemsg(mp)
  const { flavor, body } = reply.verifier
  const agrees = flavor === AUTH_NONE && String(body) === String(STARTTLS.body)
  if (fault === null && reply.xid === xid && agrees) return { auditRun }
  return new ServerWithoutTls('ERR_ACCESS', `the server at ${server} does not offer RPC with TLS`, {
    hint: 'give the server "trust" too; to call it in plain text, list its address under trust.plain',
  })
}
