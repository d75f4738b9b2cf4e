/** Errors of node:net: system errors in Node's wording, and the `ERR_*` errors for invalid calls. */
import type { Writable } from 'node:stream'
import { getSystemErrorMap, inspect } from 'node:util'
import { StackError } from '../../base/errors.ts'
import { type CodedError, coded, received } from '../coded-error.ts'
import { type SystemCallError, uvStatus } from '../errors.ts'

export const closedError = (): CodedError => coded(Error, 'ERR_SOCKET_CLOSED', 'Socket is closed')

/** Whether the program learns of a socket's failure by its `error` event. A `once` listener may be gone by now. */
export const hasErrorListener = (socket: Writable): boolean =>
  socket.listenerCount('error') > 0 || socket.errored !== null

/** Maximum characters of a value shown in an error message. */
const VALUE_CHARS_MAX = 128

/** @param reason - the text that follows the name in the message */
export function argumentValueError(name: string, value: unknown, reason = 'is invalid'): CodedError {
  const text = inspect(value)
  const truncated = text.length > VALUE_CHARS_MAX ? `${text.slice(0, VALUE_CHARS_MAX)}...` : text
  const kind = name.includes('.') ? 'property' : 'argument'
  return coded(TypeError, 'ERR_INVALID_ARG_VALUE', `The ${kind} '${name}' ${reason}. Received ${truncated}`)
}

export function portRangeError(name: string, value: unknown): CodedError {
  return coded(RangeError, 'ERR_SOCKET_BAD_PORT', `${name} should be >= 0 and < 65536. ${received(value)}.`)
}

/** Extra detail that Node's own message lacks. */
export const formatDetail = (cause: unknown): string =>
  cause instanceof StackError && cause.code === 'ERR_NETWORK_DOWN' ? ` (${cause.message})` : ''

/** The error for a failed `listen`. As in Node, the message describes the code in words. */
export function listenError(
  code: string,
  address: string | undefined,
  port: number,
  cause?: unknown,
): SystemCallError {
  const errno = uvStatus(code)
  const words = getSystemErrorMap().get(errno)?.[1] ?? 'unknown error'
  const where = port > 0 ? ` ${address}:${port}` : address ? ` ${address}` : ''
  const options = cause === undefined ? {} : { cause }
  const error = new Error(`listen ${code}: ${words}${where}${formatDetail(cause)}`, options)
  const fields: Record<string, unknown> = { code, errno, syscall: 'listen', address }
  if (port) fields['port'] = port
  return Object.assign(error, fields) as unknown as SystemCallError
}

/** Combines the errors of all attempts to connect. */
export function attemptsError(errors: readonly Error[]): AggregateError & { code: unknown } {
  const { code } = errors[0] as NodeJS.ErrnoException
  return Object.assign(new AggregateError(errors), { code })
}

/** The error for a file descriptor or UNIX path, which only the kernel supports. */
export function descriptorError(name: string, value: unknown): CodedError {
  return argumentValueError(name, value, "names something of the kernel's, which this stack does not have")
}

export function blockedError(address: string): CodedError {
  return coded(Error, 'ERR_IP_BLOCKED', `IP(${address}) is blocked by net.BlockList`)
}
