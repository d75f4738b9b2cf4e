/**
 * Errors are for requests that cannot be met, and for refusals by the host. Bad input from a peer is never an error but
 * a drop reason with a counter; an impossible state is an assertion.
 *
 * The manual's table of codes is generated from the comments in `ERROR_CODES`.
 */

/** Every error code a caller can get, mapped to its errno name in Node and POSIX. */
export const ERROR_CODES = {
  /**
   * Access was denied. A path belongs to another user, broadcast is disabled, a filter forbids the packet, or
   * credentials or a signature were rejected.
   * Remedy: Follow the hint. For example, set `PUTNEXT_STATE_DIR`, call `setBroadcast(true)`, or use other credentials.
   */
  ERR_ACCESS: 'EACCES',
  /**
   * The port, address, name or socket file is in use.
   * Remedy: Choose a different one, or stop the program that uses it.
   */
  ERR_ADDR_IN_USE: 'EADDRINUSE',
  /**
   * The address is not local, or no ephemeral port is free.
   * Remedy: Use an address that `putnext node status` lists, or close connections.
   */
  ERR_ADDR_NOT_AVAILABLE: 'EADDRNOTAVAIL',
  /** The lab, link, node or RPC program exists already. Remedy: Remove or reuse it. */
  ERR_ALREADY: 'EALREADY',
  /** The text is not an IP address. Remedy: Correct the address. To use a host name, supply a `lookup` function. */
  ERR_BAD_ADDRESS: 'EINVAL',
  /** An argument or option is invalid. Remedy: Correct the value that the message names. */
  ERR_BAD_ARGUMENT: 'EINVAL',
  /**
   * A configuration file or a module option is invalid. Nothing was changed.
   * Remedy: Correct the line that the message names.
   */
  ERR_BAD_CONFIG: 'EINVAL',
  /**
   * A limit is reached, the resource is in use, or a module still holds data of a connection after 5 s.
   * Remedy: Try again later, or close resources that you no longer need.
   */
  ERR_BUSY: 'EBUSY',
  /**
   * Another client changed data that the transaction had read. The transaction had no effect.
   * Remedy: Retry the transaction.
   */
  ERR_CONFLICT: 'EAGAIN',
  /** This side aborted the connection or cancelled the call. Remedy: No action is needed if you intended this. */
  ERR_CONN_ABORTED: 'ECONNABORTED',
  /** Nothing listens on that port. Remedy: Check address and port, or start the server. */
  ERR_CONN_REFUSED: 'ECONNREFUSED',
  /** The peer reset the connection, or ended it without closing TLS. Remedy: Reconnect. Unread data is lost. */
  ERR_CONN_RESET: 'ECONNRESET',
  /**
   * The disk lost or corrupted stored data. Putnext has not modified the files.
   * Remedy: Run `putnext journal verify`, then restore a backup.
   */
  ERR_DAMAGED: 'EIO',
  /** A datagram has no destination. Remedy: Specify a destination, or connect the endpoint. */
  ERR_DEST_REQUIRED: 'EDESTADDRREQ',
  /** A link's device or `Duplex` is gone. Remedy: Recreate the device and restart the node. */
  ERR_DEVICE_GONE: 'ENODEV',
  /** The disk or quota is full. Remedy: Free some space. No stored data is lost. */
  ERR_DISK_FULL: 'ENOSPC',
  /** A datagram exceeds the path MTU. Remedy: Send smaller datagrams. */
  ERR_FRAGMENT_NEEDED: 'EMSGSIZE',
  /**
   * A run was not the experiment that was asked for: Putnext dropped, delayed or skipped something that no setting
   * describes. Under `strict`, `simulate()` also reports a fault that acted on nothing.
   * Remedy: Follow the hint. A lab file accepts a kind of deviation with `expect`.
   */
  ERR_DEVIATION: 'EIO',
  /** The node or its stack has stopped. Remedy: Read the node's log, and restart the node. */
  ERR_HANGUP: 'ENXIO',
  /** The operating system reported an error. Remedy: Look up the errno in the message. */
  ERR_HOST: 'EIO',
  /** A router cannot reach the host. Remedy: Check the host and its routes. */
  ERR_HOST_UNREACHABLE: 'EHOSTUNREACH',
  /** A module does not know this request. Remedy: Check the command and the module. */
  ERR_IOCTL: 'EINVAL',
  /** The endpoint is already connected. Remedy: Disconnect it first. */
  ERR_IS_CONNECTED: 'EISCONN',
  /**
   * A module threw an exception or misused a message, and was removed.
   * Remedy: Fix the module, and reload it. `putnext node status NODE` shows its file and line, and `--events` its stack
   * trace.
   */
  ERR_MODULE_FAULT: 'EPROTO',
  /** A message is shorter than the number of bytes requested. Remedy: Check `msgdsize(mp)` first. */
  ERR_MSG_SHORT: 'EINVAL',
  /** A message, call or request exceeds its limit. Remedy: Send less data, or raise the limit that the hint names. */
  ERR_MSG_TOO_LONG: 'EMSGSIZE',
  /** The stack was closed. Remedy: Do not use the stack after `node.close()`. */
  ERR_NETWORK_DOWN: 'ENETDOWN',
  /** There is no route to the address. Remedy: Add a route, or give the node an address on that network. */
  ERR_NETWORK_UNREACHABLE: 'ENETUNREACH',
  /** The endpoint is not connected. Remedy: Connect it first. */
  ERR_NOT_CONNECTED: 'ENOTCONN',
  /** There is no such file, node, link, module or service. Remedy: Check the name. The hint lists similar names. */
  ERR_NOT_FOUND: 'ENOENT',
  /**
   * The stack, node or peer does not support the operation.
   * Remedy: See the page "Supported protocols" of the manual.
   */
  ERR_NOT_SUPPORTED: 'ENOTSUP',
  /**
   * The arena, which holds the node's packets, has no free block.
   * Remedy: Read and free queued messages, or increase `arena.size`.
   */
  ERR_NO_BUFFERS: 'ENOBUFS',
  /** A privilege is missing, or a lease has ended. Remedy: Run `putnext doctor`, or acquire the lease again. */
  ERR_PERMISSION: 'EPERM',
  /** These streams or modules cannot be connected to each other. Remedy: Check `putnext plumb NODE`. */
  ERR_PLUMBING: 'EINVAL',
  /** A peer violated the protocol. Remedy: Check that both sides agree on protocol, version and `trust`. */
  ERR_PROTOCOL: 'EPROTO',
  /**
   * The operation needs the native addon, which is missing.
   * Remedy: Run `scripts/build-shim`, which needs a C compiler. If you only need to lock a folder, installing `flock`
   * is enough.
   */
  ERR_SHIM_MISSING: 'ENOENT',
  /** The stream, client or server was closed. Remedy: Open a new one. */
  ERR_STREAM_CLOSED: 'EPIPE',
  /**
   * No answer came in time, or a lease was not renewed.
   * Remedy: Check the peer and the network path, or allow more time. If a lease was not renewed, stop the work that it
   * protects.
   */
  ERR_TIMED_OUT: 'ETIMEDOUT',
  /** There is no data to read, or no room to write. Remedy: Retry after the next event. */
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

/** Returns true if `test` accepts the error, or any error in its chain of `cause`s. */
export function hasCause(error: unknown, test: (cause: Error) => boolean): boolean {
  const seen = new Set<Error>()
  for (let one = error; one instanceof Error && !seen.has(one); one = one.cause) {
    if (test(one)) return true
    seen.add(one)
  }
  return false
}

/** An internal invariant was violated. Never thrown for bad input from a peer or a caller. */
export class AssertionError extends Error {
  override readonly name = 'AssertionError'
}

/**
 * Checks an invariant. Enabled in production too.
 * @throws {@link AssertionError} if `condition` is false
 */
export function assert(condition: boolean, message: string): asserts condition {
  if (!condition) throw new AssertionError(message)
}

/** The default branch of a switch over a closed union: does not compile while a case is missing. */
export function unreachable(value: never): never {
  throw new AssertionError(`unreachable value ${String(value)}`)
}
