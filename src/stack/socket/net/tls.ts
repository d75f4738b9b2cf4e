/**
 * TLS clients on our stack. Node's own `tls.connect` makes the socket and reads all options; it only gets a
 * {@link NetSocketHandle} in place of libuv's handle.
 */
import { isIP, type Socket } from 'node:net'
import tls from 'node:tls'
import { coded } from '../coded-error.ts'
import type { SocketHost } from '../host.ts'
import { whileReplaced } from '../while-replaced.ts'
import { fromRequest, readCall } from './arguments.ts'
import { type ConnectOptions, PendingConnect, withLookup } from './connect.ts'
import { closedError } from './errors.ts'
import { isOnStack, NetSocketHandle } from './socket-handle.ts'
import { checkStack } from './stack.ts'
import { checkBlockList } from './types.ts'

interface LibuvHandle {
  close(): void
}

/** Node's method that puts TLS on the handle of a given socket, or else on a new handle of libuv. */
export type WrapHandle = (
  this: tls.TLSSocket,
  socket: unknown,
  handle: unknown,
  isWriting: boolean,
) => unknown

/**
 * Moves a TLS socket onto a stack, from within its constructor.
 * @param wrap - Node's own `_wrapHandle`
 * @param blockList - addresses that it must not connect to
 * @returns what `_wrapHandle` returns
 */
export function wrapOnStack(
  host: SocketHost,
  socket: tls.TLSSocket,
  wrap: WrapHandle,
  blockList?: ConnectOptions['blockList'],
): unknown {
  let handle: NetSocketHandle
  let connecting: PendingConnect | null = null
  let serverName: string | undefined
  const failures = new Map<string, unknown>()
  const inherited = Object.getPrototypeOf(socket) as tls.TLSSocket
  const methods = {
    /** Node calls this again, with a handle of libuv, for each further address that it tries. */
    _wrapHandle(_socket?: unknown, given?: LibuvHandle): unknown {
      given?.close()
      handle = Object.assign(NetSocketHandle.belowTls(host, socket), { blockList, serverName, failures })
      return wrap.call(socket, null, handle, false)
    },
    connect(...args: unknown[]): tls.TLSSocket {
      // Node would go on with a plain socket of the kernel.
      if (socket.destroyed) throw closedError()
      const { options, callback } = readCall<ConnectOptions>(Array.isArray(args[0]) ? args[0] : args)
      connecting = new PendingConnect(host, options)
      serverName = handle.serverName = options.serverName ?? (options.host || undefined)
      return inherited.connect.call(
        socket,
        withLookup(host, options) as never,
        (callback ?? undefined) as never,
      )
    },
    /** As in `Socket`: between attempts, this would lose a pending `end()`. */
    _undestroy(): void {
      if (!socket.connecting) Reflect.get(inherited, '_undestroy').call(socket)
    },
    destroy(error?: Error, ...more: []): tls.TLSSocket {
      const isOpening = error && connecting !== null && !handle.hasConnected && !socket.destroyed
      const reported = isOpening ? connecting!.onError(socket, handle, error) : error
      return reported === null ? socket : inherited.destroy.call(socket, reported, ...more)
    },
  }
  for (const [name, value] of Object.entries(methods))
    Object.defineProperty(socket, name, { value, writable: true, configurable: true })
  return methods._wrapHandle()
}

/**
 * Runs `open`, and moves the first TLS socket that it makes without a `socket` onto the stack.
 * @param options - of the connection. Node's TLS has no `blockList`, so that is applied here
 * @throws Error `ENOTSUP` if the socket that `open` returns would connect through the kernel
 */
export function withTlsOn<S extends Socket>(
  host: SocketHost,
  { blockList, socket: below }: { readonly blockList?: unknown; readonly socket?: unknown },
  open: () => S,
): S {
  const checked = blockList ? checkBlockList(blockList) : undefined
  let isTaken = false
  const replacement = (wrap: WrapHandle): WrapHandle =>
    function (socket, handle, isWriting) {
      if (handle || isTaken) return wrap.call(this, socket, handle, isWriting)
      isTaken = true
      return wrapOnStack(host, this, wrap, checked)
    }
  const socket = whileReplaced(tls.TLSSocket.prototype, '_wrapHandle', replacement, open)
  // A later Node, or a library that wraps its functions, may open the socket in another way.
  if (below || !Reflect.get(socket, '_handle') || isOnStack(socket)) return socket
  socket.destroy()
  throw coded(
    Error,
    'ENOTSUP',
    'this socket would connect through the kernel: pass one of the stack\'s as "socket"',
  )
}

/**
 * Opens a TLS connection through a stack, like `tls.connect`. It connects to `options.host` and `options.port`, or uses
 * `options.socket`. Unlike in Node.js, `servername` defaults to `host` if that is a host name.
 *
 * These smaller differences from `tls.connect` apply:
 *
 * - `typeOfService` has no effect, because Node's TLS does not pass it to the socket.
 * - `connect` on a closed TLS socket throws `ERR_SOCKET_CLOSED`. Node.js would connect through the kernel, without TLS.
 * - After a reset below a socket that you gave to `tls.connect`, each layer emits the error, because JavaScript cannot
 *   pass an error to Node's native TLS. With TLS inside TLS, the inner socket emits no `close`.
 * @returns an ordinary `TLSSocket` of Node.js
 * @throws the errors of `tls.connect`; nothing was opened then
 */
export function connectTls(
  host: SocketHost,
  options: tls.ConnectionOptions,
  listener?: () => void,
): tls.TLSSocket {
  checkStack(host, 'connectTls')
  const { host: name = '' } = options
  const all = { ...(isIP(name) === 0 && name !== '' && { servername: name }), ...fromRequest(options) }
  return withTlsOn(host, options, () => tls.connect(all, listener))
}
