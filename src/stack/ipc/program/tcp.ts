/**
 * TCP for an unmodified program. Node's sockets keep their handles, but each gets one end of an in-process socket pair
 * instead of a kernel TCP socket. So `net`, `tls`, `http`, `http2` and everything built on them work unchanged.
 */
import { AsyncResource } from 'node:async_hooks'
import { threadId } from 'node:worker_threads'
import { ERRNO } from '../../host/host-error.ts'
import { uvStatus } from '../../socket/errors.ts'
import type { RelayLink } from './link.ts'
import type { AddressAndPort, Listen, RelayNotice } from './messages.ts'
import {
  bindingOf,
  canonicalAddress,
  failRead,
  fillName,
  type HandleMethods,
  type NameOut,
  type NodeConnectRequest,
  type NodeTcpHandle,
  replaceMethods,
} from './node-handles.ts'

class State {
  readonly id: number
  local: AddressAndPort | null = null
  remote: AddressAndPort | null = null
  isOnly6 = false
  /** With `reusePort`: the name by which the node distinguishes this socket from the others on its port. */
  listenerName: string | null = null
  /** Id under which the node keeps the port, from the first question for it until `listen` or `connect`; or null. */
  bindingId: number | null = null
  isListening = false
  typeOfService = 0
  /**
   * Whether the handle keeps the program running: until it has a descriptor, or for as long as it listens. `unref()`
   * turns this off.
   */
  holds = false
  isRefed = true
  /** Completion callback of a pending connect. */
  done: ((status: number) => void) | null = null
  /** Keeps the port open while the server is shared with another process; null if it is not shared. */
  reservation: Reservation | null = null

  constructor(id: number) {
    this.id = id
  }
}

/** A listener that accepts nothing. It queues connections while the server is being passed to another process. */
interface Reservation {
  readonly id: number
  /** Reference count: the handle plus each unacknowledged message that carries it. */
  users: number
}

/** Both ends of a connection. */
export interface Ends {
  readonly local: AddressAndPort
  readonly remote: AddressAndPort
}

/** A server, as it is passed to another process. */
export interface SharedServer {
  readonly at: AddressAndPort
  readonly isOnly6: boolean
  readonly listenerName: string | null
  /** False if the sender could not bind the port, in which case `listen` fails in the receiver too. */
  readonly isOpen: boolean
}

const DEFAULT_BACKLOG = 511
const UV_TCP_IPV6ONLY = 1
const UV_TCP_REUSEPORT = 2
/** The bits of the type of service that TCP keeps for itself. */
const ECN_BITS = 3

export function interceptTcp(link: RelayLink): ProgramTcp {
  const tcp = new ProgramTcp(link)
  const own: NodeTcpHandle = tcp.binding.TCP.prototype
  const { close, ref, unref } = own
  replaceMethods(own, handle => tcp.isKernelHandle(handle), {
    ...addressMethods(tcp),
    setTypeOfService(value: number) {
      const state = tcp.stateOf(this)
      state.typeOfService = value & ~ECN_BITS
      link.post({ kind: 'typeOfService', id: state.id, value })
      return 0
    },
    getTypeOfService() {
      return tcp.stateOf(this).typeOfService
    },
    setNoDelay(isOn: boolean) {
      link.post({ kind: 'noDelay', id: tcp.stateOf(this).id, isOn: Boolean(isOn) })
      return 0
    },
    setKeepAlive(isOn: boolean, delaySeconds: number, intervalSeconds?: number, count?: unknown) {
      const intervalMs = intervalSeconds === undefined ? undefined : intervalSeconds * 1_000
      const probes = typeof count === 'number' ? count : undefined
      link.post({
        kind: 'keepAlive',
        id: tcp.stateOf(this).id,
        args: [isOn, delaySeconds * 1_000, intervalMs, probes],
      })
      return 0
    },
    reset(done?: () => void) {
      // Wait for the answer, or the relay might see the descriptor close first and close the connection gracefully.
      link.requestSync({ kind: 'reset', id: tcp.stateOf(this).id })
      this.close(done)
      return 0
    },
    close(done?: () => void) {
      tcp.remove(this)
      close.call(this, done)
    },
    ref() {
      const state = tcp.stateOf(this)
      state.isRefed = true
      tcp.hold(state, state.isListening || state.done !== null)
      ref.call(this)
    },
    unref() {
      const state = tcp.stateOf(this)
      state.isRefed = false
      tcp.hold(state, state.done !== null)
      unref.call(this)
    },
  })
  process.on('exit', () => tcp.closeAll())
  link.onNotice(update => tcp.onNotice(update))
  return tcp
}

