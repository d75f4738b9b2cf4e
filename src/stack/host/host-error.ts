/** Converts a refusal by the host into a {@link StackError} with a remedy. */

import { constants } from 'node:os'
import { getSystemErrorName } from 'node:util'
import { type ErrorCode, StackError, type StackErrorOptions } from '../base/errors.ts'

const { errno } = constants

/** The host's errno values by name, as `ERRNO.EAGAIN`. */
export const ERRNO: typeof constants.errno = errno

const CODES: ReadonlyMap<number, ErrorCode> = new Map<number, ErrorCode>([
  [errno.EACCES, 'ERR_ACCESS'],
  [errno.EADDRNOTAVAIL, 'ERR_ADDR_NOT_AVAILABLE'],
  [errno.EBUSY, 'ERR_BUSY'],
  [errno.EDQUOT, 'ERR_DISK_FULL'],
  [errno.EEXIST, 'ERR_ALREADY'],
  [errno.EHOSTUNREACH, 'ERR_HOST_UNREACHABLE'],
  [errno.EINVAL, 'ERR_BAD_ARGUMENT'],
  [errno.ENAMETOOLONG, 'ERR_BAD_ARGUMENT'],
  [errno.ENETUNREACH, 'ERR_NETWORK_UNREACHABLE'],
  [errno.ENODEV, 'ERR_NOT_FOUND'],
  [errno.ENOENT, 'ERR_NOT_FOUND'],
  [errno.EOPNOTSUPP, 'ERR_NOT_SUPPORTED'],
  [errno.ENOSPC, 'ERR_DISK_FULL'],
  [errno.EPERM, 'ERR_PERMISSION'],
  [errno.ERANGE, 'ERR_BAD_ARGUMENT'],
  [errno.ESRCH, 'ERR_NOT_FOUND'],
])

/**
 * @param positive - a positive errno, such as `5`
 * @returns its name, such as `EIO`, or `errno 4711` if Node does not know it
 */
export function errnoName(positive: number): string {
  try {
    const name = getSystemErrorName(-positive)
    return name.startsWith('Unknown') ? `errno ${positive}` : name
  } catch {
    return `errno ${positive}`
  }
}

/** The message for an errno of one particular call. */
export interface ErrnoAdvice {
  /** The errno's meaning for this call; its name is added. */
  readonly meaning: string
  readonly hint?: string
  /** Used instead of the errno's usual code. */
  readonly code?: ErrorCode
}

export type Advice = Readonly<Record<string, ErrnoAdvice>>

/** A refusal by the host that keeps its errno, since several errnos share a code. */
export class HostErrnoError extends StackError {
  readonly #errno: number

  constructor(positive: number, code: ErrorCode, message: string, options?: StackErrorOptions) {
    super(code, message, options)
    this.#errno = positive
  }

  /** Returns true if `error` is a `HostErrnoError` with one of the named errnos. */
  static is(error: unknown, ...names: readonly (keyof typeof errno)[]): boolean {
    return error instanceof HostErrnoError && names.some(name => errno[name] === error.#errno)
  }
}

const TOO_MANY_FILES: ErrnoAdvice = {
  meaning: 'the process has too many open files or devices',
  hint: 'raise the limit of "ulimit -Hn"; a process also drives at most 16,384 devices',
}

/**
 * @param action - the attempted action, such as `open the TUN device t0`
 * @param positive - the errno
 * @param advice - advice keyed by errno name
 */
export function hostError(action: string, positive: number, advice: Advice = {}): StackError {
  const name = errnoName(positive)
  const known = advice[name] ?? (name === 'EMFILE' ? TOO_MANY_FILES : undefined)
  const code = known?.code ?? CODES.get(positive) ?? 'ERR_HOST'
  const message = `cannot ${action}: ${known === undefined ? name : `${known.meaning} (${name})`}`
  return new HostErrnoError(positive, code, message, known?.hint === undefined ? {} : { hint: known.hint })
}

/**
 * Returns a shim call's result, or throws if it is an error.
 * @param result - a value >= 0, or `-errno`
 */
export function orThrow(result: number, action: string, advice?: Advice): number {
  if (result < 0) throw hostError(action, -result, advice)
  return result
}

/** The hint of an error that says that something needs Linux. */
export const linuxHint = (): string =>
  process.platform === 'win32'
    ? 'use WSL 2'
    : 'use a Linux container or virtual machine; docs/install.md says how'
