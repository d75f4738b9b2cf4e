/**
 * Additions to Node's own `connect`: name lookup on the stack, the stack's error details, and a retry of slow
 * addresses.
 */
import dns from 'node:dns'
import net, { type BlockList, isIP, type LookupFunction, type TcpSocketConnectOpts } from 'node:net'
import { StackError } from '../../base/errors.ts'
import type { SystemCallError } from '../errors.ts'
import type { SocketHost } from '../host.ts'
import { lookupOf } from '../lookup.ts'
import { changed } from './arguments.ts'
import { attemptsError, formatDetail } from './errors.ts'
import type { NetSocketHandle } from './socket-handle.ts'

/** Options of a socket's `connect`. */
export interface ConnectOptions extends TcpSocketConnectOpts {
  /** Addresses that must not be connected to. */
  readonly blockList?: BlockList | undefined
  /** With a node's TLS: the name that the server's certificate must contain. Default: `host`. */
  readonly serverName?: string | undefined
}

/** Adds the stack's lookup to the options, since Node would otherwise use the host's resolver. */
export function withLookup(host: SocketHost, options: ConnectOptions): ConnectOptions {
  if (options.lookup != null || (typeof options.host === 'string' && isIP(options.host))) return options
  const lookup: LookupFunction = (name, lookupOptions, callback) => {
    // Call Node's lookup only to validate the options: for a numeric address it sends no query.
    dns.lookup(
      '127.0.0.1',
      { family: lookupOptions.family, hints: options.hints } as dns.LookupOptions,
      () => {},
    )
    // Override Node's default hint, ADDRCONFIG, which refers to the host's addresses rather than the stack's.
    lookupOf(host)(name, { ...lookupOptions, hints: options.hints || 0 }, callback)
  }
  return changed(options, { lookup })
}

/** One call of `connect`, until it has succeeded or failed. */
export class PendingConnect {
  private readonly options: ConnectOptions
  /** A simulated program gets Node's own error, and no retry. */
  private readonly mimicsNode: boolean
  /**
   * Addresses whose attempts timed out, to be retried. Null if the program supplied a `lookup`: then there is no retry.
   */
  private readonly timedOut: string[] | null
  /** Errors of all attempts, if there are several. */
  private readonly errors: Error[] = []

  constructor(host: SocketHost, options: ConnectOptions) {
    this.options = options
    this.mimicsNode = host.program !== undefined
    this.timedOut = (options.lookup ?? host.lookup) === undefined ? [] : null
  }

  /**
   * Handles the error with which the socket is about to be destroyed.
   * @returns the error to report; null if another attempt has begun
   */
  onError(socket: net.Socket, handle: NetSocketHandle, error: Error): Error | null {
    const { errors, timedOut: slow } = this
    const all = (error instanceof AggregateError ? error.errors : [error]) as SystemCallError[]
    if (!all.some(each => each?.syscall === 'connect')) return error
    errors.push(...all.map(each => withReason(each, handle.failures?.get(each.address!))))
    if (this.mimicsNode)
      return error instanceof AggregateError ? Object.assign(error, { errors }) : errors[0]!
    // Queue timed-out addresses for a retry, except the last one: its attempt had no time limit.
    for (const { code, address } of all.slice(0, -1)) if (code === 'ETIMEDOUT') slow?.push(address!)
    const host = slow?.shift()
    if (host === undefined) return errors.length === 1 ? errors[0]! : attemptsError(errors)
    const { _host } = socket as { _host?: string }
    handle.close()
    net.Socket.prototype.connect.call(socket, changed(this.options, { host }) as never)
    Object.assign(socket, { _host })
    return null
  }
}

/**
 * Adds a failure's reason to Node's error. @param reason - a StackError becomes the `cause`; another Error replaces
 * Node's
 */
function withReason(error: Error, reason: unknown): Error {
  if (!(reason instanceof StackError)) return reason instanceof Error ? reason : error
  error.message += formatDetail(reason)
  return Object.defineProperty(error, 'cause', { value: reason, writable: true, configurable: true })
}
