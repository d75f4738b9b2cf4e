/**
 * The headers of calls and replies (RFC 5531 §9). Arguments or results follow in the same message, and use the same
 * decoder or encoder.
 * Bad input from a peer never throws here. It yields a named fault, which is counted and selects the error reply, if
 * the RFC defines one.
 *
 * RPC departs from its RFCs on purpose in these ways:
 *
 * - RFC 4506 §4.3, §4.4, §4.8: enumerations, booleans, `quadruple`. In Putnext, out-of-range values are rejected,
 *   although C accepts them. All quadruples are rejected. JavaScript cannot represent these values. A message with such
 *   a value cannot be decoded.
 * - RFC 4506 §4.11: strings are ASCII. In Putnext, strings must be valid UTF-8. The interface file can specify Latin-1
 *   or bytes instead. Replacement characters would destroy data. Declare a string as bytes if a peer sends other
 *   encodings.
 * - RFC 5531 §9: SYSTEM_ERR means errors such as lack of memory. In Putnext, SYSTEM_ERR also reports overload and
 *   expired deadlines. No other status means "try again later". Other clients cannot tell overload from a server's
 *   failure.
 * - RFC 5531 §8.2, appendix A: AUTH_SHORT abbreviates AUTH_SYS. In Putnext, between Putnext peers, AUTH_SHORT also
 *   identifies a session. A verifier with the unregistered flavor 0x70757478 lists the outstanding replies and the
 *   deadline. Clients do not use the shorthands of other servers. At-most-once calls need this information. With other
 *   peers, a repeated call may run twice.
 * - RFC 5531 §11: a record may have any number of fragments. In Putnext, by default, a record may have up to 4,096
 *   fragments and 4 MiB. An empty fragment is allowed only at the end of a non-empty record. Peers must not be able to
 *   waste memory or CPU time. A larger call needs a higher limit.
 * - RFC 5531 §9: the xid identifies duplicates. In Putnext, the checksum must also match. In a session, a call with a
 *   known xid and a different checksum is dropped. Restarted clients reuse xids. A client that changes a call when it
 *   repeats it may have it run twice.
 * - RFC 5531 §9: a denial has only an `auth_stat`. In Putnext, with `trust`, a denial over TCP is followed by two
 *   strings, the reason and the remedy, and a number that says whether `from` rejects the caller. AUTH_TOOWEAK does not
 *   say which rule denied the call. Other clients show only the status.
 * - RFC 9289 §5.1.2: DTLS protects UDP. In Putnext, clients with `trust` use TCP. Node has no DTLS. Servers that offer
 *   only UDP cannot be called with `trust`.
 */
import type { StackError } from '../../stack/base/errors.ts'
import type { GateRefusal } from '../../stack/socket/caller-gate.ts'
import { AUTH_MAX_BYTES, AUTH_NONE, NO_AUTH, type OpaqueAuth } from './auth.ts'
import {
  AUTH_ERROR,
  AUTH_OK,
  CALL,
  isAcceptStatus,
  isAuthStatus,
  MSG_ACCEPTED,
  MSG_DENIED,
  PROG_MISMATCH,
  REPLY,
  RPC_MISMATCH,
  RPC_VERSION,
  SUCCESS,
} from './status.ts'
import type { XdrDecoder } from './xdr/decoder.ts'
import type { XdrEncoder } from './xdr/encoder.ts'
import { XdrError } from './xdr/error.ts'

/** Faults of a call; also the names of counters. */
export const CALL_FAULTS = [
  /** The message ends within the header. No reply is sent. */
  'call-truncated',
  /** The message is a reply, or of an unknown type. No reply is sent. */
  'call-not-a-call',
  /** Unsupported RPC version. The reply is MSG_DENIED, RPC_MISMATCH. */
  'call-rpc-version',
  /** Credentials of more than 400 bytes, or cut off, or badly padded: MSG_DENIED, AUTH_BADCRED. */
  'call-credentials',
  /** A verifier that is too long, cut off or badly padded: MSG_DENIED, AUTH_BADVERF. */
  'call-verifier',
] as const

export type CallFault = (typeof CALL_FAULTS)[number]

/** Faults of a reply; also the names of counters. The call, if its xid is known, fails with the fault. */
export const REPLY_FAULTS = [
  'reply-truncated',
  /** The message is a call, or of an unknown type. */
  'reply-not-a-reply',
  /** A verifier of more than 400 bytes, or cut off, or badly padded. */
  'reply-verifier',
  /** A status that RFC 5531 does not define. */
  'reply-status',
] as const

export type ReplyFault = (typeof REPLY_FAULTS)[number]

/** Longest message or hint in a denial, in bytes. */
const REFUSAL_BYTES_MAX = 512

/** The callers that a server's gate rejects, by their number in a denial. With 0, another rule has denied the call. */
const REJECTED = [undefined, 'host', 'user'] as const

/** The reason for a denial, and its remedy. */
export interface RefusalText {
  readonly message: string
  readonly hint: string
  readonly rejected?: GateRefusal['rejected'] | undefined
}

