/**
 * Errors are for requests that cannot be met, and for refusals by the host. Bad input from a peer is never an error but
 * a drop reason with a counter; an impossible state is an assertion.
 */

/** Every error code a caller can get, mapped to its errno name in Node and POSIX. */
export const ERROR_CODES = {
  ERR_ACCESS: 'EACCES',
  ERR_ADDR_IN_USE: 'EADDRINUSE',
  ERR_ADDR_NOT_AVAILABLE: 'EADDRNOTAVAIL',
  ERR_ALREADY: 'EALREADY',
  ERR_BAD_ADDRESS: 'EINVAL',
  ERR_BAD_ARGUMENT: 'EINVAL',
  ERR_BAD_CONFIG: 'EINVAL',
  ERR_BUSY: 'EBUSY',
  ERR_CONFLICT: 'EAGAIN',
  ERR_CONN_ABORTED: 'ECONNABORTED',
  ERR_CONN_REFUSED: 'ECONNREFUSED',
  ERR_CONN_RESET: 'ECONNRESET',
  ERR_DAMAGED: 'EIO',
  ERR_DEST_REQUIRED: 'EDESTADDRREQ',
  ERR_DEVICE_GONE: 'ENODEV',
  ERR_DISK_FULL: 'ENOSPC',
  ERR_FRAGMENT_NEEDED: 'EMSGSIZE',
  ERR_DEVIATION: 'EIO',
  ERR_HANGUP: 'ENXIO',
  ERR_HOST: 'EIO',
  ERR_HOST_UNREACHABLE: 'EHOSTUNREACH',
  ERR_IOCTL: 'EINVAL',
  ERR_IS_CONNECTED: 'EISCONN',
  ERR_MODULE_FAULT: 'EPROTO',
  ERR_MSG_SHORT: 'EINVAL',
  ERR_MSG_TOO_LONG: 'EMSGSIZE',
  ERR_NETWORK_DOWN: 'ENETDOWN',
  ERR_NETWORK_UNREACHABLE: 'ENETUNREACH',
  ERR_NOT_CONNECTED: 'ENOTCONN',
  ERR_NOT_FOUND: 'ENOENT',
  ERR_NOT_SUPPORTED: 'ENOTSUP',
  ERR_NO_BUFFERS: 'ENOBUFS',
  ERR_PERMISSION: 'EPERM',
  ERR_PLUMBING: 'EINVAL',
  ERR_PROTOCOL: 'EPROTO',
  ERR_SHIM_MISSING: 'ENOENT',
  ERR_STREAM_CLOSED: 'EPIPE',
  ERR_TIMED_OUT: 'ETIMEDOUT',
  ERR_WOULD_BLOCK: 'EAGAIN',
} as const

/** The possible values of {@link StackError.code}. */
export type ErrorCode = keyof typeof ERROR_CODES

/** Optional details of a {@link StackError}. */
export interface StackErrorOptions extends ErrorOptions {
  /** The remedy, as one sentence. */
  readonly hint?: string
  /** See {@link StackError.mayHaveRun}. By default it is true if it is true for the `cause`. */
  readonly mayHaveRun?: boolean
}

/** Marks errors across copies of this package: a user's module may import a different copy than the node. */
const MARK = Symbol.for('putnext.StackError')

/** An error with a code from {@link ERROR_CODES}; `errnoName` is what a POSIX program would have seen. */
export class StackError extends Error {
  override readonly name: string = 'StackError'
  /** Error code for programs to match on. It is stable even if the message is reworded. */
  readonly code: ErrorCode
  /**
   * A sentence that says what to do about the error. The field uses `declare`, so that an error without a hint does not
   * print `hint: undefined`.
   */
  declare readonly hint: string | undefined
  /**
   * True if a remote call or a store operation may have had its effect although it failed. Other errors inherit false,
   * so they do not print this field.
   */
  declare readonly mayHaveRun: boolean

  static {
    Object.defineProperty(StackError.prototype, 'mayHaveRun', { value: false, writable: true })
  }

  constructor(code: ErrorCode, message: string, options?: StackErrorOptions) {
    super(message, options)
    this.code = code
    if (options?.hint !== undefined) this.hint = options.hint
    if (options?.mayHaveRun !== undefined) this.mayHaveRun = options.mayHaveRun
    else if (options?.cause instanceof StackError && options.cause.mayHaveRun) this.mayHaveRun = true
  }

  static override [Symbol.hasInstance](value: unknown): boolean {
    // biome-ignore lint/complexity/noThisInStatic: the class that was asked may extend this one
    if (this !== StackError) return Function.prototype[Symbol.hasInstance].call(this, value)
    return typeof value === 'object' && value !== null && MARK in value
  }

  get [MARK](): true {
    return true
  }

  /** The POSIX errno name, such as `ECONNREFUSED`. */
  get errnoName(): string {
    return ERROR_CODES[this.code]
  }
}
