/** Argument and result types of stream sockets, beyond those they share with node:net. */
import net, { type AddressInfo, BlockList, type ServerOpts, type SocketConstructorOpts } from 'node:net'
import { isUint8Array } from 'node:util/types'
import type { SocketName } from '../../transport/names.ts'
import { argumentTypeError } from '../coded-error.ts'

const { BoundSocket } = net as { BoundSocket?: new () => object }

/** Options of {@link Socket}, including the undocumented ones of node:net that programs use. */
export interface SocketOptions extends Omit<SocketConstructorOpts, 'fd' | 'handle'> {
  readonly highWaterMark?: number | undefined
  readonly readableHighWaterMark?: number | undefined
  readonly writableHighWaterMark?: number | undefined
}

/** @throws TypeError */
export function checkBlockList(value: unknown): BlockList {
  if (value instanceof BlockList) return value
  throw argumentTypeError('options.blockList', 'an net.BlockList', value)
}

/** Options of `createServer`, as in `node:net`. */
export interface ServerOptions extends ServerOpts {}

/** The options that a server gives the sockets that it accepts. */
export interface AcceptOptions {
  readonly allowHalfOpen: boolean
  readonly highWaterMark: number
  /** Whether the socket starts paused, until the program calls `resume`. */
  readonly paused: boolean
  readonly noDelay: boolean
  readonly keepAlive: boolean
  readonly keepIdleSeconds: number
  /** Whether IPv4 addresses are shown v4-mapped, because the server listens on IPv6. */
  readonly mapped: boolean
}

/** @param mapped - show an IPv4 address in its v4-mapped IPv6 form */
export function toAddressInfo({ address, family, port }: SocketName, mapped: boolean): AddressInfo {
  if (family === 6) return { address, family: 'IPv6', port }
  return mapped ? { address: `::ffff:${address}`, family: 'IPv6', port } : { address, family: 'IPv4', port }
}

/** The program's own receive buffer, and the callback for its data. */
export interface OnRead {
  buffer: Uint8Array | null
  /** Returns the buffer for the next read. */
  readonly next: (() => unknown) | null
  readonly callback: (size: number, buffer: Uint8Array) => unknown
}

/** @returns null for an invalid `onread` option, which Node ignores too */
export function readOnread(value: unknown, socket: object): OnRead | null {
  if (typeof value !== 'object' || value === null) return null
  const { buffer, callback } = value as { buffer?: unknown; callback?: unknown }
  if (typeof callback !== 'function') return null
  const bound = callback.bind(socket) as OnRead['callback']
  if (typeof buffer === 'function') return { buffer: null, next: buffer as () => unknown, callback: bound }
  return isUint8Array(buffer) ? { buffer, next: null, callback: bound } : null
}

/** Gets the buffer for the next read, if the program supplies a new one each time. */
export function nextBuffer(onread: OnRead): void {
  if (onread.next === null) return
  const next = onread.next()
  if (isUint8Array(next)) onread.buffer = next
}

/** Checks for a `net.BoundSocket`. Node added that class in 26.4. */
export const isBoundSocket = (value: unknown): boolean =>
  BoundSocket !== undefined && value instanceof BoundSocket
