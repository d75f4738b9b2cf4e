/**
 * TCP for an unmodified program. Node's sockets keep their handles, but each gets one end of an in-process socket pair
 * instead of a kernel TCP socket. So `net`, `tls`, `http`, `http2` and everything built on them work unchanged.
 */
import { AsyncResource } from 'node:async_hooks'
import { ERRNO } from '../../host/host-error.ts'
import type { RelayLink } from './link.ts'
import type { AddressAndPort } from './messages.ts'
import {
  bindingOf,
  fillName,
  type NameOut,
  type NodeConnectRequest,
  type NodeTcpHandle,
  ownerOf,
  replaceMethods,
  uvStatus,
} from './node-handles.ts'

interface State {
  readonly id: number
  local: AddressAndPort | null
  remote: AddressAndPort | null
  isOnly6: boolean
  isListening: boolean
  typeOfService: number
  /**
   * Whether the handle keeps the program running: until it has a descriptor, or for as long as it listens. `unref()`
   * turns this off.
   */
  holds: boolean
  isRefed: boolean
  /** Completion callback of a pending connect. */
  done: ((status: number) => void) | null
  /** Keeps the port open while the server is shared with another process; null if it is not shared. */
  reservation: Reservation | null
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
  /** False if the sender could not bind the port, in which case `listen` fails in the receiver too. */
  readonly isOpen: boolean
}

const DEFAULT_BACKLOG = 511

export interface TcpPart {
  /** Prepares to pass a connection to another process. @returns its addresses, or null if it is not on the node */
  handOver(handle: object): Ends | null
  /**
   * Prepares to pass a server to another process. Call `done` once it has arrived. @returns null if it is not on the
   * node
   */
  share(handle: object): { readonly server: SharedServer; done(): void } | null
  adopt(server: SharedServer): NodeTcpHandle
}