const addressMethods = (tcp: ProgramTcp): HandleMethods<NodeTcpHandle> => ({
  bind(address: string, port: number, flags = 0) {
    return tcp.bind(this, address, port, flags & ~UV_TCP_IPV6ONLY)
  },
  bind6(address: string, port: number, flags = 0) {
    return tcp.bind(this, address, port, flags)
  },
  listen(backlog: number) {
    return tcp.listen(this, backlog)
  },
  connect(request: NodeConnectRequest, address: string, port: number) {
    return tcp.connect(this, request, { address, port }, 4)
  },
  connect6(request: NodeConnectRequest, address: string, port: number) {
    return tcp.connect(this, request, { address, port }, 6)
  },
  getsockname(out: NameOut) {
    const state = tcp.stateOf(this)
    return state.local === null ? -ERRNO.EBADF : tcp.bindOnNode(state) || fillName(state.local, out)
  },
  getpeername(out: NameOut) {
    const { remote } = tcp.stateOf(this)
    return remote === null ? -ERRNO.ENOTCONN : fillName(remote, out)
  },
})

/** The program's TCP sockets on the node. */
export class ProgramTcp {
  private readonly link: RelayLink
  readonly binding = bindingOf('tcp_wrap')
  /** Node's own methods, saved before they are replaced. */
  private readonly base: Pick<NodeTcpHandle, 'open' | 'close'>
  private readonly states = new WeakMap<NodeTcpHandle, State>()
  private readonly handles = new Map<number, NodeTcpHandle>()
  /** Addresses that the node has accepted for a socket. */
  private readonly localAddresses = new Set(['0.0.0.0', '::'])

  constructor(link: RelayLink) {
    this.link = link
    const { open, close } = this.binding.TCP.prototype
    this.base = { open, close }
  }

  private begin(handle: NodeTcpHandle, id = this.link.newId()): State {
    const state = new State(id)
    this.states.set(handle, state)
    this.handles.set(id, handle)
    return state
  }

  stateOf(handle: NodeTcpHandle): State {
    return this.states.get(handle) ?? this.begin(handle)
  }

  isKernelHandle(handle: NodeTcpHandle): boolean {
    return !this.states.get(handle)?.remote && handle.fd >= 0
  }

  hold(state: State, holds: boolean): void {
    // Like a libuv request, an attempt to connect keeps the program running even after `unref()`.
    const wants = holds && (state.isRefed || state.done !== null)
    if (wants === state.holds) return
    state.holds = wants
    if (wants) this.link.hold()
    else this.link.release()
  }

  /** Takes no port yet: most sockets listen or connect next, which does that. */
  bind(handle: NodeTcpHandle, address: string, port: number, flags: number): number {
    // A flag that a later Node adds is refused, since ignoring it would change what the socket does.
    if ((flags & ~(UV_TCP_IPV6ONLY | UV_TCP_REUSEPORT)) !== 0) return -ERRNO.ENOTSUP
    if (this.lacksAddress(address)) return -ERRNO.EADDRNOTAVAIL
    const state = this.stateOf(handle)
    state.local = { address: canonicalAddress(address), port }
    state.isOnly6 = (flags & UV_TCP_IPV6ONLY) !== 0
    state.listenerName = (flags & UV_TCP_REUSEPORT) === 0 ? null : `${process.pid} ${threadId} ${state.id}`
    return 0
  }

  private lacksAddress(address: string): boolean {
    if (this.localAddresses.has(address)) return false
    const trial = Object.assign(new State(0), { local: { address, port: 0 } })
    const status = this.bindOnNode(trial)
    this.unbind(trial)
    if (status === 0) this.localAddresses.add(address)
    return status === -ERRNO.EADDRNOTAVAIL
  }

  connect(handle: NodeTcpHandle, request: NodeConnectRequest, to: AddressAndPort, family: 4 | 6): number {
    const state = this.stateOf(handle)
    state.remote = to
    const done = (status: number): void => request.oncomplete(status, handle, request, true, true)
    // Keep the async context, so that a request can be traced through its callbacks.
    state.done = AsyncResource.bind(done)
    this.hold(state, true)
    this.link.post({ kind: 'connect', id: state.id, to, from: state.local, family })
    return 0
  }

  private finish(state: State, status: number): void {
    const { done } = state
    state.done = null
    this.unbind(state)
    done?.(status)
    this.hold(state, false)
  }

  listen(handle: NodeTcpHandle, backlog: number): number {
    const state = this.stateOf(handle)
    if (state.isListening) return 0
    const status = this.openPort(state, state.id, state.reservation === null ? {} : { joins: true }, backlog)
    this.unbind(state)
    if (status !== 0) return status
    state.isListening = true
    this.hold(state, true)
    return 0
  }

  /**
   * Gives a socket that is only bound its port, as `net.BoundSocket` needs it. Like libuv, this reports a port in use
   * when the socket's name is asked for.
   */
  bindOnNode(state: State): number {
    const hasPort = state.isListening || state.remote !== null || state.reservation !== null
    if (hasPort || state.bindingId !== null) return 0
    const id = this.link.newId()
    const status = this.openPort(state, id, { onlyBinds: true })
    if (status === 0) state.bindingId = id
    return status
  }

  private unbind(state: State): void {
    if (state.bindingId !== null) this.link.post({ kind: 'close', id: state.bindingId })
    state.bindingId = null
  }

