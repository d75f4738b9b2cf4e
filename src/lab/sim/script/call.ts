/** The outcome of a command: an immediate result, or a call that may have to wait. */

/** Maximum number of open descriptors. */
export const SOCKETS_MAX = 16_384

/** A call's return value, with any extra information. */
export interface CallResult {
  readonly value: unknown
  readonly [extra: string]: unknown
}

/** @returns null while the call is blocked @throws Errno */
export type CallAttempt = () => CallResult | null

/** The outcome of a command: a result, or an attempt that may have to wait. */
export type Outcome = CallResult | BlockingCall

/** A call that may have to wait. */
export class BlockingCall {
  readonly attempt: CallAttempt
  /** False for a non-blocking call, which fails with `onTimeout` immediately. */
  readonly mayWait: boolean
  /** Timeout in µs; 0 for none. */
  readonly timeoutUs: number
  /** The outcome on timeout: an errno, or a function that returns a result or throws. */
  readonly onTimeout: string | (() => CallResult)
  /** Closing this descriptor fails the call with EBADF. */
  readonly fd: number | null

  constructor(
    attempt: CallAttempt,
    options: {
      mayWait: boolean
      timeoutUs?: number
      onTimeout?: string | (() => CallResult)
      fd?: number
    },
  ) {
    this.attempt = attempt
    this.mayWait = options.mayWait
    this.timeoutUs = options.timeoutUs ?? 0
    this.onTimeout = options.onTimeout ?? 'EAGAIN'
    this.fd = options.fd ?? null
  }
}
