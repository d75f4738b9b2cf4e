/**
 * Errors as programs written for Node know them: system errors with `code`, `errno`, `syscall`, `address` and `port`,
 * and the `ERR_*` errors that node:dgram throws for wrong calls. Errors specific to node:net are in `net/errors.ts`.
 */
import { getSystemErrorMap } from 'node:util'
import { StackError } from '../base/errors.ts'
import { type CodedError, coded, received } from './coded-error.ts'

/** A system error as node:dgram gives it. */
export interface SystemCallError extends Error {
  readonly code: string
  /** Negative, as in libuv. */
  readonly errno: number
  readonly syscall: string
  readonly address?: string
  readonly port?: number
}

/** Node turns numbers into codes by libuv's table. On Windows, that differs from `os.constants.errno`. */
const STATUSES = new Map(Array.from(getSystemErrorMap(), ([status, [name]]) => [name, status]))

/** @param code - an errno name @returns its number as in libuv: negative */
export const uvStatus = (code: string): number =>
  STATUSES.get(code === 'EOPNOTSUPP' ? 'ENOTSUP' : code) ?? STATUSES.get('EIO')!

/** Returns the errno name of a thrown value; EIO if it has none. */
export function errnoNameOf(error: unknown): string {
  return error instanceof StackError ? error.errnoName : 'EIO'
}

/**
 * Creates a system error in the format of Node.js, with `code`, `errno` and `syscall`.
 * @param code - errno name, such as `ECONNREFUSED`
 * @param cause - the stack's more detailed error
 */
export function systemError(
  code: string,
  syscall: string,
  address?: string,
  port?: number,
  cause?: unknown,
): SystemCallError {
  const where = port ? ` ${address}:${port}` : address ? ` ${address}` : ''
  const error = new Error(`${syscall} ${code}${where}`, cause === undefined ? {} : { cause })
  const fields: Record<string, unknown> = { errno: uvStatus(code), code, syscall }
  if (address !== undefined) fields['address'] = address
  if (port) fields['port'] = port
  return Object.assign(error, fields) as unknown as SystemCallError
}

/** Messages of the errors that node:dgram throws without arguments. */
const USAGE = {
  ERR_SOCKET_ALREADY_BOUND: 'Socket is already bound',
  ERR_SOCKET_DGRAM_IS_CONNECTED: 'Already connected',
  ERR_SOCKET_DGRAM_NOT_RUNNING: 'Not running',
} as const

/** Creates the error that Node.js throws for a misused socket, with the message that belongs to `code`. */
export function usageError(code: keyof typeof USAGE): CodedError {
  return coded(Error, code, USAGE[code])
}

/** Creates the `ERR_SOCKET_BAD_PORT` RangeError of Node.js, for a call that refuses port 0. */
export function badPortError(value: unknown): CodedError {
  return coded(RangeError, 'ERR_SOCKET_BAD_PORT', `Port should be > 0 and < 65536. ${received(value)}.`)
}

/** The error that `setRecvBufferSize` and similar calls throw when the system refuses. */
export function bufferSizeError(code: string, syscall: string): CodedError {
  const message = `Could not get or set buffer size: ${syscall} returned ${code}`
  return Object.assign(coded(Error, 'ERR_SOCKET_BUFFER_SIZE', message), { syscall, errno: uvStatus(code) })
}
