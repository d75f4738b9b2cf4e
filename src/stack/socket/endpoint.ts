/**
 * A zero-copy UDP endpoint. Each received datagram is handed over as the original message, which the program owns until
 * it frees or forwards it. One level below {@link DatagramSocket}.
 */

import { formatAddress, fromWords, type IpAddress, parseAddress } from '../base/address/address.ts'
import { StackError } from '../base/errors.ts'
import { rethrow } from '../base/rethrow.ts'
import { checkSent } from '../checks/calls/sent.ts'
import { esballoc, freemsg } from '../streams/mblk/alloc.ts'
import type { BorrowedMblk, Mblk } from '../streams/mblk/mblk.ts'
import { canputnext, qenable } from '../streams/queue.ts'
import type { Runtime } from '../streams/runtime.ts'
import type { Stream } from '../streams/stream.ts'
import { takeQueued } from '../streams/stream-head.ts'
import { type DatagramEnd, datagramEndOf, type EndpointNames } from '../transport/datagram-end.ts'
import { describePathError } from '../transport/path-errors.ts'
import { openAs } from '../transport/port-claims.ts'
import { checkDatagramPort, type GateOptions } from '../transport/trust.ts'
import type { EndpointOptions, EndpointSettings } from '../transport/udp-options.ts'
import {
  allocUnitdata,
  ERROR_CODE,
  ERROR_IND,
  ERROR_MTU,
  FAMILY,
  FLAGS,
  KIND,
  LOCAL,
  REMOTE,
  REMOTE_PORT,
  SEGMENT_SIZE_FIELD,
  TAG,
  turnRound,
  UD_REFUSED_HERE,
  UNITDATA_REQ,
} from '../transport/unitdata.ts'
import { listenDriver } from './listen-driver.ts'
import { openDatagrams } from './open-datagrams.ts'

/** Maximum messages delivered to the program before other streams get their turn. */
const TURN_MESSAGES = 256

/** A datagram's destination. Create it once and reuse it. */
export interface Destination {
  readonly address: IpAddress
  readonly port: number
}

/**
 * Parses an address once, and returns a destination that can be reused for many datagrams.
 * @throws StackError `ERR_BAD_ADDRESS`
 */
export function destination(address: string, port: number): Destination {
  const parsed = parseAddress(address)
  if (parsed === null)
    throw new StackError('ERR_BAD_ADDRESS', `${JSON.stringify(address)} is not an IP address`)
  return { address: parsed, port }
}

/** Options of {@link UdpEndpoint.sendTo}. */
export interface SendOptions {
  /** Sends the data as one GSO packet, which becomes up to 64 datagrams of this many bytes each. */
  readonly segmentBytes?: number
  /** Comes back in {@link UdpError.tag} if the stack refuses the datagram. */
  readonly tag?: number
  /** Source address, for an endpoint that is not bound to one. By default IP chooses it. */
  readonly from?: IpAddress
}

/** An error about a datagram that did not reach its destination. @sealed */
export interface UdpError {
  readonly error: StackError
  /** Destination of the datagram. */
  readonly address: string
  readonly port: number
  /** True if the stack itself refused the request; false if a peer or router reported the error. */
  readonly refusedHere: boolean
  /** Whether this is a hard error, so that retrying is pointless (RFC 1122 §4.2.3.9). */
  readonly hard: boolean
  /** The path MTU, for a datagram that was too big; 0 if unknown. */
  readonly mtu: number
  readonly tag: number
}

/** Reads an ERROR_IND. @param mp - borrowed */
export function readUdpError(mp: BorrowedMblk): UdpError {
  const { words } = mp.dblk.arena
  const at = mp.rptr >> 2
  const { error, text, hard } = describePathError(words[at + ERROR_CODE]!)
  const address = formatAddress(remoteOf(mp))
  const port = words[at + REMOTE_PORT]!
  return {
    error: new StackError(error, `${address} port ${port}: ${text}`),
    address,
    port,
    refusedHere: (words[at + FLAGS]! & UD_REFUSED_HERE) !== 0,
    hard,
    mtu: words[at + ERROR_MTU]!,
    tag: words[at + TAG]!,
  }
}

/**
 * Returns the peer's address from the control block of a datagram.
 * @param mp - borrowed
 */
export const remoteOf = (mp: BorrowedMblk): IpAddress => addressAt(mp, REMOTE)

/**
 * Returns the local address from the control block of a datagram.
 * @param mp - borrowed
 */
export const localOf = (mp: BorrowedMblk): IpAddress => addressAt(mp, LOCAL)

