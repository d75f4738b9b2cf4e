/**
 * Passes sockets between processes, for `child.send(message, socket)` and `node:cluster`, which builds on it. For a
 * connection, Node sends the descriptor; the receiver sees only a pipe, so the addresses are sent first. A server or
 * UDP socket has no descriptor, so the receiver gets a description and shares the socket on the node.
 */
import type { EventEmitter } from 'node:events'
import { Server, Socket } from 'node:net'
import type { AddressAndPort } from './messages.ts'
import { fillName, hiddenField, type NameOut, type NodeUdpHandle } from './node-handles.ts'
import type { Ends, ProgramTcp, SharedServer } from './tcp.ts'
import type { ProgramUdp, SharedSocket } from './udp.ts'

export interface Sockets {
  readonly tcp: ProgramTcp
  readonly udp: ProgramUdp
}

/** Node's internal fields of a process that has an IPC channel. */
interface Peer extends EventEmitter {
  readonly connected: boolean
  readonly channel: unknown
  /** Messages queued until a handle is acknowledged. Null if no handle is in flight. */
  _handleQueue: unknown[] | null
  _send?(message: unknown, handle?: unknown, options?: unknown, callback?: unknown): boolean
}

/** Node's message with a handle, without its `cmd`. */
interface Envelope {
  readonly type: string
  readonly dgramType?: unknown
  readonly msg: unknown
}

/** Node hands messages whose `cmd` begins with `NODE_` to `internalMessage`, and not to the program. */
type Message =
  | { readonly cmd: 'NODE_PUTNEXT_ENDS'; readonly ends: Ends }
  | { readonly cmd: 'NODE_PUTNEXT_SERVER'; readonly envelope: Envelope; readonly server: SharedServer }
  | { readonly cmd: 'NODE_PUTNEXT_SOCKET'; readonly envelope: Envelope; readonly socket: SharedSocket }
  | {
      readonly cmd: 'NODE_PUTNEXT_UNREAD'
      readonly unread: readonly { base64: string; from: AddressAndPort }[]
    }
  | { readonly cmd: 'NODE_HANDLE' | 'NODE_HANDLE_ACK' }

const SWALLOW_ERRORS = { swallowErrors: true }
/** Addresses of connections received from another process, kept so that they can be passed on. */
const received = new WeakMap<object, Ends>()

/** @param target - `process`, or a child that runs on the same node */
export function passHandles(target: EventEmitter, sockets: Sockets): void {
  const peer = target as Peer
  if (peer._send === undefined) return
  sendHandles(peer, sockets)
  receiveHandles(peer, sockets)
}

function sendHandles(peer: Peer, { tcp, udp }: Sockets): void {
  const send = peer._send!.bind(peer)
  /** Releases the hold on the server or socket in flight. */
  let onArrival: (() => void) | null = null
  const arrived = (): void => {
    onArrival?.()
    onArrival = null
  }
  /** @returns null unless it is a server or UDP socket of the node */
  const describe = (msg: unknown, sent: object, handle: object): Message | null => {
    const listening = tcp.share(handle)
    if (listening !== null) {
      onArrival = listening.done
      const envelope = { type: sent === handle ? 'net.Native' : 'net.Server', msg }
      return { cmd: 'NODE_PUTNEXT_SERVER', envelope, server: listening.server }
    }
    const bound = udp.share(handle)
    if (bound === null) return null
    onArrival = () => {
      const unread = bound
        .done()
        .map(({ data, from }) => ({ base64: Buffer.from(data).toString('base64'), from }))
      if (unread.length > 0 && peer.channel)
        send({ cmd: 'NODE_PUTNEXT_UNREAD', unread }, null, SWALLOW_ERRORS)
    }
    const type = sent === handle ? 'dgram.Native' : 'dgram.Socket'
    const envelope = { type, dgramType: (sent as { type?: string }).type, msg }
    return { cmd: 'NODE_PUTNEXT_SOCKET', envelope, socket: bound.socket }
  }

  peer._send = (message, sent, options, callback) => {
    // Intercept only a message that Node would send now: Node refuses other types, and calls `_send` again for queued
    // messages.
    const isDue =
      peer._handleQueue === null && ['string', 'object', 'number', 'boolean'].includes(typeof message)
    const handle = isDue ? handleOf(sent) : null
    if (handle === null) return send(message, sent, options, callback)
    const shared = describe(message, sent as object, handle)
    if (shared === null) {
      const ends = tcp.handOver(handle) ?? received.get(handle)
      if (ends !== undefined) send({ cmd: 'NODE_PUTNEXT_ENDS', ends }, null, SWALLOW_ERRORS)
      return send(message, sent, options, callback)
    }
    const hasRoom = send(shared, null, options, callback)
    // As after any handle, further messages wait for the acknowledgement.
    peer._handleQueue = []
    return hasRoom
  }
  peer.prependListener('internalMessage', ({ cmd }: Message) => {
    if (cmd === 'NODE_HANDLE_ACK') arrived()
  })
  // Do not use 'disconnect': a listener for it keeps a child running.
  peer.once('exit', arrived)
}

function receiveHandles(peer: Peer, { tcp, udp }: Sockets): void {
  let nextEnds: Ends | null = null
  let lastSocket: NodeUdpHandle | null = null
  /** Lets Node acknowledge the handle and wrap it in the program's object. */
  const dispatchHandle = (envelope: Envelope, handle: object): void =>
    void peer.emit('internalMessage', { ...envelope, cmd: 'NODE_HANDLE' }, handle)

  peer.prependListener('internalMessage', (message: Message, handle?: object) => {
    switch (message.cmd) {
      case 'NODE_PUTNEXT_SERVER':
        return dispatchHandle(message.envelope, tcp.adopt(message.server))
      case 'NODE_PUTNEXT_SOCKET':
        lastSocket = udp.adopt(message.socket)
        return dispatchHandle(message.envelope, lastSocket)
      case 'NODE_PUTNEXT_UNREAD':
        return udp.receive(
          lastSocket!,
          message.unread.map(({ base64, from }) => ({ data: Buffer.from(base64, 'base64'), from })),
        )
      case 'NODE_PUTNEXT_ENDS':
        nextEnds = message.ends
        return
      case 'NODE_HANDLE':
        if (nextEnds !== null && handle) nameConnection(handle, nextEnds)
        nextEnds = null
    }
  })
}

function nameConnection(handle: object, ends: Ends): void {
  received.set(handle, ends)
  Object.assign(handle, {
    getsockname: (out: NameOut) => fillName(ends.local, out),
    getpeername: (out: NameOut) => fillName(ends.remote, out),
  })
}

/** @param sent - a socket, a server, or a bare handle @returns null if there is none, or it is closed */
function handleOf(sent: unknown): object | null {
  if (typeof sent !== 'object' || sent === null) return null
  if (sent instanceof Socket || sent instanceof Server) return (sent as { _handle?: object })._handle ?? null
  const dgramState = hiddenField(sent, 'state symbol') as { handle: object | null } | undefined
  return dgramState === undefined ? sent : dgramState.handle
}
