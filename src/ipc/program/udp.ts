/** UDP for an unmodified program. Node's sockets keep their handles, but the handles have no descriptors. */
import { ERRNO } from '../../host/host-error.ts'
import { UDP_PAYLOAD_MAX_V4, UDP_PAYLOAD_MAX_V6 } from '../../transport/unitdata.ts'
import type { RelayLink } from './link.ts'
import {
  type AddressAndPort,
  type DatagramState,
  type FamilyNumber,
  GROUP_OPTIONS,
  QUEUED,
  QUEUED_MAX,
  queuedCost,
  type Send,
  UDP_OPTIONS,
  UDP_REUSEADDR,
  type UdpOption,
} from './messages.ts'
import {
  bindingOf,
  fillName,
  type NameOut,
  type NodeUdpHandle,
  replaceMethods,
  uvStatus,
} from './node-handles.ts'

export interface ReceivedDatagram {
  readonly data: Uint8Array
  readonly from: AddressAndPort
}

interface State {
  readonly id: number
  local: AddressAndPort | null
  remote: AddressAndPort | null
  /** Whether the socket keeps the program running while it receives. */
  holds: boolean
  isRefed: boolean
  isReceiving: boolean
  /** Reference count: the handle plus each message carrying it that another process has not acknowledged. */
  users: number
  sendBytes: number
  /** Shared with the relay: see {@link QUEUED}. */
  readonly queue: Int32Array
  /** Datagrams that arrived while the socket was not receiving. They count against the receive buffer. */
  readonly unread: ReceivedDatagram[]
}

/** A socket, as it is passed to another process. */
export interface SharedSocket {
  readonly state: DatagramState
  readonly receiveBytes: number
  readonly sendBytes: number
}

export interface UdpPart {
  /**
   * Prepares to pass a socket to another process. Call `done` once it has arrived, to get the datagrams received
   * meanwhile.
   * @returns null if the socket is not on the node
   */
  share(handle: object): { readonly socket: SharedSocket; done(): readonly ReceivedDatagram[] } | null
  adopt(socket: SharedSocket): NodeUdpHandle
  /** Delivers to an adopted socket the datagrams received during its transfer. */
  receive(handle: NodeUdpHandle, datagrams: readonly ReceivedDatagram[]): void
}

/** Linux's default size of both buffers, and the smallest sizes. */
const BUFFER_BYTES = 212_992
const RECEIVE_BYTES_MIN = 2_304
const SEND_BYTES_MIN = 4_608
const BUFFER_BYTES_MAX = 64 * 1024 * 1024
const INT_MAX = 0x7fff_ffff
const GROUPS: ReadonlySet<UdpOption> = new Set(GROUP_OPTIONS)
/** Added to the length that a send returns, to signal to Node that the datagram was sent synchronously. */
const SENT = 1
/** Time in ms for which a destination that the node accepted is cached, and the size of that cache. */
const ACCEPTED_MS = 1_000
const ACCEPTED_MAX = 4_096