function addressAt(mp: BorrowedMblk, field: number): IpAddress {
  const { words } = mp.dblk.arena
  const at = mp.rptr >> 2
  const family = words[at + FAMILY] === 4 ? 4 : 6
  const [a, b, c, d] = [0, 1, 2, 3].map(i => words[at + field + i]!)
  return fromWords(family, a!, b!, c!, d!)
}

/**
 * A zero-copy UDP socket. Create one with {@link UdpEndpoint.open}. Each datagram arrives as the stack's original
 * message, which the program must either free or send on.
 * @example
 * ```js
 * import { destination, Node, UdpEndpoint } from 'putnext'
 * import { checkNodeConfig } from 'putnext/node'
 * import { freemsg, msgdsize } from 'putnext/streams'
 *
 * const node = await Node.start(checkNodeConfig({ version: 1, name: 'n1' }))
 * const endpoint = UdpEndpoint.open(node.runtime, { bind: { port: 7000 } })
 * endpoint.onMessage = mp => {
 *   console.log(`received ${msgdsize(mp)} bytes`)
 *   freemsg(mp)
 *   endpoint.close()
 * }
 * endpoint.sendOwned(Buffer.from('hello'), destination('127.0.0.1', 7000), () => {})
 * ```
 * Output:
 * ```text
 * received 5 bytes
 * ```
 */
export class UdpEndpoint {
  /** The underlying stream. Modules may be pushed on it. */
  readonly stream: Stream
  private readonly end: DatagramEnd
  private receiver: ((mp: Mblk) => void) | null = null
  /**
   * Called for errors, such as a refused datagram. If null, errors are dropped. Errors arrive in one queue with the
   * datagrams, so set {@link onMessage} too, even on an endpoint that only sends.
   */
  onError: ((error: UdpError) => void) | null = null

  private constructor(stream: Stream, end: DatagramEnd) {
    this.stream = stream
    this.end = end
    stream.hold()
  }

  /**
   * Opens an endpoint; `bind` and `connect` in the options take effect at once. If the node is in another process
   * (`putnext/ipc`), they are asynchronous: a refusal is reported by `stream.onDown`, and thrown by each later call.
   * @throws StackError the error from binding or connecting; nothing stays open then
   */
  static open(runtime: Runtime, given: EndpointOptions & GateOptions = {}, name = 'udp'): UdpEndpoint {
    const { service, ...options } = given
    checkDatagramPort(runtime, service, options.bind?.port)
    const other = (options.protocol ?? 'udp') === 'udp' ? listenDriver(runtime, 'udp', options.bind) : null
    const there = other && {
      family: other.address.includes(':') ? 6 : 4,
      bind: { ...options.bind, address: other.address },
    }
    const stream = openAs(runtime, service, () =>
      openDatagrams(runtime, name, { ...options, ...there } as EndpointOptions, other?.driver),
    )
    const end = datagramEndOf(stream)
    if (end !== null) return new UdpEndpoint(stream, end)
    stream.close()
    throw new StackError('ERR_PLUMBING', 'this stack has no control stream of udp: link IP below udp first')
  }

  /** Binds the endpoint to a local address and port. Resolves to the endpoint's addresses. */
  bind(address?: string, port?: number): Promise<EndpointNames> {
    return this.stream.ioctl('udp.bind', { address, port }) as Promise<EndpointNames>
  }

  /** Sets the endpoint's only peer. Resolves to the endpoint's addresses. */
  connect(address: string, port: number): Promise<EndpointNames> {
    return this.stream.ioctl('udp.connect', { address, port }) as Promise<EndpointNames>
  }

  /** Removes the peer that {@link connect} has set. */
  disconnect(): Promise<EndpointNames> {
    return this.stream.ioctl('udp.disconnect') as Promise<EndpointNames>
  }

  /** Changes the given settings, and resolves to the endpoint's settings. */
  set(settings: EndpointSettings): Promise<EndpointSettings> {
    return this.stream.ioctl('udp.set', settings) as Promise<EndpointSettings>
  }

  /** The endpoint's local and remote addresses. */
  get names(): EndpointNames {
    return this.end.names
  }

  /**
   * Called for every datagram, with a control block whose `cont` is the data. {@link remoteOf} reads the sender from it.
   * The program owns the message: free it, keep it, or send it. An exception from the callback is an uncaught
   * exception, unless `stream.onUncaught` is set.
   */
  set onMessage(receiver: ((mp: Mblk) => void) | null) {
    this.receiver = receiver
    this.stream.onReadable = receiver === null ? null : () => this.deliver()
  }

  /** Called when a send that was refused may be tried again. */
  set onWritable(callback: (() => void) | null) {
    this.stream.onWritable = callback
  }