/** The header of a call. One object is reused for all calls. */
export class CallHeader {
  /**
   * Transaction ID, chosen by the caller. Stored as an int32, since larger numbers are heap-allocated. Display it as
   * `xid >>> 0`.
   */
  xid = 0
  /** Whether the message has an xid. */
  hasXid = false
  program = 0
  version = 0
  procedure = 0
  credentials: OpaqueAuth = NO_AUTH
  verifier: OpaqueAuth = NO_AUTH
}

/** The header of a reply. One object is reused for all replies. */
export class ReplyHeader {
  /** The xid of the call that it answers, an int32. */
  xid = 0
  /** Whether the message has an xid. */
  hasXid = false
  /** `MSG_ACCEPTED` or `MSG_DENIED`. */
  reply = MSG_ACCEPTED
  /** The verifier of an accepted reply. */
  verifier: OpaqueAuth = NO_AUTH
  /** The `accept_stat` if {@link reply} is `MSG_ACCEPTED`, otherwise the `reject_stat`. */
  status = SUCCESS
  /** The reason for an AUTH_ERROR. */
  authStatus = AUTH_OK
  /** The explanation that a Putnext server with `trust` appends to an AUTH_ERROR; null if there is none. */
  refusal: RefusalText | null = null
  /** The supported version range, with PROG_MISMATCH and RPC_MISMATCH. */
  low = 0
  high = 0

  /** Whether results follow. */
  get isSuccess(): boolean {
    return this.reply === MSG_ACCEPTED && this.status === SUCCESS
  }
}

/**
 * Reads the header of a call; arguments come next.
 * @param xdr - started with the message
 * @param call - filled as far as the message goes
 * @returns null, or what is wrong
 */
export function readCall(xdr: XdrDecoder, call: CallHeader): CallFault | null {
  call.hasXid = xdr.left >= 4
  call.xid = call.hasXid ? xdr.int('xid') : 0
  if (xdr.left < 4) return 'call-truncated'
  if (xdr.int('mtype') !== CALL) return 'call-not-a-call'
  if (xdr.left < 4) return 'call-truncated'
  // In another RPC version, the rest of the header may have any layout.
  if (xdr.int('rpcvers') !== RPC_VERSION) return 'call-rpc-version'
  if (xdr.left < 12) return 'call-truncated'
  call.program = xdr.uint('prog')
  call.version = xdr.uint('vers')
  call.procedure = xdr.uint('proc')
  const credentials = readAuth(xdr)
  if (credentials === null) return 'call-credentials'
  call.credentials = credentials
  const verifier = readAuth(xdr)
  if (verifier === null) return 'call-verifier'
  call.verifier = verifier
  return null
}

/**
 * Reads the header of a reply. Results follow if {@link ReplyHeader.isSuccess} is true.
 * @param xdr - started with the message
 * @param reply - filled as far as the message goes
 * @returns null, or the fault
 */
export function readReply(xdr: XdrDecoder, reply: ReplyHeader): ReplyFault | null {
  reply.hasXid = xdr.left >= 4
  reply.xid = reply.hasXid ? xdr.int('xid') : 0
  if (xdr.left < 4) return 'reply-truncated'
  if (xdr.int('mtype') !== REPLY) return 'reply-not-a-reply'
  if (xdr.left < 4) return 'reply-truncated'
  reply.reply = xdr.int('stat')
  reply.verifier = NO_AUTH
  reply.refusal = null
  if (reply.reply === MSG_ACCEPTED) {
    const verifier = readAuth(xdr)
    if (verifier === null) return 'reply-verifier'
    reply.verifier = verifier
  } else if (reply.reply !== MSG_DENIED) {
    return 'reply-status'
  }
  if (xdr.left < 4) return 'reply-truncated'
  reply.status = xdr.int('stat')
  return reply.reply === MSG_ACCEPTED ? readAccepted(xdr, reply) : readDenied(xdr, reply)
}

function readAccepted(xdr: XdrDecoder, reply: ReplyHeader): ReplyFault | null {
  if (!isAcceptStatus(reply.status)) return 'reply-status'
  return reply.status === PROG_MISMATCH ? readVersions(xdr, reply) : null
}

function readDenied(xdr: XdrDecoder, reply: ReplyHeader): ReplyFault | null {
  if (reply.status === RPC_MISMATCH) return readVersions(xdr, reply)
  if (reply.status !== AUTH_ERROR) return 'reply-status'
  if (xdr.left < 4) return 'reply-truncated'
  reply.authStatus = xdr.int('auth_stat')
  if (xdr.left > 0) reply.refusal = readRefusal(xdr)
  return isAuthStatus(reply.authStatus) ? null : 'reply-status'
}

/** The text of a peer is shown to users, so it is limited to printable ASCII. */
const printable = (text: string): string => text.replace(/[^\x20-\x7e]/g, '?').slice(0, REFUSAL_BYTES_MAX)

/** A server of 0.7.0 sends only the two texts. Remove this once `OLDEST_PEER` is above 0.7.0. */
function rejectedByWords(message: string, hint: string): RefusalText['rejected'] {
  if (message.includes('does not admit the host')) return 'host'
  return hint.includes('"from') ? 'user' : undefined
}