export function leadUdp(link: RelayLink): UdpPart {
  const { UDP } = bindingOf('udp_wrap')
  const own = UDP.prototype
  const { close, ref, unref } = own
  const states = new WeakMap<NodeUdpHandle, State>()
  const handles = new Map<number, NodeUdpHandle>()
  /** Per socket and address, the time until which sends need not wait for the node. */
  const accepted = new Map<string, number>()

  const stateOf = (handle: NodeUdpHandle): State => {
    let state = states.get(handle)
    if (state === undefined) {
      const queue = new Int32Array(new SharedArrayBuffer(2 * Int32Array.BYTES_PER_ELEMENT))
      queue[QUEUED_MAX] = BUFFER_BYTES
      state = {
        ...{ id: link.newId(), local: null, remote: null, holds: false, isRefed: true, isReceiving: false },
        ...{ users: 1, sendBytes: BUFFER_BYTES, queue, unread: [] },
      }
      states.set(handle, state)
    }
    return state
  }
  const update = (handle: NodeUdpHandle, change: Partial<Pick<State, 'isRefed' | 'isReceiving'>>): State => {
    const state = Object.assign(stateOf(handle), change)
    const holds = state.isRefed && state.isReceiving
    if (holds && !state.holds) link.hold()
    if (!holds && state.holds) link.release()
    state.holds = holds
    return state
  }
  const release = (state: State): void => {
    if (--state.users === 0 && handles.delete(state.id)) link.post({ kind: 'close', id: state.id })
  }
  const open = (handle: NodeUdpHandle, wanted: DatagramState): number => {
    const state = stateOf(handle)
    if (state.local !== null) return -ERRNO.EINVAL
    const { status, value: port } = link.ask({
      kind: 'bind',
      id: state.id,
      state: wanted,
      queue: state.queue,
    })
    if (port === null) return status
    state.local = { ...wanted.at, port }
    state.remote = wanted.peer
    handles.set(state.id, handle)
    return 0
  }
  /**
   * Node passes any value as the port, even the callback of `bind(callback)`. Its own handle uses the low 16 bits of a
   * number.
   */
  const bind = (
    handle: NodeUdpHandle,
    address: string,
    port: unknown,
    flags: number,
    family: FamilyNumber,
  ): number =>
    open(handle, { at: { address, port: Number(port) & 0xffff }, family, flags, peer: null, settings: [] })
  const join = (handle: NodeUdpHandle, to: AddressAndPort | null): number => {
    const state = stateOf(handle)
    const { status, value: local } = link.ask({ kind: 'join', id: state.id, to })
    if (local !== null) Object.assign(state, { local, remote: to })
    return status
  }
  /** Sends a datagram and waits for the node's result, unless the node recently accepted one to this address. */
  const sendChecked = (order: Send): number => {
    const key = `${order.id} ${order.to?.address}`
    if (performance.now() < (accepted.get(key) ?? 0)) {
      link.post(order)
      return 0
    }
    const { status } = link.ask(order)
    if (accepted.size >= ACCEPTED_MAX) accepted.clear()
    if (status === 0) accepted.set(key, performance.now() + ACCEPTED_MS)
    return status
  }
  /** @param rest - port and address (omitted for a connected socket), then whether the program gave a callback */
  const sendUpTo = (most: number) =>
    function (
      this: NodeUdpHandle,
      _request: unknown,
      list: ArrayBufferView[],
      _count: number,
      ...rest: unknown[]
    ) {
      const data = joined(list)
      if (data.length > most) return -ERRNO.EMSGSIZE
      const [port, address] = rest as [unknown, string]
      const to = typeof port === 'number' ? { address, port } : null
      const order: Send = { kind: 'send', id: stateOf(this).id, data, to }
      // Wait for the result only if the program gave a callback; without one, Node reports no failure.
      if (rest.at(-1) === true) return sendChecked(order) || data.length + SENT
      link.post(order)
      return data.length + SENT
    }
  /** Like libuv, binds an unbound socket before a multicast operation. */
  const bindForGroup = (handle: NodeUdpHandle, args: readonly (string | number)[]): number => {
    if (stateOf(handle).local !== null) return 0
    const is6 = args.some(each => String(each).includes(':'))
    return bind(handle, is6 ? '::' : '0.0.0.0', 0, UDP_REUSEADDR, is6 ? 6 : 4)
  }
  const set = (name: UdpOption) =>
    function (this: NodeUdpHandle, ...args: (string | number)[]): number {
      accepted.clear()
      const status = GROUPS.has(name) ? bindForGroup(this, args) : 0
      const ask = (args: (string | number)[]): number =>
        link.ask({ kind: 'set', id: stateOf(this).id, setting: { name, args } }).status
      const result = status || ask(args)
      // libuv reads an unknown zone as the default link.
      const isUnknownZone = result === -ERRNO.EADDRNOTAVAIL && String(args[0]).includes('%')
      return name === 'setMulticastInterface' && isUnknownZone ? ask(['::']) : result
    }
  const deliver = (handle: NodeUdpHandle): void => {
    const state = stateOf(handle)
    while (state.isReceiving && state.unread.length > 0) {
      const { data, from } = state.unread.shift()!
      Atomics.sub(state.queue, QUEUED, queuedCost(data))
      const family = from.address.includes(':') ? 'IPv6' : 'IPv4'
      const bytes = Buffer.from(data.buffer, data.byteOffset, data.length)
      handle.onmessage?.(data.length, handle, bytes, {
        address: from.address,
        family,
        port: from.port,
        size: data.length,
      })
    }
  }

  replaceMethods(own, handle => handle.fd >= 0, {
    bind(address: string, port: unknown, flags: number) {
      return bind(this, address, port, flags, 4)
    },
    bind6(address: string, port: unknown, flags: number) {
      return bind(this, address, port, flags, 6)
    },
    connect(address: string, port: number) {
      return join(this, { address, port })
    },
    connect6(address: string, port: number) {
      return join(this, { address, port })
    },
    disconnect() {
      return join(this, null)
    },
    send: sendUpTo(UDP_PAYLOAD_MAX_V4),
    send6: sendUpTo(UDP_PAYLOAD_MAX_V6),
    ...Object.fromEntries(UDP_OPTIONS.map(name => [name, set(name)])),
    recvStart() {
      if (update(this, { isReceiving: true }).unread.length > 0) setImmediate(deliver, this)
      return 0
    },
    recvStop() {
      update(this, { isReceiving: false })
      return 0
    },
    getsockname(out: NameOut) {
      const { local } = stateOf(this)
      return local === null ? -ERRNO.EBADF : fillName(local, out)
    },
    getpeername(out: NameOut) {
      const { remote } = stateOf(this)
      return remote === null ? -ERRNO.ENOTCONN : fillName(remote, out)
    },
    /** @param bytes - new size, or 0 to query the size @param context - receives any error */
    bufferSize(bytes: number, isReceive: boolean, context: object) {
      const state = stateOf(this)
      if (bytes > INT_MAX) return refuse(context, 'EINVAL', 'invalid argument', isReceive)
      if (state.local === null) return refuse(context, 'EBADF', 'bad file descriptor', isReceive)
      if (bytes === 0) return isReceive ? state.queue[QUEUED_MAX] : state.sendBytes
      // socket(7): Linux doubles the size.
      const size = Math.max(
        isReceive ? RECEIVE_BYTES_MIN : SEND_BYTES_MIN,
        Math.min(BUFFER_BYTES_MAX, 2 * bytes),
      )
      if (isReceive) Atomics.store(state.queue, QUEUED_MAX, size)
      else state.sendBytes = size
      // Never shrink the buffers between relay and node below the default, or they would drop bursts that Linux
      // accepts.
      set(isReceive ? 'setRecvBufferSize' : 'setSendBufferSize').call(this, Math.max(size, BUFFER_BYTES))
      return bytes
    },
    getSendQueueSize: () => 0,
    getSendQueueCount: () => 0,
    close(done?: () => void) {
      release(update(this, { isReceiving: false }))
      close.call(this, done)
    },
    ref() {
      update(this, { isRefed: true })
      ref.call(this)
    },
    unref() {
      update(this, { isRefed: false })
      unref.call(this)
    },
  })

  link.onNews(news => {
    if (news.kind !== 'datagram' && news.kind !== 'broken') return
    const handle = handles.get(news.id)
    if (handle === undefined) return
    const state = stateOf(handle)
    if (news.kind === 'datagram') {
      state.unread.push(news)
      deliver(handle)
    } else if (state.isReceiving) handle.onmessage?.(uvStatus(news.code), handle)
  })

  return {
    share(handle) {
      const state = states.get(handle as NodeUdpHandle)
      const shared = state?.local ? link.ask({ kind: 'share', id: state.id }).value : null
      if (state === undefined || shared === null) return null
      state.users++
      const done = (): readonly ReceivedDatagram[] => {
        const unread = state.unread.splice(0)
        for (const { data } of unread) Atomics.sub(state.queue, QUEUED, queuedCost(data))
        release(state)
        return unread
      }
      return {
        socket: { state: shared, receiveBytes: state.queue[QUEUED_MAX]!, sendBytes: state.sendBytes },
        done,
      }
    },
    adopt({ state, receiveBytes, sendBytes }) {
      const handle = new UDP()
      Object.assign(stateOf(handle), { sendBytes }).queue[QUEUED_MAX] = receiveBytes
      open(handle, state)
      return handle
    },
    receive(handle, datagrams) {
      const { queue, unread } = stateOf(handle)
      for (const { data } of datagrams) Atomics.add(queue, QUEUED, queuedCost(data))
      unread.push(...datagrams)
      deliver(handle)
    },
  }
}

/** Concatenates into fresh memory. Posting a pooled Buffer to the relay would copy the whole pool. */
function joined(list: readonly ArrayBufferView[]): Uint8Array {
  const data = new Uint8Array(list.reduce((sum, part) => sum + part.byteLength, 0))
  let at = 0
  for (const { buffer, byteOffset, byteLength } of list) {
    data.set(new Uint8Array(buffer, byteOffset, byteLength), at)
    at += byteLength
  }
  return data
}

/** Fails `bufferSize` as Node's own handle does. */
function refuse(context: object, code: string, message: string, isReceive: boolean): undefined {
  const syscall = isReceive ? 'uv_recv_buffer_size' : 'uv_send_buffer_size'
  Object.assign(context, { errno: uvStatus(code), code, message, syscall })
}
