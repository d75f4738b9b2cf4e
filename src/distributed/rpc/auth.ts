/** Credentials and verifiers of calls (RFC 5531 §8, §9, appendix A), at most 400 bytes each. */
import { StackError } from '../../stack/base/errors.ts'
import { utf8Bytes, writeUtf8 } from './xdr/text.ts'

export const AUTH_NONE = 0
export const AUTH_SYS = 1
export const AUTH_SHORT = 2

/** RFC 5531 §8.2: `opaque body<400>`. */
export const AUTH_MAX_BYTES = 400
const MACHINE_NAME_MAX = 255
const GROUPS_MAX = 16
const utf8 = new TextDecoder('utf-8', { ignoreBOM: true })

/** `struct opaque_auth`: a flavor and a flavor-specific body. */
export interface OpaqueAuth {
  readonly flavor: number
  /** At most {@link AUTH_MAX_BYTES}. */
  readonly body: Uint8Array
}

/** The credentials of an anonymous call, and most verifiers. */
export const NO_AUTH: OpaqueAuth = { flavor: AUTH_NONE, body: new Uint8Array(0) }

/** The identity that a caller claims (AUTH_SYS). It is not verified: any host on the network can claim anything. */
export interface SysCredentials {
  /** Any number; C programs put the time there. */
  readonly stamp: number
  /** At most 255 bytes. */
  readonly machineName: string
  readonly uid: number
  readonly gid: number
  /** Group IDs; at most 16. */
  readonly gids: readonly number[]
}

/**
 * Builds AUTH_SYS credentials. Build them once and reuse them for every call.
 * @throws StackError `ERR_BAD_ARGUMENT` if the name or group list is too long, or a number does not fit in 32 bits
 */
export function sysAuth(credentials: SysCredentials): OpaqueAuth {
  const { stamp, machineName, uid, gid, gids } = credentials
  const length = utf8Bytes(machineName)
  const numbers = [uid, gid, gids.length, ...gids]
  if (length < 0 || length > MACHINE_NAME_MAX)
    throw badArgument(`a machine name of at most ${MACHINE_NAME_MAX} bytes`)
  if (gids.length > GROUPS_MAX) throw badArgument(`at most ${GROUPS_MAX} groups`)
  if ([stamp, ...numbers].some(number => number >>> 0 !== number))
    throw badArgument('numbers from 0 to 2^32-1')
  const padded = (length + 3) & ~3
  const body = new Uint8Array(8 + padded + 4 * numbers.length)
  const view = new DataView(body.buffer)
  view.setUint32(0, stamp)
  view.setUint32(4, length)
  writeUtf8(body, 8, machineName, length)
  for (const [at, number] of numbers.entries()) view.setUint32(8 + padded + 4 * at, number)
  return { flavor: AUTH_SYS, body }
}

function badArgument(wanted: string): StackError {
  return new StackError('ERR_BAD_ARGUMENT', `AUTH_SYS takes ${wanted}`)
}

/**
 * Parses the body of AUTH_SYS credentials. A name that is not UTF-8 is no reason to refuse a call, since it only shows
 * where the call came from.
 * @returns null if the body is malformed (the reply is AUTH_BADCRED)
 */
export function readSysAuth(body: Uint8Array): SysCredentials | null {
  if (body.length < 20 || body.length > AUTH_MAX_BYTES) return null
  const view = new DataView(body.buffer, body.byteOffset, body.byteLength)
  const length = view.getUint32(4)
  if (length > MACHINE_NAME_MAX) return null
  const nameEnd = 8 + ((length + 3) & ~3)
  if (nameEnd + 12 > body.length) return null
  const count = view.getUint32(nameEnd + 8)
  if (count > GROUPS_MAX || nameEnd + 12 + 4 * count !== body.length) return null
  return {
    stamp: view.getUint32(0),
    machineName: utf8.decode(body.subarray(8, 8 + length)),
    uid: view.getUint32(nameEnd),
    gid: view.getUint32(nameEnd + 4),
    gids: Array.from({ length: count }, (_, at) => view.getUint32(nameEnd + 12 + 4 * at)),
  }
}

/**
 * Builds shorthand credentials (AUTH_SHORT). A server returns the handle in a reply's verifier. The client may send it
 * instead of its full credentials, and falls back to those on AUTH_REJECTEDCRED.
 */
export function shortAuth(handle: Uint8Array): OpaqueAuth {
  if (handle.length > AUTH_MAX_BYTES) {
    throw new StackError('ERR_BAD_ARGUMENT', `a short hand has at most ${AUTH_MAX_BYTES} bytes`)
  }
  return { flavor: AUTH_SHORT, body: handle.slice() }
}
