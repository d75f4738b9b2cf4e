/**
 * Puts a stack behind `node:net`, `node:tls` and `node:dgram` of this thread, and so behind `node:http`, `fetch` and
 * all that is built on them. Unix sockets and descriptors stay the kernel's.
 */
import dgram from 'node:dgram'
import http from 'node:http'
import { syncBuiltinESMExports } from 'node:module'
import net from 'node:net'
import tls from 'node:tls'
import { StackError } from '../base/errors.ts'
import { isOnKernel } from '../base/on-kernel.ts'
import { createSocket, dgramOn } from './dgram.ts'
import { coded } from './errors.ts'
import type { SocketHost } from './host.ts'
import { connect, connectTls, Server, Socket, serve } from './net.ts'
import { readCall } from './net-arguments.ts'

type Call = (this: never, ...args: never[]) => unknown
type Options = Readonly<Record<string, unknown>>

const NodeSocket = net.Socket
let isTaken = false

/** Node passes arguments that it has read already as a list. */
const optionsOf = (args: readonly unknown[]): Options =>
  readCall<Options>(Array.isArray(args[0]) ? args[0] : args).options

const isForKernel = ({ path, fd, handle, _handle }: Options): boolean =>
  isOnKernel() || Boolean(path || handle || _handle) || (typeof fd === 'number' && fd >= 0)

/** True for a server or socket of any stack, also of another copy of Putnext. */
const overrides = (object: object, base: object, method: string): boolean =>
  Reflect.get(object, method) !== Reflect.get(base, method)

/**
 * @param onServer - called with each of the program's servers when it first listens
 * @returns a function that gives Node's modules their sockets back
 * @throws StackError `ERR_ALREADY` if another stack is behind them
 */
export function putBehindNode(host: SocketHost, onServer: (server: Server) => void): () => void {
  if (isTaken)
    throw new StackError('ERR_ALREADY', 'another node of this process runs a program already', {
      hint: 'give each node with "services.app" a process of its own',
    })
  isTaken = true
  const undo: (() => void)[] = []
  const set = (object: object, key: string, value: unknown): void => {
    const old: unknown = Reflect.get(object, key)
    Reflect.set(object, key, value)
    undo.push(() => Reflect.set(object, key, old))
  }
  /** @param ours - returns undefined for a call that is the kernel's */
  const replace = (object: object, key: string, ours: (args: never[], self: never) => unknown): void => {
    const nodes = Reflect.get(object, key) as Call
    set(object, key, function (this: never, ...args: never[]) {
      return ours(args, this) ?? nodes.apply(this, args)
    })
  }

  replace(net.Server.prototype, 'listen', (args, server: net.Server) => {
    if (overrides(server, net.Server.prototype, '_listen2') || isForKernel(optionsOf(args))) return undefined
    const listener = new Server(host, { blockList: Reflect.get(server, 'blockList') })
    if (Reflect.get(server, '_unref') === true) listener.unref()
    onServer(listener)
    return serve(server, listener).listen(...(args as []))
  })
  const open = (args: never[]) =>
    isForKernel(optionsOf(args)) ? undefined : connect(host, ...(args as [never]))
  replace(net, 'connect', open)
  replace(net, 'createConnection', open)
  replace(http.Agent.prototype, 'createConnection', open)
  replace(tls, 'connect', args => connectSecurely(host, args))
  replace(dgram, 'createSocket', args =>
    isOnKernel() ? undefined : createSocket(host, ...(args as [never])),
  )
  set(dgram, 'Socket', dgramOn(host).Socket)
  set(net, 'Socket', socketClass(host))
  replace(NodeSocket.prototype, 'connect', refuseKernel)
  syncBuiltinESMExports()
  return () => {
    for (const step of undo.splice(0)) step()
    syncBuiltinESMExports()
    isTaken = false
  }
}

function connectSecurely(host: SocketHost, args: readonly unknown[]): tls.TLSSocket | undefined {
  const { options: first, callback } = readCall<Options>(args)
  const more = args.slice(1).find(arg => typeof arg === 'object' && arg !== null)
  const options: Options = { ...first, ...more }
  if (options['socket'] || isForKernel(options)) return undefined
  return connectTls(host, options, (callback ?? undefined) as (() => void) | undefined)
}

/** Node's own classes call `net.Socket` without `new`, and programs ask it with `instanceof`; both stay as they are. */
function socketClass(host: SocketHost): object {
  const proxy: object = new Proxy(NodeSocket, {
    construct: (_class, [options]: [net.SocketConstructorOpts?], target): object => {
      if (target !== proxy) return Reflect.construct(NodeSocket, [options], target)
      const isKernels = typeof options === 'number' || isForKernel({ ...options })
      return isKernels ? new NodeSocket(options) : new Socket(host, options as never)
    },
  })
  return proxy
}

/** A socket that was made in another way must not reach the machine's network unnoticed. */
function refuseKernel(args: readonly unknown[], socket: net.Socket): net.Socket | undefined {
  if (overrides(socket, NodeSocket.prototype, '_writeGeneric') || isForKernel(optionsOf(args)))
    return undefined
  const text =
    'in "services.app" only net.connect, tls.connect and new net.Socket() connect: use "putnext run"'
  return socket.destroy(coded(Error, 'ENOTSUP', text))
}
