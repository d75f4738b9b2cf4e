/**
 * Puts a stack behind `node:net`, `node:tls` and `node:dgram` of this thread, and so behind `node:http`, `fetch` and
 * all that is built on them. Unix sockets and descriptors stay the kernel's.
 */
import dgram from 'node:dgram'
import { syncBuiltinESMExports } from 'node:module'
import net from 'node:net'
import tls from 'node:tls'
import { StackError } from '../base/errors.ts'
import { isOnKernel } from '../base/on-kernel.ts'
import { coded } from './coded-error.ts'
import { createSocket, dgramOn } from './dgram/dgram.ts'
import type { SocketHost } from './host.ts'
import { readCall } from './net/arguments.ts'
import type { NodeServer } from './net/served.ts'
import { LISTEN, SERVE, Server } from './net/server.ts'
import { connect, Socket } from './net/socket.ts'
import { isOnStack } from './net/socket-handle.ts'
import { type WrapHandle, wrapOnStack } from './net/tls.ts'
import { isBoundSocket } from './net/types.ts'

type Call = (this: never, ...args: never[]) => unknown
type Options = Readonly<Record<string, unknown>>

interface SocketRoutes {
  /** Returns the stack for a call with these options; undefined for the kernel. */
  hostOf(options: Options): SocketHost | undefined
  onServer?(server: Server): void
  /** Returns the error for a socket that was made in another way, and would reach the machine's network. */
  refuse(ways: string): Error
  set(object: object, key: string, value: unknown): void
}

const NodeSocket = net.Socket
let isInstalled = false
/** The methods `_listen2` that a routed `listen` gave to servers. */
const routedListens = new WeakSet<object>()

/** Node passes arguments that it has read already as a list. */
const parseOptions = (args: readonly unknown[]): Options =>
  readCall<Options>(Array.isArray(args[0]) ? args[0] : args).options

export function isForKernel(options: Options): boolean {
  const { path, fd, handle, _handle } = options
  if (isOnKernel() || isBoundSocket(options)) return true
  if (isOnStack({ _handle: handle })) return false
  return Boolean(path || handle || _handle) || (typeof fd === 'number' && fd >= 0)
}

/** True for a server or socket of any stack, also of another copy of Putnext. */
const overrides = (object: object, base: object, method: string): boolean =>
  Reflect.get(object, method) !== Reflect.get(base, method)

/**
 * @param onServer - called with the listener of a program's server, each time that it listens
 * @returns a function that gives Node's modules their sockets back
 * @throws StackError `ERR_ALREADY` if another stack is behind them
 */
export function interceptNodeSockets(host: SocketHost, onServer: (server: Server) => void): () => void {
  if (isInstalled)
    throw new StackError('ERR_ALREADY', 'another node of this process runs a program already', {
      hint: 'give each node with "services.app" a process of its own',
    })
  isInstalled = true
  const undo: (() => void)[] = []
  const set = (object: object, key: string, value: unknown): void => {
    const old: unknown = Reflect.get(object, key)
    Reflect.set(object, key, value)
    undo.push(() => Reflect.set(object, key, old))
  }
  routeSockets({
    hostOf: options => (isForKernel(options) ? undefined : host),
    refuse: calls => coded(Error, 'ENOTSUP', `in "services.app" ${calls}: use "putnext run"`),
    onServer,
    set,
  })
  set(dgram, 'Socket', dgramOn(host).Socket)
  set(net, 'Stream', net.Socket)
  const Bound = Reflect.get(net, 'BoundSocket') as (new (options?: Options) => object) | undefined
  if (Bound !== undefined) set(net, 'BoundSocket', new Proxy(Bound, { construct: bindPathOnly }))
  syncBuiltinESMExports()
  return () => {
    for (const step of undo.splice(0)) step()
    syncBuiltinESMExports()
    isInstalled = false
  }
}

/** A `net.BoundSocket` with a port would take it on the machine's network. */
function bindPathOnly(
  Bound: new (options?: Options) => object,
  [options]: [Options?],
  target: NewableFunction,
): object {
  if (isForKernel({ ...options })) return Reflect.construct(Bound, [options], target)
  throw coded(
    Error,
    'ENOTSUP',
    'in "services.app" net.BoundSocket cannot bind a port: pass the port to listen()',
  )
}

/** Replaces the functions of Node that open sockets. */
export function routeSockets({ hostOf, onServer, refuse, set }: SocketRoutes): void {
  /** @param replacement - returns undefined for a call that is the kernel's */
  const replace = (
    object: object,
    key: string,
    replacement: (args: never[], self: never, nodes: never) => unknown,
  ): void => {
    const nodes = Reflect.get(object, key) as Call
    set(object, key, function (this: never, ...args: never[]) {
      return replacement(args, this, nodes as never) ?? nodes.apply(this, args)
    })
  }

  replace(net.Server.prototype, 'listen', (args, server: NodeServer, listen: net.Server['listen']) => {
    if (server.listening) return undefined
    // Each call chooses anew between the stack and the kernel.
    if (routedListens.has(server._listen2)) Reflect.deleteProperty(server, '_listen2')
    const host = !overrides(server, net.Server.prototype, '_listen2') && hostOf(parseOptions(args))
    if (!host) return undefined
    const listener = new Server(host)
    onServer?.(listener)
    listener[SERVE](server, true)
    routedListens.add(server._listen2)
    listener[LISTEN](server, listen, args)
    return server
  })
  const open = (args: never[]): Socket | undefined => {
    const host = hostOf(parseOptions(args))
    return host && connect(host, ...(args as [never]))
  }
  replace(net, 'connect', open)
  replace(net, 'createConnection', open)
  replace(tls.TLSSocket.prototype, '_wrapHandle', ([, handle], socket: tls.TLSSocket, wrap: WrapHandle) => {
    const { pipe } = Reflect.get(socket, '_tlsOptions') as Options
    const host = handle || pipe ? undefined : hostOf({})
    return host && wrapOnStack(host, socket, wrap)
  })
  replace(dgram, 'createSocket', args => {
    const host = hostOf({})
    return host && createSocket(host, ...(args as [never]))
  })
  set(net, 'Socket', socketClass(hostOf))
  replace(NodeSocket.prototype, 'connect', (args, socket: net.Socket) => {
    if (
      !hostOf(parseOptions(args)) ||
      isOnStack(socket) ||
      overrides(socket, NodeSocket.prototype, '_writeGeneric')
    )
      return undefined
    return socket.destroy(refuse('only net.connect, tls.connect and new net.Socket() connect'))
  })
}

/** Node's own classes call `net.Socket` without `new`, and programs ask it with `instanceof`; both stay as they are. */
function socketClass(hostOf: SocketRoutes['hostOf']): object {
  const proxy: object = new Proxy(NodeSocket, {
    construct: (_class, [options]: [net.SocketConstructorOpts?], target): object => {
      if (target !== proxy) return Reflect.construct(NodeSocket, [options], target)
      const host = hostOf(typeof options === 'number' ? { fd: options } : { ...options })
      return host ? new Socket(host, options as never) : new NodeSocket(options)
    },
  })
  return proxy
}
