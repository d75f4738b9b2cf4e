/** UDP for an unmodified program. Node's sockets keep their handles, but the handles have no descriptors. */
import { ERRNO } from '../../host/host-error.ts'
import { uvStatus } from '../../socket/errors.ts'
import { UDP_PAYLOAD_MAX_V4, UDP_PAYLOAD_MAX_V6 } from '../../transport/unitdata.ts'
import type { RelayLink } from './link.ts'
import {
  type AddressAndPort,
  type DatagramState,
  type FamilyNumber,
  GROUP_OPTIONS,
  QUEUE_WORDS,
  QUEUED,
  QUEUED_MAX,
  queuedCost,
  type RelayNotice,
  type Send,
  UDP_IPV6ONLY,
  UDP_OPTIONS,
  UDP_REUSEADDR,
  UDP_REUSEPORT,
  type UdpOption,
  withOwnData,
} from './messages.ts'
import {
  bindingOf,
  canonicalAddress,
  fillName,
  type NameOut,
  type NodeUdpHandle,
  replaceMethods,
} from './node-handles.ts'
import { SendBuffer } from './send-buffer.ts'

export interface ReceivedDatagram {
  readonly data: Uint8Array
  readonly from: AddressAndPort
}

/** Node's record of one call of `send`. It has `oncomplete` if the program gave a callback. */
interface SendRequest {
  oncomplete?(status: number, bytes: number): void
}

class State {
  readonly id: number
  local: AddressAndPort | null = null
  remote: AddressAndPort | null = null
  /** Whether the socket keeps the program running while it receives. */
  holds = false
  isRefed = true
  isReceiving = false
  /** Reference count: the handle plus each message carrying it that another process has not acknowledged. */
  users = 1
  readonly sendBuffer: SendBuffer
  /** Shared with the relay: see {@link QUEUED}. */
  readonly queue = new Int32Array(new SharedArrayBuffer(QUEUE_WORDS * Int32Array.BYTES_PER_ELEMENT))
  /** Datagrams that arrived while the socket was not receiving. They count against the receive buffer. */
  readonly unread: ReceivedDatagram[] = []

  constructor(link: RelayLink) {
    this.id = link.newId()
    this.sendBuffer = new SendBuffer(link, this.id, this.queue, BUFFER_BYTES)
    this.queue[QUEUED_MAX] = BUFFER_BYTES
  }
}

/** A socket, as it is passed to another process. */
export interface SharedSocket {
  readonly state: DatagramState
  readonly receiveBytes: number
  readonly sendBytes: number
}

/** Linux's default size of both buffers, and the smallest sizes. */
const BUFFER_BYTES = 212_992
const RECEIVE_BYTES_MIN = 2_304
const SEND_BYTES_MIN = 4_608
const BUFFER_BYTES_MAX = 64 * 1024 * 1024
/** A flag that a later Node adds is refused, since ignoring it would change what the socket does. */
const KNOWN_FLAGS = UDP_IPV6ONLY | UDP_REUSEADDR | UDP_REUSEPORT
const INT_MAX = 0x7fff_ffff
const GROUPS: ReadonlySet<UdpOption> = new Set(GROUP_OPTIONS)
/** Added to the length that a send returns, to signal to Node that the datagram was sent synchronously. */
const SENT = 1
/** Time in ms for which a destination that the node accepted is cached, and the size of that cache. */
const ACCEPTED_MS = 1_000
const ACCEPTED_MAX = 4_096

