/**
 * The control port of a node that shares its process: it refuses unsafe requests, and is silent during a pause. A
 * capture's `file` must not be a named pipe, because its reader could hold up all nodes.
 */
import type { Server } from 'node:http'
import type { Socket } from 'node:net'
import type { Machine } from '../../stack/machine/machine.ts'
import type { NodeConfig } from '../config/schema.ts'
import type { ControlGate } from '../control/context.ts'
import { checkSharedRequest } from './sharing.ts'

/** Connections that may wait during a pause, as many as in the backlog of a stopped process. */
const BACKLOG = 511
/** Interval between checks for clients that send no request, in ms. Each check of each node wakes the process. */
const SLOW_CLIENTS_MS = 30_000
/** The events by which a server takes on work. */
const WORK_EVENTS = ['connection', 'request', 'upgrade']

export class SharedControl implements ControlGate {
  readonly checkConfig: (file: unknown) => Promise<NodeConfig>
  onRequest: (() => void) | null = null
  private readonly node: string
  private readonly machine: Machine
  private readonly sharesModules: boolean
  private readonly sockets = new Set<Socket>()
  private server: Server | null = null
  private connectionsMax = 0
  /** The work that the pause holds back, in order. */
  private held: (() => void)[] = []

  constructor(
    node: string,
    machine: Machine,
    checkConfig: ControlGate['checkConfig'],
    sharesModules: boolean,
  ) {
    this.sharesModules = sharesModules
    this.node = node
    this.machine = machine
    this.checkConfig = checkConfig
  }

  admit(path: string, body: unknown): void {
    checkSharedRequest(this.node, path, body, this.sharesModules)
  }

  attach(server: Server): void {
    this.server = server
    this.connectionsMax = server.maxConnections
    Object.assign(server, { connectionsCheckingInterval: SLOW_CLIENTS_MS })
    const emit = server.emit.bind(server) as (name: string, ...args: unknown[]) => boolean
    server.emit = (name: string, ...args: unknown[]): boolean => {
      const socket = name === 'connection' ? this.adopt(args[0] as Socket) : null
      if (name === 'request') this.onRequest?.()
      if (!this.machine.isPaused || !WORK_EVENTS.includes(name)) return emit(name, ...args)
      this.held.push(() => {
        if (socket?.destroyed) return
        emit(name, ...args)
        socket?.resume()
      })
      return true
    }
    this.syncPause()
  }

  /** Holds back a connection's output during a pause. `cork` would not do: the end of a response undoes it. */
  private adopt(socket: Socket): Socket {
    this.sockets.add(socket)
    socket.once('close', () => this.sockets.delete(socket))
    for (const name of ['_write', '_writev', '_final'] as const) {
      const method = socket[name] as (...args: unknown[]) => void
      socket[name] = (...args: unknown[]): void => {
        if (this.machine.isPaused) this.held.push(() => method.apply(socket, args))
        else method.apply(socket, args)
      }
    }
    return socket
  }

  /** Call it after the machine has paused or resumed. */
  syncPause(): void {
    const isPaused = this.machine.isPaused === true
    const maxConnections = this.connectionsMax + (isPaused ? BACKLOG : 0)
    if (this.server !== null) Object.assign(this.server, { pauseOnConnect: isPaused, maxConnections })
    if (!isPaused) for (const work of this.held.splice(0)) work()
  }

  /** Closes all connections without another byte, as the death of a process does. */
  destroyAll(): void {
    this.held = []
    for (const socket of this.sockets) socket.destroy()
  }
}
