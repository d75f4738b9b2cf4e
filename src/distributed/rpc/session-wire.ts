/**
 * The messages between the two ends of a session, carried in the flavor-specific credentials and verifiers of RFC 5531:
 *
 * - The client requests a session by calling the NULL procedure with AUTH_SYS credentials whose machine name comes from
 * {@link sessionRequest}. To any other server that is an ordinary call.
 * - Our server answers with an AUTH_SHORT verifier whose body is a {@link SessionHandle}. From then on the client sends
 * that as AUTH_SHORT credentials.
 * - A call in a session has a verifier of the flavor {@link AUTH_SESSION}: a {@link SessionCall}.
 * - A server that does not know the handle (any more) answers MSG_DENIED, AUTH_REJECTEDCRED.
 */

import { i32, putI32 } from '../../stack/base/bytes.ts'
import { type OpaqueAuth, type SysCredentials, sysAuth } from './auth.ts'
import { utf8Bytes } from './xdr/text.ts'

/**
 * Auth flavor of a session's call verifiers. The flavor registry has no private range and assigns numbers upward from
 * 400000, so this value is far from those.
 */
export const AUTH_SESSION = 0x7075_7478

// ---- asking for one

/**
 * Prefix of the machine name in a session request. It is followed by 32 hexadecimal digits, a colon, and the client's
 * real machine name.
 */
const REQUEST_PREFIX = 'putnext-session:'
const CLIENT_ID_DIGITS = 32
const NAME_OFFSET = REQUEST_PREFIX.length + CLIENT_ID_DIGITS + 1
const MACHINE_NAME_MAX = 255
/** The uid of a client that would have sent AUTH_NONE: no system has such a user. */
const ANONYMOUS_ID = 0xffff_ffff

export interface SessionRequest {
  /** Identifies the client for its lifetime; 32 hexadecimal digits. */
  readonly clientId: string
  /** Differs for each session that a client requests. An equal value marks a duplicate request. */
  readonly boot: number
  /** The identity that the session acts for; null if anonymous (AUTH_NONE). */
  readonly credentials: SysCredentials | null
}

/** Returns the credentials for a session request. A machine name that does not fit after the prefix is truncated. */
export function sessionRequest(request: SessionRequest): OpaqueAuth {
  const { clientId, boot, credentials } = request
  const { machineName, uid, gid, gids } = credentials ?? {
    machineName: '',
    uid: ANONYMOUS_ID,
    gid: ANONYMOUS_ID,
    gids: [],
  }
  const name = truncateUtf8(machineName, MACHINE_NAME_MAX - NAME_OFFSET)
  return sysAuth({ stamp: boot >>> 0, machineName: `${REQUEST_PREFIX}${clientId}:${name}`, uid, gid, gids })
}

/** @returns null if the AUTH_SYS credentials are not a session request */
export function readSessionRequest(sys: SysCredentials): SessionRequest | null {
  const { machineName, stamp, uid, gid, gids } = sys
  if (!machineName.startsWith(REQUEST_PREFIX) || machineName[NAME_OFFSET - 1] !== ':') return null
  const clientId = machineName.slice(REQUEST_PREFIX.length, NAME_OFFSET - 1)
  if (!/^[0-9a-f]{32}$/.test(clientId)) return null
  const isAnonymous = uid === ANONYMOUS_ID && gid === ANONYMOUS_ID && gids.length === 0
  const credentials = isAnonymous
    ? null
    : { stamp, machineName: machineName.slice(NAME_OFFSET), uid, gid, gids }
  return { clientId, boot: stamp, credentials }
}

function truncateUtf8(text: string, max: number): string {
  let retained = text
  // A negative length means that the cut split a surrogate pair.
  while (utf8Bytes(retained) > max || (utf8Bytes(retained) < 0 && utf8Bytes(text) >= 0))
    retained = retained.slice(0, -1)
  return retained
}

// ---- the handle

/** Magic number `pns1`, which distinguishes session handles from other servers' AUTH_SHORT bodies. */
const HANDLE_MAGIC = 0x706e_7331
const SECRET_WORDS = 4
export const SESSION_HANDLE_BYTES = 20 + 4 * SECRET_WORDS

/**
 * The handle that a server issues: the client sends it back unchanged, and reads only {@link windowCalls}. The numbers
 * have 32 bits.
 */
export interface SessionHandle {
  /** Identifies the server's process: it changes with each restart. */
  readonly serverBootHigh: number
  readonly serverBootLow: number
  readonly session: number
  /**
   * Window size: a call's xid must be less than this far ahead of the client's oldest unanswered xid. Calls beyond that
   * would be shed, so the client does not send them.
   */
  readonly windowCalls: number
  /** 128 unpredictable bits. */
  readonly secret: Int32Array
}

/** @returns the body of AUTH_SHORT */
export function writeSessionHandle(handle: SessionHandle): Uint8Array {
  const view = new DataView(new ArrayBuffer(SESSION_HANDLE_BYTES))
  view.setUint32(0, HANDLE_MAGIC)
  view.setUint32(4, handle.serverBootHigh)
  view.setUint32(8, handle.serverBootLow)
  view.setUint32(12, handle.session)
  view.setUint32(16, handle.windowCalls)
  for (let i = 0; i < SECRET_WORDS; i++) view.setInt32(20 + 4 * i, handle.secret[i]!)
  return new Uint8Array(view.buffer)
}

/** @returns null if the body is not a session handle */
export function readSessionHandle(body: Uint8Array): SessionHandle | null {
  if (body.length !== SESSION_HANDLE_BYTES) return null
  const view = new DataView(body.buffer, body.byteOffset, body.byteLength)
  if (view.getUint32(0) !== HANDLE_MAGIC || view.getUint32(16) === 0) return null
  // A server reads a handle for each call, and `Int32Array.from` is many times slower than this loop.
  const secret = new Int32Array(SECRET_WORDS)
  for (let i = 0; i < SECRET_WORDS; i++) secret[i] = view.getInt32(20 + 4 * i)
  return {
    serverBootHigh: view.getUint32(4),
    serverBootLow: view.getUint32(8),
    session: view.getUint32(12),
    windowCalls: view.getUint32(16),
    secret,
  }
}

// ---- each call

const SESSION_CALL_BYTES = 8
/** {@link SessionCall.millisecondsLeft} of a caller that waits for ever. */
export const NO_DEADLINE = 0xffff_ffff

/** The body of a call's verifier. One object is reused for all calls. */
export class SessionCall {
  /**
   * The client's oldest xid that is neither answered nor abandoned, an int32. Older calls must not run, and their
   * replies may be dropped.
   */
  oldestXid = 0
  /** Time left until the caller gives up, as of sending; {@link NO_DEADLINE} for never. */
  millisecondsLeft = NO_DEADLINE

  /** @returns false if the body is malformed */
  read(body: Uint8Array): boolean {
    if (body.length !== SESSION_CALL_BYTES) return false
    this.oldestXid = i32(body, 0)
    this.millisecondsLeft = i32(body, 4) >>> 0
    return true
  }
}

/** The verifier for one client's calls. Its body is overwritten for each call. */
export class SessionVerifier implements OpaqueAuth {
  readonly flavor = AUTH_SESSION
  readonly body = new Uint8Array(SESSION_CALL_BYTES)

  /** @param oldestXid - an int32 */
  set(oldestXid: number, millisecondsLeft: number): void {
    putI32(this.body, 0, oldestXid)
    putI32(this.body, 4, millisecondsLeft)
  }
}