export function interceptUdp(link: RelayLink): ProgramUdp {
  const udp = new ProgramUdp(link)
  const own = udp.UDP.prototype
  const { close, ref, unref } = own
  replaceMethods(own, handle => handle.fd >= 0, {
    bind(address: string, port: unknown, flags: number) {
      return udp.bind(this, address, port, flags, 4)
    },
    bind6(address: string, port: unknown, flags: number) {
      return udp.bind(this, address, port, flags, 6)
    },
    connect(address: string, port: number) {
      return udp.join(this, { address, port })
    },
    connect6(address: string, port: number) {
      return udp.join(this, { address, port })
    },
    disconnect() {
      return udp.join(this, null)
    },
    send: makeSend(udp, UDP_PAYLOAD_MAX_V4),
    send6: makeSend(udp, UDP_PAYLOAD_MAX_V6),
    ...Object.fromEntries(UDP_OPTIONS.map(name => [name, makeSetter(udp, name)])),
    recvStart() {
      if (udp.update(this, { isReceiving: true }).unread.length > 0) setImmediate(() => udp.deliver(this))
      return 0
    },
    recvStop() {
      udp.update(this, { isReceiving: false })
      return 0
    },
    getsockname(out: NameOut) {
      const { local } = udp.stateOf(this)
      return local === null ? -ERRNO.EBADF : fillName(local, out)
    },
    getpeername(out: NameOut) {
      const { remote } = udp.stateOf(this)
      return remote === null ? -ERRNO.ENOTCONN : fillName(remote, out)
    },
    bufferSize(bytes: number, isReceive: boolean, context: object) {
      return udp.bufferSize(this, bytes, isReceive, context)
    },
    getSendQueueSize: () => 0,
    getSendQueueCount: () => 0,
    close(done?: () => void) {
      udp.release(udp.update(this, { isReceiving: false }))
      close.call(this, done)
    },
    ref() {
      udp.update(this, { isRefed: true })
      ref.call(this)
    },
    unref() {
      udp.update(this, { isRefed: false })
      unref.call(this)
    },
  })
  link.onNotice(update => udp.onNotice(update))
  return udp
}

const makeSend = (udp: ProgramUdp, most: number) =>
  function (
    this: NodeUdpHandle,
    request: SendRequest,
    list: ArrayBufferView[],
    _count: number,
    ...rest: unknown[]
  ) {
    const data = list.length === 1 ? toBytes(list[0]!) : Buffer.concat(list.map(toBytes))
    return data.length > most ? -ERRNO.EMSGSIZE : udp.send(this, request, data, rest)
  }

const makeSetter = (udp: ProgramUdp, name: UdpOption) =>
  function (this: NodeUdpHandle, ...args: (string | number)[]): number {
    return udp.set(this, name, args)
  }

/** The program's UDP sockets on the node. */
export class ProgramUdp {
  readonly UDP = bindingOf('udp_wrap').UDP
  private readonly link: RelayLink
  private readonly states = new WeakMap<NodeUdpHandle, State>()
  private readonly handles = new Map<number, NodeUdpHandle>()
  /** Per socket and address, the time until which sends need not wait for the node. */
  private readonly accepted = new Map<string, number>()

  constructor(link: RelayLink) {
    this.link = link
  }

  stateOf(handle: NodeUdpHandle): State {
    if (!this.states.has(handle)) this.states.set(handle, new State(this.link))
    return this.states.get(handle)!
  }

  update(handle: NodeUdpHandle, change: Partial<Pick<State, 'isRefed' | 'isReceiving'>>): State {
    const state = Object.assign(this.stateOf(handle), change)
    const holds = state.isRefed && state.isReceiving
    if (holds && !state.holds) this.link.hold()
    if (!holds && state.holds) this.link.release()
    state.holds = holds
    return state
  }

  release(state: State): void {
    if (--state.users === 0 && this.handles.delete(state.id)) this.link.post({ kind: 'close', id: state.id })
  }

  private open(handle: NodeUdpHandle, requested: DatagramState): number {
    const state = this.stateOf(handle)
    if (state.local !== null) return -ERRNO.EINVAL
    const { id, queue } = state
    const { status, value: port } = this.link.requestSync({ kind: 'bind', id, state: requested, queue })
    if (port === null) return status
    state.local = { ...requested.at, port }
    state.remote = requested.peer
    this.handles.set(id, handle)
    return 0
  }

  /**
   * Node passes any value as the port, even the callback of `bind(callback)`. Its own handle uses the low 16 bits of a
   * number.
   */
  bind(handle: NodeUdpHandle, address: string, port: unknown, flags: number, family: FamilyNumber): number {
    if ((flags & ~KNOWN_FLAGS) !== 0) return -ERRNO.ENOTSUP
    const at = { address: canonicalAddress(address), port: Number(port) & 0xffff }
    return this.open(handle, { at, family, flags, peer: null, settings: [] })
  }

