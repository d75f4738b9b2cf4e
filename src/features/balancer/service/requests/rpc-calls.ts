/** Reads what a balancer needs from RPC calls and replies: which call a record is about, and which session. */

import { AUTH_SHORT, type OpaqueAuth } from '../../../../distributed/rpc/auth.ts'
import { optionalText } from '../../../../distributed/rpc/call-audit.ts'
import { STARTTLS } from '../../../../distributed/rpc/channel/tls-probe.ts'
import {
  CallHeader,
  ReplyHeader,
  readCall,
  readReply,
  writeAccepted,
  writeAuthError,
  writeCall,
  writeRefusal,
} from '../../../../distributed/rpc/message.ts'
import { readSessionHandle } from '../../../../distributed/rpc/session-wire.ts'
import {
  AUTH_BADCRED,
  AUTH_ERROR,
  AUTH_REJECTEDCRED,
  AUTH_TOOWEAK,
  MSG_ACCEPTED,
  MSG_DENIED,
  SUCCESS,
  SYSTEM_ERR,
} from '../../../../distributed/rpc/status.ts'
import { XdrDecoder, XdrEncoder } from '../../../../distributed/rpc/xdr/index.ts'
import type { StackError } from '../../../../stack/base/errors.ts'
import { CLIENTS_PROGRAM, CLIENTS_TEXT_MAX } from '../../../../stack/socket/forwarded.ts'
import { freemsg } from '../../../../stack/streams/mblk/alloc.ts'
import type { Arena } from '../../../../stack/streams/mblk/arena.ts'
import type { BorrowedMblk, Mblk } from '../../../../stack/streams/mblk/mblk.ts'
import type { BackendTarget } from './backend-targets.ts'

/** A call that was sent to a backend, or is about to be. */
export interface ForwardedCall {
  readonly xid: number
  /** The server incarnation that holds the call's session; null without a session. */
  readonly incarnation: string | null
  /** Whether it may go to another backend even though one may have run it. */
  readonly isIdempotent: boolean
  /** The record kept for retries; null if the call must not be retried, or is too large to keep. */
  record: Mblk | null
  /** Number of times the call was resent to its session's server. */
  resends: number
  /** Backends that did not answer the call, or do not know its session. */
  readonly tried: BackendTarget[]
}

export function freeRecord(call: ForwardedCall): void {
  if (call.record !== null) freemsg(call.record)
  call.record = null
}

export class RpcReader {
  readonly call = new CallHeader()
  readonly reply = new ReplyHeader()
  private readonly decoder = new XdrDecoder()
  private readonly encoder: XdrEncoder

  constructor(arena: Arena) {
    this.encoder = new XdrEncoder(arena)
  }

  /** Fills {@link call}. @returns false if the message cannot be answered at all */
  readCall(mp: BorrowedMblk): boolean {
    this.decoder.start(mp)
    const fault = readCall(this.decoder, this.call)
    this.decoder.abort()
    return this.call.hasXid && fault !== 'call-not-a-call' && fault !== 'call-truncated'
  }

  /** The text of a call that names clients. */
  readClients(mp: BorrowedMblk): string {
    this.decoder.start(mp)
    readCall(this.decoder, this.call)
    const text = optionalText(this.decoder, CLIENTS_TEXT_MAX) ?? ''
    this.decoder.abort()
    return text
  }

  /** Builds the call that names clients. @throws XdrError `xdr-no-buffers` */
  clientsCall(xid: number, text: string): Mblk {
    this.encoder.start()
    writeCall(this.encoder, xid, CLIENTS_PROGRAM, 1, 1)
    this.encoder.putLatin1('clients', text)
    return this.encoder.finish()
  }

  /** Parses a record into {@link reply}. @returns false if it is not a reply to a call */
  readReply(mp: BorrowedMblk): boolean {
    this.decoder.start(mp)
    readReply(this.decoder, this.reply)
    this.decoder.abort()
    return this.reply.hasXid
  }

  /** The server incarnation that holds the session of {@link call}; null without a session. */
  get incarnation(): string | null {
    return incarnationOf(this.call.credentials)
  }

  /** The server incarnation that granted a session in {@link reply}; null if none was granted. */
  get newIncarnation(): string | null {
    return this.reply.reply === MSG_ACCEPTED ? incarnationOf(this.reply.verifier) : null
  }

  /** Whether the backend of {@link reply} does not know the session, and has not run the call. */
  get isSessionUnknown(): boolean {
    const { authStatus, reply, status } = this.reply
    const isSessionError = authStatus === AUTH_REJECTEDCRED || authStatus === AUTH_BADCRED
    return reply === MSG_DENIED && status === AUTH_ERROR && isSessionError
  }

  /** Builds the "session unknown" reply that a restarted server would send. @throws XdrError `xdr-no-buffers` */
  sessionUnknownReply(xid: number): Mblk {
    this.encoder.start()
    writeAuthError(this.encoder, xid, AUTH_REJECTEDCRED)
    return this.encoder.finish()
  }

  /** Builds the reply that agrees to TLS (RFC 9289 §4.1). @throws XdrError `xdr-no-buffers` */
  startTlsReply(xid: number): Mblk {
    this.encoder.start()
    writeAccepted(this.encoder, xid, SUCCESS, STARTTLS)
    return this.encoder.finish()
  }

  /** Builds the reply for a caller that the rule does not admit. @throws XdrError `xdr-no-buffers` */
  refusalReply(xid: number, refusal: StackError): Mblk {
    this.encoder.start()
    writeAuthError(this.encoder, xid, AUTH_TOOWEAK)
    writeRefusal(this.encoder, refusal)
    return this.encoder.finish()
  }

  /** Builds the SYSTEM_ERR reply for a call that no backend can run. @throws XdrError `xdr-no-buffers` */
  noBackendReply(xid: number): Mblk {
    this.encoder.start()
    writeAccepted(this.encoder, xid, SYSTEM_ERR)
    return this.encoder.finish()
  }
}

function incarnationOf({ body, flavor }: OpaqueAuth): string | null {
  const handle = flavor === AUTH_SHORT ? readSessionHandle(body) : null
  return handle === null ? null : `${handle.serverBootHigh}.${handle.serverBootLow}`
}
