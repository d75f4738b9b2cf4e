/** Puts a server of node:http, https, http2 or tls, or of a library built on them, on our stack. */
import net from 'node:net'
import type { Server } from './net-server.ts'
import type { Socket } from './net-socket.ts'

/** A Node server. HTTP servers can also close their idle connections. */
interface Served extends net.Server {
  closeIdleConnections?(): void
}

/** A Node server's settings for the sockets that it accepts. */
interface SocketSettings {
  readonly allowHalfOpen?: boolean
  readonly pauseOnConnect?: boolean
  readonly noDelay?: boolean
  readonly keepAlive?: boolean
  readonly keepAliveInitialDelay?: number
  readonly highWaterMark?: number
}

/** An object that accepts connections one by one: the injector of `@grpc/grpc-js`, for instance. */
export interface ConnectionInjector {
  injectConnection(socket: Socket): void
}

/**
 * Makes a server serve the connections that a listener on our stack accepts. The server's `listen`, `close`, `address`,
 * `listening`, `getConnections`, `ref` and `unref` are redirected to the listener, so code that uses the server needs
 * no change. The listener adopts the server's socket settings. If it is already listening, serving starts at once.
 * @returns the server
 */
export function serve<S extends net.Server | ConnectionInjector>(server: S, listener: Server): S {
  if ('injectConnection' in server) {
    listener.on('connection', socket => server.injectConnection(socket as Socket))
    return server
  }
  copySettings(server as SocketSettings, listener)
  listener.on('connection', socket => server.emit('connection', Object.assign(socket, { server })))
  for (const event of ['error', 'drop'] as const)
    listener.on(event, (...args: unknown[]) => server.emit(event, ...args))
  // HTTP servers start tracking their connections on this event.
  listener.on('listening', () => server.emit('listening'))
  if (listener.listening) process.nextTick(() => server.emit('listening'))
  hand(server, listener)
  return server
}

/** Copies the server's socket settings to the listener, except those already set on the listener. */
function copySettings(from: SocketSettings, to: Server): void {
  const usual = new net.Server() as SocketSettings
  to.allowHalfOpen ||= from.allowHalfOpen === true
  to.pauseOnConnect ||= from.pauseOnConnect === true
  to.noDelay ||= from.noDelay === true
  to.keepAlive ||= from.keepAlive === true
  to.keepAliveInitialDelay ||= from.keepAliveInitialDelay ?? 0
  if (to.highWaterMark === usual.highWaterMark) to.highWaterMark = from.highWaterMark ?? to.highWaterMark
}

/** Redirects the server's methods to the listener. */
function hand(server: Served, listener: Server): void {
  const closeItself = server.close
  const close = (callback?: (error?: Error) => void): net.Server => {
    if (!listener.listening) return closeItself.call(server, callback)
    if (typeof callback === 'function') server.once('close', callback)
    server.closeIdleConnections?.()
    listener.close(() => closeItself.call(server))
    return server
  }
  const listen = (...args: unknown[]): net.Server => {
    // Attach the callback to the server's own event, so that its `this` is the server.
    const callback = args.findLast(arg => typeof arg === 'function') as (() => void) | undefined
    if (callback !== undefined) server.once('listening', callback)
    ;(listener.listen as (...all: unknown[]) => void)(...args.filter(arg => typeof arg !== 'function'))
    return server
  }
  Object.defineProperty(server, 'listening', { configurable: true, get: () => listener.listening })
  listener.maxConnections = server.maxConnections
  Object.defineProperty(server, 'maxConnections', {
    configurable: true,
    get: () => listener.maxConnections,
    set: value => {
      listener.maxConnections = value
    },
  })
  const getConnections: net.Server['getConnections'] = callback => {
    listener.getConnections(callback)
    return server
  }
  const ref = (): net.Server => {
    listener.ref()
    return server
  }
  const unref = (): net.Server => {
    listener.unref()
    return server
  }
  const dispose = async (): Promise<void> => {
    if (listener.listening) await new Promise<void>(resolve => close(() => resolve()))
  }
  const address = (): net.AddressInfo | null => listener.address()
  Object.assign(server, {
    close,
    listen,
    address,
    getConnections,
    ref,
    unref,
    [Symbol.asyncDispose]: dispose,
  })
}