  join(handle: NodeUdpHandle, to: AddressAndPort | null): number {
    const state = this.stateOf(handle)
    const { status, value: names } = this.link.requestSync({ kind: 'join', id: state.id, to })
    if (names !== null) Object.assign(state, names)
    return status
  }

  /** @param rest - port and address (omitted for a connected socket), then whether the program gave a callback */
  send(handle: NodeUdpHandle, request: SendRequest, data: Uint8Array, rest: readonly unknown[]): number {
    const [port, address] = rest as [unknown, string]
    const to = typeof port === 'number' ? { address, port } : null
    const { id, sendBuffer } = this.stateOf(handle)
    const order: Send = { kind: 'send', id, data, to }
    const { isFull } = sendBuffer
    if (!sendBuffer.admit(data)) return -ERRNO.ENOBUFS
    const { length } = data
    // Wait for the result only if the program gave a callback; without one, Node reports no failure.
    if (rest.at(-1) !== true) this.link.post(order)
    else if (!isFull) return this.sendChecked(order) || length + SENT
    else {
      sendBuffer.hold(this.sendWhenFull(order, sendBuffer), status => request.oncomplete?.(status, length))
      return 0
    }
    return length + SENT
  }

  /** Sends a datagram and waits for the node's result, unless the node recently accepted one to this address. */
  private sendChecked(order: Send): number {
    return this.postIfAccepted(order)
      ? 0
      : this.recordResult(order, this.link.requestSync(withOwnData(order)).status)
  }

  /** Like {@link sendChecked}, for a full buffer. Resolves when the buffer has room again. */
  private sendWhenFull(order: Send, buffer: SendBuffer): Promise<number> {
    if (this.postIfAccepted(order)) return buffer.room()
    return this.link.request(withOwnData(order)).then(({ status }) => this.recordResult(order, status))
  }

  private postIfAccepted(order: Send): boolean {
    const isAccepted = performance.now() < (this.accepted.get(destinationKey(order)) ?? 0)
    if (isAccepted) this.link.post(order)
    return isAccepted
  }

  /** @returns `status` */
  private recordResult(order: Send, status: number): number {
    if (this.accepted.size >= ACCEPTED_MAX) this.accepted.clear()
    if (status === 0) this.accepted.set(destinationKey(order), performance.now() + ACCEPTED_MS)
    return status
  }

  /** Like libuv, binds an unbound socket before a multicast operation. */
  private bindForGroup(handle: NodeUdpHandle, args: readonly (string | number)[]): number {
    if (this.stateOf(handle).local !== null) return 0
    const is6 = args.some(each => String(each).includes(':'))
    return this.bind(handle, is6 ? '::' : '0.0.0.0', 0, UDP_REUSEADDR, is6 ? 6 : 4)
  }

  set(handle: NodeUdpHandle, name: UdpOption, args: (string | number)[]): number {
    // libuv checks the range first, so it also does that for a socket that is not bound.
    if (name === 'setTTL' && (Number(args[0]) < 1 || Number(args[0]) > 255)) return -ERRNO.EINVAL
    if (name === 'setMulticastTTL' && (Number(args[0]) < -1 || Number(args[0]) > 255)) return -ERRNO.EINVAL
    this.accepted.clear()
    const status = GROUPS.has(name) ? this.bindForGroup(handle, args) : 0
    const ask = (args: (string | number)[]): number =>
      this.link.requestSync({ kind: 'set', id: this.stateOf(handle).id, setting: { name, args } }).status
    const result = status || ask(args)
    // libuv reads an unknown zone as the default link.
    const isUnknownZone = result === -ERRNO.EADDRNOTAVAIL && String(args[0]).includes('%')
    return name === 'setMulticastInterface' && isUnknownZone ? ask(['::']) : result
  }