  private openPort(state: State, id: number, use: Listen['sharing'], backlog = 0): number {
    const at = state.local ?? { address: '::', port: 0 }
    const { isOnly6, listenerName } = state
    const sharing = listenerName === null ? use : { ...use, reusePort: true, listenerName }
    const { status, value } = this.link.requestSync({
      kind: 'listen',
      id,
      at,
      isOnly6,
      backlog: backlog || DEFAULT_BACKLOG,
      sharing,
    })
    if (value !== null) state.local = { ...at, port: value }
    return status
  }

  private reserve(state: State, joins: boolean): void {
    const id = this.link.newId()
    if (this.openPort(state, id, { joins, onlyHolds: true }) === 0) state.reservation = { id, users: 1 }
  }

  private release(reservation: Reservation | null): void {
    if (reservation !== null && --reservation.users === 0)
      this.link.post({ kind: 'close', id: reservation.id })
  }

  remove(handle: NodeTcpHandle): void {
    const state = this.states.get(handle)
    if (state === undefined || !this.handles.delete(state.id)) return
    // An established connection needs no order: the relay sees its descriptor close.
    if (state.isListening || state.done !== null) this.link.post({ kind: 'close', id: state.id })
    this.unbind(state)
    this.release(state.reservation)
    this.hold(state, false)
  }

  /** Closes the descriptors, so that the relay sees EOF after the written data. */
  closeAll(): void {
    for (const handle of this.handles.values()) this.base.close.call(handle)
  }

  /** @returns 0 or a negative errno; an unwanted descriptor is closed */
  private attachFd(handle: NodeTcpHandle | undefined, fd: number): number {
    if (handle !== undefined) return this.base.open.call(handle, fd)
    const unwanted = new this.binding.TCP(this.binding.constants.SOCKET)
    this.base.open.call(unwanted, fd)
    this.base.close.call(unwanted)
    return -ERRNO.ECANCELED
  }

  /** Reports a connection's failure once the program has read the preceding data or has stopped reading. */
  private fail(id: number, code: string, bytesBefore: number): void {
    const handle = this.handles.get(id)
    if (handle !== undefined && handle.bytesRead > bytesBefore)
      // Check again after two turns, which include a poll phase.
      return void setImmediate(bytes => setImmediate(() => this.fail(id, code, bytes)), handle.bytesRead)
    if (handle !== undefined) failRead(handle, uvStatus(code))
    this.link.post({ kind: 'close', id })
  }

  onNotice(update: RelayNotice): void {
    if (update.kind === 'connected') {
      const handle = this.handles.get(update.id)
      const status = this.attachFd(handle, update.fd)
      if (handle === undefined) return
      const state = this.stateOf(handle)
      state.local = update.local
      state.remote = update.remote
      this.finish(state, status)
    } else if (update.kind === 'accepted') {
      const listener = this.handles.get(update.listener)
      if (listener?.onconnection === undefined) {
        // The server was closed meanwhile. Reset the unaccepted connection, as the kernel would.
        this.link.requestSync({ kind: 'reset', id: update.id })
        return void this.attachFd(undefined, update.fd)
      }
      const handle = new this.binding.TCP(this.binding.constants.SOCKET)
      const state = this.begin(handle, update.id)
      state.local = update.local
      state.remote = update.remote
      listener.onconnection(this.attachFd(handle, update.fd), handle)
    } else if (update.kind === 'broken') {
      const handle = this.handles.get(update.id)
      const state = handle && this.stateOf(handle)
      if (state?.isListening) handle!.onconnection?.(uvStatus(update.code), undefined)
      else if (state?.done) this.finish(state, uvStatus(update.code))
      else if (update.isConnection) this.fail(update.id, update.code, -1)
    }
  }

  /** Prepares to pass a connection to another process. @returns its addresses, or null if it is not on the node */
  handOver(handle: object): Ends | null {
    const { id, local, remote } = this.states.get(handle as NodeTcpHandle) ?? {}
    if (id === undefined || !local || !remote) return null
    this.link.post({ kind: 'give', id })
    return { local, remote }
  }

  /**
   * Prepares to pass a server to another process. Call `done` once it has arrived.
   * @returns null if it is not on the node
   */
  share(handle: object): { readonly server: SharedServer; done(): void } | null {
    const state = this.states.get(handle as NodeTcpHandle)
    if (!state?.local || state.remote !== null || !this.handles.has(state.id)) return null
    if (state.reservation === null) this.reserve(state, state.isListening)
    const { local, isOnly6, listenerName, reservation } = state
    if (reservation !== null) reservation.users++
    const server = { at: local, isOnly6, listenerName, isOpen: reservation !== null }
    return { server, done: () => this.release(reservation) }
  }

  adopt({ at, isOnly6, listenerName = null, isOpen }: SharedServer): NodeTcpHandle {
    const handle = new this.binding.TCP(this.binding.constants.SERVER)
    const state = Object.assign(this.begin(handle), { local: at, isOnly6, listenerName })
    if (isOpen) this.reserve(state, true)
    return handle
  }
}
