/** Maps the kernel's errors to ours. */
import { ERROR_CODES, type ErrorCode, StackError } from '../base/errors.ts'
import type { CloseReason } from '../transport/close-reason.ts'
import {
  ERROR_HOST_UNREACHABLE,
  ERROR_MALFORMED,
  ERROR_NET_UNREACHABLE,
  ERROR_NO_BUFFERS,
  ERROR_PORT_UNREACHABLE,
  ERROR_PROHIBITED,
  ERROR_SOURCE_NOT_OURS,
  ERROR_TOO_BIG,
} from '../transport/path-errors.ts'

/** Errno names that map to several of our codes, or to none. */
const CODE_OVERRIDES: Readonly<Record<string, ErrorCode>> = {
  EAFNOSUPPORT: 'ERR_NOT_SUPPORTED',
  EDESTADDRREQ: 'ERR_DEST_REQUIRED',
  EINVAL: 'ERR_BAD_ARGUMENT',
  EMFILE: 'ERR_NO_BUFFERS',
  EMSGSIZE: 'ERR_MSG_TOO_LONG',
  ENFILE: 'ERR_NO_BUFFERS',
  ENOMEM: 'ERR_NO_BUFFERS',
  // The peer reset the connection, and this side finds out when it writes.
  EPIPE: 'ERR_CONN_RESET',
  EPROTO: 'ERR_PROTOCOL',
}

const BY_NAME = new Map<string, ErrorCode>()
for (const [code, name] of Object.entries(ERROR_CODES)) BY_NAME.set(name, code as ErrorCode)
for (const [name, code] of Object.entries(CODE_OVERRIDES)) BY_NAME.set(name, code)

/** The errno name of a Node error, or EIO if it has none. */
export function errnoOf(error: unknown): string {
  const code = (error as { code?: unknown } | null)?.code
  return typeof code === 'string' ? code : 'EIO'
}

/** Converts a kernel error to a StackError. Uses `ERR_HOST` if no code matches. */
export function kernelError(error: unknown): StackError {
  if (error instanceof StackError) return error
  const text = error instanceof Error ? error.message : String(error)
  return new StackError(BY_NAME.get(errnoOf(error)) ?? 'ERR_HOST', text, { cause: error })
}

const REASONS: Readonly<Partial<Record<ErrorCode, CloseReason>>> = {
  ERR_CONN_REFUSED: 'refused',
  ERR_CONN_RESET: 'reset',
  ERR_TIMED_OUT: 'timed-out',
  ERR_HOST_UNREACHABLE: 'unreachable',
  ERR_NETWORK_UNREACHABLE: 'unreachable',
  ERR_NETWORK_DOWN: 'unreachable',
  ERR_NO_BUFFERS: 'no-memory',
}

/** The close reason for a connection that failed with `error`. */
export function closeReasonOf(error: StackError): CloseReason {
  return REASONS[error.code] ?? 'aborted'
}

const INDICATIONS: Readonly<Record<string, number>> = {
  EACCES: ERROR_PROHIBITED,
  EADDRNOTAVAIL: ERROR_SOURCE_NOT_OURS,
  ECONNREFUSED: ERROR_PORT_UNREACHABLE,
  EHOSTUNREACH: ERROR_HOST_UNREACHABLE,
  EMSGSIZE: ERROR_TOO_BIG,
  ENETDOWN: ERROR_NET_UNREACHABLE,
  ENETUNREACH: ERROR_NET_UNREACHABLE,
  ENOBUFS: ERROR_NO_BUFFERS,
  ENOMEM: ERROR_NO_BUFFERS,
  EPERM: ERROR_PROHIBITED,
}

/** The code of an ERROR_IND (`transport/path-errors.ts`). */
export function indicationOf(error: unknown): number {
  return INDICATIONS[errnoOf(error)] ?? ERROR_MALFORMED
}