  /** The next datagram or error, for a reader without `onMessage`. It does not throw on a failed stream. @internal */
  takeQueued(): Mblk | null {
    return takeQueued(this.stream.topNow)
  }

  private deliver(): void {
    const { stream } = this
    let left = TURN_MESSAGES
    try {
      for (; left > 0 && this.receiver !== null && !stream.isClosed; left--) {
        const mp = takeQueued(stream.topNow)
        if (mp === null) return
        if (mp.dblk.arena.words[(mp.rptr >> 2) + KIND] === ERROR_IND) this.reportError(mp)
        else this.receiver(mp)
      }
    } finally {
      // Reschedule any messages left because the turn ended or the program threw.
      if (stream.top.first !== null && !stream.isClosed) qenable(stream.top)
    }
  }

  private reportError(mp: Mblk): void {
    const error = this.onError === null ? null : readUdpError(mp)
    freemsg(mp)
    if (error !== null) this.onError!(error)
  }

  /**
   * Takes the next message, for a program that polls instead of setting {@link onMessage}; may be an ERROR_IND.
   * @returns owned, or null
   */
  getmsg(): Mblk | null {
    return this.stream.getmsg()
  }

  /**
   * Sends a UNITDATA_REQ with its data.
   * @param mp - consumed if the result is true. If false, the caller keeps it and waits for {@link onWritable}
   * @throws StackError if the stream is down; `mp` is freed then
   */
  send(mp: Mblk): boolean {
    return this.stream.putmsg(mp)
  }

  /** Sends a received indication back to its source, with whatever data now follows it. Otherwise like {@link send}. */
  reply(mp: Mblk): boolean {
    checkSent(this.reply, mp)
    turnRound(mp)
    return this.stream.putmsg(mp)
  }

  /**
   * Sends data.
   * @param data - consumed if the result is true; null for an empty datagram
   * @param to - null for the peer of a connected endpoint
   * @returns false if there is no room; the caller then keeps `data` and waits for {@link onWritable}
   * @throws StackError if the stream is down, `ERR_NO_BUFFERS` if no block is left; `data` is freed then
   */
  sendTo(data: Mblk | null, to: Destination | null, options?: SendOptions): boolean {
    const { stream } = this
    if (data !== null) checkSent(this.sendTo, data)
    if (!stream.isClosed && !canputnext(stream.top.other)) return false
    const mp = allocUnitdata(stream.runtime.arena, UNITDATA_REQ)
    if (mp === null) {
      if (data !== null) freemsg(data)
      throw noBlock()
    }
    const { words } = mp.dblk.arena
    const at = mp.rptr >> 2
    if (to !== null) {
      const address = to.address.words
      words[at + FAMILY] = to.address.family
      for (let i = 0; i < 4; i++) words[at + REMOTE + i] = address[i]!
      words[at + REMOTE_PORT] = to.port
    }
    const from = options?.from?.words
    if (from !== undefined) for (let i = 0; i < 4; i++) words[at + LOCAL + i] = from[i]!
    words[at + SEGMENT_SIZE_FIELD] = options?.segmentBytes ?? 0
    words[at + TAG] = options?.tag ?? 0
    mp.cont = data
    return stream.putmsg(mp)
  }

  /**
   * Sends the caller's memory without copying it.
   * @param bytes - must not change until `onReleased` is called
   * @param onReleased - called once, when the stack is done with the bytes, unless the result is false
   * @returns false if there is no room
   * @throws StackError as {@link sendTo}; `onReleased` has been called then
   */
  sendOwned(
    bytes: Uint8Array,
    to: Destination | null,
    onReleased: (bytes: Uint8Array) => void,
    options?: SendOptions,
  ): boolean {
    const { stream } = this
    if (!stream.isClosed && !canputnext(stream.top.other)) return false
    const data = esballoc(stream.runtime.arena, bytes, onReleased)
    if (data === null) {
      onReleased(bytes)
      throw noBlock()
    }
    return this.sendTo(data, to, options)
  }

  /** Closes the endpoint and frees queued messages. Idempotent. */
  close(): void {
    this.receiver = null
    this.stream.close()
  }

  [Symbol.dispose](): void {
    this.close()
  }
}

function noBlock(): StackError {
  return new StackError('ERR_NO_BUFFERS', 'no block of memory is left for a datagram')
}

/**
 * An endpoint still delivers its queued datagrams after the stack has ended, and an answer to them throws. This keeps
 * that error from ending the process. Any other exception is an uncaught one, as usual.
 */
export function dropRepliesAfterHangup({ stream }: UdpEndpoint): void {
  stream.onUncaught = error => {
    if (!(error instanceof StackError && error.code === 'ERR_HANGUP')) rethrow(error)
  }
}