  /** @param bytes - new size, or 0 to query the size @param context - receives any error */
  bufferSize(handle: NodeUdpHandle, bytes: number, isReceive: boolean, context: object): number | undefined {
    const state = this.stateOf(handle)
    if (bytes > INT_MAX) return refuse(context, 'EINVAL', 'invalid argument', isReceive)
    if (state.local === null) return refuse(context, 'EBADF', 'bad file descriptor', isReceive)
    if (bytes === 0) return isReceive ? state.queue[QUEUED_MAX] : state.sendBuffer.limitBytes
    const least = isReceive ? RECEIVE_BYTES_MIN : SEND_BYTES_MIN
    // socket(7): Linux doubles the size.
    const size = Math.max(least, Math.min(BUFFER_BYTES_MAX, 2 * bytes))
    if (isReceive) {
      Atomics.store(state.queue, QUEUED_MAX, size)
      // Never shrink the buffers between node and relay below the default, or they would drop bursts that Linux accepts.
      this.set(handle, 'setRecvBufferSize', [Math.max(size, BUFFER_BYTES)])
    } else state.sendBuffer.limitBytes = size
    return bytes
  }

  deliver(handle: NodeUdpHandle): void {
    const state = this.stateOf(handle)
    while (state.isReceiving && state.unread.length > 0) {
      const { data, from } = state.unread.shift()!
      Atomics.sub(state.queue, QUEUED, queuedCost(data))
      const { address, port } = from
      const family = address.includes(':') ? 'IPv6' : 'IPv4'
      const bytes = Buffer.isBuffer(data) ? data : Buffer.from(data.buffer, data.byteOffset, data.length)
      handle.onmessage?.(data.length, handle, bytes, { address, family, port, size: data.length })
    }
  }

  onNotice(update: RelayNotice): void {
    if (update.kind !== 'datagram' && update.kind !== 'broken') return
    const handle = this.handles.get(update.id)
    if (handle === undefined) return
    const state = this.stateOf(handle)
    if (update.kind === 'datagram') {
      state.unread.push(update)
      this.deliver(handle)
    } else if (state.isReceiving) handle.onmessage?.(uvStatus(update.code), handle)
  }

  /**
   * Prepares to pass a socket to another process. Call `done` once it has arrived, to get the datagrams received
   * meanwhile.
   * @returns null if the socket is not on the node
   */
  share(handle: object): { readonly socket: SharedSocket; done(): readonly ReceivedDatagram[] } | null {
    const state = this.states.get(handle as NodeUdpHandle)
    const shared = state?.local ? this.link.requestSync({ kind: 'share', id: state.id }).value : null
    if (state === undefined || shared === null) return null
    state.users++
    const done = (): readonly ReceivedDatagram[] => {
      const unread = state.unread.splice(0)
      for (const { data } of unread) Atomics.sub(state.queue, QUEUED, queuedCost(data))
      this.release(state)
      return unread
    }
    const socket = {
      state: shared,
      receiveBytes: state.queue[QUEUED_MAX]!,
      sendBytes: state.sendBuffer.limitBytes,
    }
    return { socket, done }
  }

  adopt({ state, receiveBytes, sendBytes }: SharedSocket): NodeUdpHandle {
    const handle = new this.UDP()
    const { queue, sendBuffer } = this.stateOf(handle)
    queue[QUEUED_MAX] = receiveBytes
    sendBuffer.limitBytes = sendBytes
    this.open(handle, state)
    return handle
  }

  /** Delivers to an adopted socket the datagrams received during its transfer. */
  receive(handle: NodeUdpHandle, datagrams: readonly ReceivedDatagram[]): void {
    const { queue, unread } = this.stateOf(handle)
    for (const { data } of datagrams) Atomics.add(queue, QUEUED, queuedCost(data))
    unread.push(...datagrams)
    this.deliver(handle)
  }
}

const destinationKey = ({ id, to }: Send): string => `${id} ${to?.address}`

const toBytes = (view: ArrayBufferView): Uint8Array =>
  view instanceof Uint8Array ? view : new Uint8Array(view.buffer, view.byteOffset, view.byteLength)

/** Fails `bufferSize` as Node's own handle does. */
function refuse(context: object, code: string, message: string, isReceive: boolean): undefined {
  const syscall = isReceive ? 'uv_recv_buffer_size' : 'uv_send_buffer_size'
  Object.assign(context, { errno: uvStatus(code), code, message, syscall })
}