function readRefusal(xdr: XdrDecoder): RefusalText | null {
  try {
    const message = printable(xdr.latin1('message', REFUSAL_BYTES_MAX))
    if (message === '') return null
    const hint = printable(xdr.latin1('hint', REFUSAL_BYTES_MAX))
    const rejected = xdr.left < 4 ? rejectedByWords(message, hint) : REJECTED[xdr.uint('rejected')]
    return { message, hint, rejected }
  } catch (error) {
    if (error instanceof XdrError) return null
    throw error
  }
}

function readVersions(xdr: XdrDecoder, reply: ReplyHeader): ReplyFault | null {
  if (xdr.left < 8) return 'reply-truncated'
  reply.low = xdr.uint('low')
  reply.high = xdr.uint('high')
  return null
}

/** @returns null if the credentials or verifier are too long, cut off or badly padded */
function readAuth(xdr: XdrDecoder): OpaqueAuth | null {
  if (xdr.left < 8) return null
  const flavor = xdr.uint('flavor')
  const length = xdr.uint('length')
  if (length === 0) return flavor === AUTH_NONE ? NO_AUTH : { flavor, body: NO_AUTH.body }
  if (length > AUTH_MAX_BYTES) return null
  try {
    return { flavor, body: xdr.opaqueFixed('body', length) }
  } catch (error) {
    if (error instanceof XdrError) return null
    throw error
  }
}

// ---- writing: each begins the message, arguments or results come next

/** @param xid - an int32; @throws XdrError `xdr-no-buffers`, or `xdr-length` for credentials of more than 400 bytes */
export function writeCall(
  xdr: XdrEncoder,
  xid: number,
  program: number,
  version: number,
  procedure: number,
  credentials: OpaqueAuth = NO_AUTH,
  verifier: OpaqueAuth = NO_AUTH,
): void {
  const at = xdr.claim(24)
  const { view } = xdr
  view.setInt32(at, xid)
  view.setUint32(at + 4, CALL)
  view.setUint32(at + 8, RPC_VERSION)
  view.setUint32(at + 12, program)
  view.setUint32(at + 16, version)
  view.setUint32(at + 20, procedure)
  writeAuth(xdr, credentials)
  writeAuth(xdr, verifier)
}

/**
 * Writes the header of an accepted reply. With SUCCESS, the results follow.
 * @param status - any `accept_stat` except PROG_MISMATCH
 */
export function writeAccepted(
  xdr: XdrEncoder,
  xid: number,
  status: number,
  verifier: OpaqueAuth = NO_AUTH,
): void {
  startReply(xdr, xid, MSG_ACCEPTED)
  writeAuth(xdr, verifier)
  word(xdr, status)
}

/** Writes a PROG_MISMATCH reply: the program exists, but only in versions `low` to `high`. */
export function writeProgramMismatch(
  xdr: XdrEncoder,
  xid: number,
  low: number,
  high: number,
  verifier: OpaqueAuth = NO_AUTH,
): void {
  writeAccepted(xdr, xid, PROG_MISMATCH, verifier)
  word(xdr, low)
  word(xdr, high)
}

/** Writes an RPC_MISMATCH reply, for a caller whose RPC version is not 2. */
export function writeRpcMismatch(xdr: XdrEncoder, xid: number): void {
  startReply(xdr, xid, MSG_DENIED)
  word(xdr, RPC_MISMATCH)
  word(xdr, RPC_VERSION)
  word(xdr, RPC_VERSION)
}

/** @param status - any `auth_stat` but AUTH_OK */
export function writeAuthError(xdr: XdrEncoder, xid: number, status: number): void {
  startReply(xdr, xid, MSG_DENIED)
  word(xdr, AUTH_ERROR)
  word(xdr, status)
}

/** Appends the reason to an AUTH_ERROR. Other implementations ignore the rest of a record. */
export function writeRefusal(xdr: XdrEncoder, refusal: StackError & Pick<RefusalText, 'rejected'>): void {
  const { message, hint = '', rejected } = refusal
  xdr.putLatin1('message', printable(message))
  xdr.putLatin1('hint', printable(hint))
  word(xdr, REJECTED.indexOf(rejected))
}

function startReply(xdr: XdrEncoder, xid: number, reply: number): void {
  const at = xdr.claim(12)
  const { view } = xdr
  view.setInt32(at, xid)
  view.setUint32(at + 4, REPLY)
  view.setUint32(at + 8, reply)
}

function writeAuth(xdr: XdrEncoder, auth: OpaqueAuth): void {
  if (auth.body.length === 0) {
    const at = xdr.claim(8)
    xdr.view.setUint32(at, auth.flavor)
    xdr.view.setUint32(at + 4, 0)
    return
  }
  word(xdr, auth.flavor)
  xdr.putOpaque('auth', auth.body, AUTH_MAX_BYTES)
}

function word(xdr: XdrEncoder, value: number): void {
  xdr.view.setUint32(xdr.claim(4), value)
}
