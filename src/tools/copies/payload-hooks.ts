/** Counts the payload of Putnext's sockets in the table, and marks the kernel's sockets that carry none. */
import { Socket as DatagramSocket } from 'node:dgram'
import { fstatSync } from 'node:fs'
import { Socket } from 'node:net'
import type { PayloadCounts, PayloadWatcher, WatchedSocket } from '../../stack/base/payload.ts'
import type { CountingLibrary } from './library.ts'
import { replace } from './replace.ts'

/** Number of servers that a thread tells apart. Each takes a row of the table. */
const SERVERS_MAX = 512

interface NodeSocket {
  once(event: string, listener: () => void): void
}

/** `node:dgram` keeps its handle under a symbol, and its `_handle` is deprecated. */
function descriptorOf(socket: object): number {
  const state = Object.getOwnPropertySymbols(socket).find(({ description }) => description === 'state symbol')
  const handle = state === undefined ? Reflect.get(socket, '_handle') : Reflect.get(socket, state).handle
  return handle?.fd ?? -1
}

export class PayloadHooks implements PayloadWatcher {
  private readonly counting: CountingLibrary
  private readonly rows = new Map<string, number>()
  private readonly carriers = new WeakSet<object>()
  /** Each check lives as long as its stack. */
  private readonly checkOfStack = new WeakMap<object, () => boolean>()
  private readonly checks = new Set<WeakRef<() => boolean>>()
  private hasWrapped = false

  constructor(counting: CountingLibrary) {
    this.counting = counting
  }

  socket({ isHosted, options, state }: WatchedSocket, totals: PayloadCounts): PayloadCounts {
    // The node of an attached program counts the same bytes, and so does the kernel for a host on its sockets.
    const group = isHosted ? 'hosted' : 'putnext'
    const { connect, accept } = (options ?? {}) as { connect?: unknown; accept?: unknown }
    let hop: number | null | undefined
    const findHop = (): number | null => {
      const { local, remote } = state as Partial<
        Record<'local' | 'remote', { address: string; port: number }>
      >
      if (!(connect || accept) || this.rows.size >= SERVERS_MAX) return null
      const [kind, server] = connect ? ['calls', remote] : ['serves', local]
      return this.rowOf(`${kind}\n${group}\n${server?.address} ${server?.port}`)
    }
    const counter = (direction: 'sent' | 'received'): PropertyDescriptor => {
      const row = this.rowOf(`traffic\n${group}\n${direction}`)
      const name = `bytes-${direction}` as const
      const set = (next: number): void => {
        if (hop === undefined) hop = findHop()
        this.counting.add(row, next - totals[name])
        if (hop !== null) this.counting.add(hop, next - totals[name])
        totals[name] = next
      }
      return { get: () => totals[name], set }
    }
    return Object.create(null, { 'bytes-sent': counter('sent'), 'bytes-received': counter('received') })
  }

  modules(stack: object, isRunning: () => boolean): void {
    if (this.checkOfStack.has(stack)) return
    this.checkOfStack.set(stack, isRunning)
    this.checks.add(new WeakRef(isRunning))
    if (this.hasWrapped) return
    this.hasWrapped = true
    this.markCallers(DatagramSocket.prototype, ['bind', 'send'])
    this.markCallers(Socket.prototype, ['connect', 'write'])
  }

  carrier(socket: object | number): void {
    const fd = typeof socket === 'number' ? socket : descriptorOf(socket)
    if (fd >= 0) this.counting.rowOf(`carrier\n${fstatSync(fd).ino}`)
  }

  private rowOf(key: string): number {
    if (!this.rows.has(key)) this.rows.set(key, this.counting.rowOf(key))
    return this.rows.get(key)!
  }

  private isModuleRunning(): boolean {
    for (const check of this.checks) {
      const isRunning = check.deref()
      if (isRunning === undefined) this.checks.delete(check)
      else if (isRunning()) return true
    }
    return false
  }

  /** A socket of Node is a module's own if the module's code calls one of these methods. */
  private markCallers(prototype: object, names: readonly string[]): void {
    for (const name of names)
      replace(prototype, name, (original, socket, args) => {
        if (!this.carriers.has(socket) && this.isModuleRunning()) {
          this.carriers.add(socket)
          this.carrier(socket)
          for (const event of ['listening', 'connect'])
            (socket as NodeSocket).once(event, () => this.carrier(socket))
        }
        return Reflect.apply(original, socket, args)
      })
  }
}