export function leadTcp(link: RelayLink): TcpPart {
  const { TCP, constants } = bindingOf('tcp_wrap')
  const own = TCP.prototype
  const base = { ...methodsOf(own) }
  const states = new WeakMap<NodeTcpHandle, State>()
  const handles = new Map<number, NodeTcpHandle>()

  const begin = (handle: NodeTcpHandle, id = link.newId()): State => {
    const state: State = {
      ...{ id, local: null, remote: null, isOnly6: false, isListening: false, typeOfService: 0 },
      ...{ holds: false, isRefed: true, done: null, reservation: null },
    }
    states.set(handle, state)
    handles.set(id, handle)
    return state
  }
  const stateOf = (handle: NodeTcpHandle): State => states.get(handle) ?? begin(handle)
  const hold = (state: State, holds: boolean): void => {
    // Like a libuv request, an attempt to connect keeps the program running even after `unref()`.
    const wants = holds && (state.isRefed || state.done !== null)
    if (wants === state.holds) return
    state.holds = wants
    if (wants) link.hold()
    else link.release()
  }
  const connect = (
    handle: NodeTcpHandle,
    request: NodeConnectRequest,
    to: AddressAndPort,
    family: 4 | 6,
  ): number => {
    const state = stateOf(handle)
    state.remote = to
    // Keep the async context, so that a request can be traced through its callbacks.
    state.done = AsyncResource.bind((status: number) =>
      request.oncomplete(status, handle, request, true, true),
    )
    hold(state, true)
    link.post({ kind: 'connect', id: state.id, to, from: state.local, family })
    return 0
  }
  const finish = (state: State, status: number): void => {
    const { done } = state
    state.done = null
    done?.(status)
    hold(state, false)
  }

  const listen = (state: State, id: number, backlog: number, joins: boolean, onlyHolds: boolean): number => {
    const at = state.local ?? { address: '::', port: 0 }
    const { status, value } = link.ask({
      kind: 'listen',
      id,
      at,
      isOnly6: state.isOnly6,
      backlog,
      joins,
      onlyHolds,
    })
    if (value !== null) state.local = { ...at, port: value }
    return status
  }
  const reserve = (state: State, joins: boolean): void => {
    const id = link.newId()
    if (listen(state, id, DEFAULT_BACKLOG, joins, true) === 0) state.reservation = { id, users: 1 }
  }
  const release = (reservation: Reservation | null): void => {
    if (reservation !== null && --reservation.users === 0) link.post({ kind: 'close', id: reservation.id })
  }
  const isOfKernel = (handle: NodeTcpHandle): boolean => !states.get(handle)?.remote && handle.fd >= 0

  replaceMethods(own, isOfKernel, {
    setTypeOfService(this: NodeTcpHandle, value: number) {
      const state = stateOf(this)
      state.typeOfService = value
      link.post({ kind: 'typeOfService', id: state.id, value })
      return 0
    },
    getTypeOfService(this: NodeTcpHandle) {
      return stateOf(this).typeOfService
    },
    bind(this: NodeTcpHandle, address: string, port: number) {
      stateOf(this).local = { address, port }
      return 0
    },
    bind6(this: NodeTcpHandle, address: string, port: number, flags: number) {
      const state = stateOf(this)
      state.local = { address, port }
      state.isOnly6 = (flags & UV_TCP_IPV6ONLY) !== 0
      return 0
    },
    listen(this: NodeTcpHandle, backlog: number) {
      const state = stateOf(this)
      if (state.isListening) return 0
      const status = listen(state, state.id, backlog || DEFAULT_BACKLOG, state.reservation !== null, false)
      if (status !== 0) return status
      state.isListening = true
      hold(state, true)
      return 0
    },
    connect(this: NodeTcpHandle, request: NodeConnectRequest, address: string, port: number) {
      return connect(this, request, { address, port }, 4)
    },
    connect6(this: NodeTcpHandle, request: NodeConnectRequest, address: string, port: number) {
      return connect(this, request, { address, port }, 6)
    },
    getsockname(this: NodeTcpHandle, out: NameOut) {
      const { local } = stateOf(this)
      return local === null ? -ERRNO.EBADF : fillName(local, out)
    },
    getpeername(this: NodeTcpHandle, out: NameOut) {
      const { remote } = stateOf(this)
      return remote === null ? -ERRNO.ENOTCONN : fillName(remote, out)
    },
    setNoDelay(this: NodeTcpHandle, isOn: boolean) {
      link.post({ kind: 'noDelay', id: stateOf(this).id, isOn: Boolean(isOn), delayMs: 0 })
      return 0
    },
    setKeepAlive(this: NodeTcpHandle, isOn: boolean, seconds: number) {
      link.post({ kind: 'keepAlive', id: stateOf(this).id, isOn, delayMs: seconds * 1_000 })
      return 0
    },
    reset(this: NodeTcpHandle, done?: () => void) {
      // Wait for the answer, or the relay might see the descriptor close first and close the connection gracefully.
      link.ask({ kind: 'reset', id: stateOf(this).id })
      this.close(done)
      return 0
    },
    close(this: NodeTcpHandle, done?: () => void) {
      const state = states.get(this)
      if (state !== undefined && handles.delete(state.id)) {
        // An established connection needs no order: the relay sees its descriptor close.
        if (state.isListening || state.done !== null) link.post({ kind: 'close', id: state.id })
        release(state.reservation)
        hold(state, false)
      }
      base.close.call(this, done)
    },
    ref(this: NodeTcpHandle) {
      const state = stateOf(this)
      state.isRefed = true
      hold(state, state.isListening || state.done !== null)
      base.ref.call(this)
    },
    unref(this: NodeTcpHandle) {
      const state = stateOf(this)
      state.isRefed = false
      hold(state, state.done !== null)
      base.unref.call(this)
    },
  })

  /** @returns 0 or a negative errno; an unwanted descriptor is closed */
  const take = (handle: NodeTcpHandle | undefined, fd: number): number => {
    if (handle !== undefined) return base.open.call(handle, fd)
    const unwanted = new TCP(constants.SOCKET)
    base.open.call(unwanted, fd)
    base.close.call(unwanted)
    return -ERRNO.ECANCELED
  }

  process.on('exit', () => {
    // Close the descriptors, so that the relay sees EOF after the written data.
    for (const handle of handles.values()) base.close.call(handle)
  })

  /** Reports a connection's failure once the program has read the preceding data or has stopped reading. */
  const fail = (id: number, code: string, bytesBefore: number): void => {
    const handle = handles.get(id)
    if (handle !== undefined && handle.bytesRead > bytesBefore)
      // Check again after two turns, which include a poll phase.
      return void setImmediate(bytes => setImmediate(fail, id, code, bytes), handle.bytesRead)
    if (handle !== undefined) ownerOf(handle)?.destroy(readError(code))
    link.post({ kind: 'close', id })
  }

  link.onNews(news => {
    if (news.kind === 'connected') {
      const handle = handles.get(news.id)
      const status = take(handle, news.fd)
      if (handle === undefined) return
      const state = stateOf(handle)
      state.local = news.local
      state.remote = news.remote
      finish(state, status)
    } else if (news.kind === 'accepted') {
      const listener = handles.get(news.listener)
      if (listener?.onconnection === undefined) {
        // The server was closed meanwhile. Reset the unaccepted connection, as the kernel would.
        link.ask({ kind: 'reset', id: news.id })
        return void take(undefined, news.fd)
      }
      const handle = new TCP(constants.SOCKET)
      const state = begin(handle, news.id)
      state.local = news.local
      state.remote = news.remote
      listener.onconnection(take(handle, news.fd), handle)
    } else if (news.kind === 'broken') {
      const handle = handles.get(news.id)
      const state = handle && stateOf(handle)
      if (state?.isListening) handle!.onconnection?.(uvStatus(news.code), undefined)
      else if (state?.done) finish(state, uvStatus(news.code))
      else if (news.isConnection) fail(news.id, news.code, -1)
    }
  })

  return {
    handOver(handle) {
      const { id, local, remote } = states.get(handle as NodeTcpHandle) ?? {}
      if (id === undefined || !local || !remote) return null
      link.post({ kind: 'give', id })
      return { local, remote }
    },
    share(handle) {
      const state = states.get(handle as NodeTcpHandle)
      if (!state?.local || state.remote !== null || !handles.has(state.id)) return null
      if (state.reservation === null) reserve(state, state.isListening)
      const { local, isOnly6, reservation } = state
      if (reservation !== null) reservation.users++
      return {
        server: { at: local, isOnly6, isOpen: reservation !== null },
        done: () => release(reservation),
      }
    },
    adopt({ at, isOnly6, isOpen }) {
      const handle = new TCP(constants.SERVER)
      const state = Object.assign(begin(handle), { local: at, isOnly6 })
      if (isOpen) reserve(state, true)
      return handle
    },
  }
}

const UV_TCP_IPV6ONLY = 1

const readError = (code: string): Error =>
  Object.assign(new Error(`read ${code}`), { errno: uvStatus(code), code, syscall: 'read' })

/** Saves the original methods, including inherited ones, before they are replaced. */
function methodsOf({
  open,
  close,
  ref,
  unref,
}: NodeTcpHandle): Pick<NodeTcpHandle, 'open' | 'close' | 'ref' | 'unref'> {
  return { open, close, ref, unref }
}
