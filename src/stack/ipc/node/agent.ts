/** The node's side of one client. Dispatches frames to streams and enforces the client's limits. */

import { threadId } from 'node:worker_threads'
import { linkNames } from '../../base/address/zone.ts'
import { StackError } from '../../base/errors.ts'
import { errorSummary } from '../../base/serialized-error.ts'
import { UdpEndpoint } from '../../socket/endpoint.ts'
import { TcpConnection } from '../../socket/tcp/connection.ts'
import { SHORTAGES } from '../../streams/health/drops.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import type { Runtime } from '../../streams/runtime.ts'
import { congestionControlsOf } from '../../transport/congestion/controls.ts'
import { openAs, type PortOwner } from '../../transport/port-claims.ts'
import { rpcTransports } from '../../transport/rpc-transport.ts'
import { CONNECTION_SETTINGS, type TcpConnectOptions } from '../../transport/settings.ts'
import type { EndpointOptions } from '../../transport/udp-options.ts'
import { CallerReporter } from '../callers.ts'
import type { Channel, ChannelEnd, ChannelUser } from '../channel.ts'
import { CreditBudget } from '../credit.ts'
import type { MappedNodeSide } from '../mapped-node.ts'
import { isNameQuery, type NameQuery, QUERIES_MAX, type ResolvedAddresses } from '../name-queries.ts'
import {
  CONNECT,
  ENDPOINT,
  HELLO,
  type Hello,
  isShareName,
  LISTEN,
  LOOKUP,
  LOOKUP_RESULT,
  NAMES,
  nextStreamNumber,
  type PortListenOptions,
  PROTOCOL_VERSION,
  REFUSED,
  STREAM_CLOSED,
  STREAM_NUMBERS,
  takeText,
  textMessage,
  WELCOME,
} from '../protocol.ts'
import { IpcConnection } from './connection.ts'
import { IpcEndpoint } from './endpoint.ts'
import { IpcHold, IpcListener } from './listener.ts'
import { bindPort, type SharedListeners } from './shared-listener.ts'
import type { IpcStream, LingerOwner, StreamAgent } from './stream.ts'

/** The owner of an agent. */
export interface AgentOwner extends LingerOwner {
  readonly runtime: Runtime
  readonly name: string
  readonly version: string
  /** Maximum streams per client. */
  readonly streamsMax: number
  readonly listeners: SharedListeners
  /** Resolves a name in the same way as the node's own sockets do. */
  readonly findName: ((name: string, family: 0 | 4 | 6) => Promise<ResolvedAddresses>) | undefined
  /** @throws StackError if the client is refused */
  judge(agent: IpcAgent, hello: Hello): void
  /** Chooses a processor for an instance of a program. @returns the path of its port; null for this one */
  place?(share: string): string | null
  /** Shares the node's memory with a client. @throws StackError `ERR_NOT_SUPPORTED`, `ERR_NO_BUFFERS` */
  map(agent: IpcAgent): MappedNodeSide
  /** The client has received the memory's layout: the rings are in use from now on. */
  upgrade(agent: IpcAgent, side: MappedNodeSide): void
  /** Called when the client and all its streams are gone. */
  gone(agent: IpcAgent, why: ChannelEnd | 'closed'): void
}

/** Maximum cost of a client's data queued for TCP. Above it, reading from the client pauses. */
const HELD_MAX = 8 * 1024 * 1024
/**
 * The part of {@link HELD_MAX} for data in flight beyond the initial credit. The rest covers many stalled connections.
 */
const CREDITS_BYTES = 3 * 1024 * 1024

let agents = 0

export class IpcAgent implements ChannelUser, StreamAgent {
  readonly pid: number
  channel: Channel | null = null
  readonly parent: AgentOwner
  readonly callers: CallerReporter
  private readonly streams = new Map<number, IpcStream>()
  private readonly waiting = new Set<IpcStream>()
  /** Name of the program, if the client is one of its instances on this processor. */
  share: string | null = null
  private owner: PortOwner = { name: `client ${threadId} ${++agents}`, isAttached: true, isAlone: true }
  /** Number of times that the client has listened on any port. */
  private anyPorts = 0
  private helloReceived = false
  /** Number of the client's name queries in progress. */
  private pendingQueries = 0
  /** The latest stream numbers that the node and the client have used. */
  private ownId = 0
  private lastId = 0
  /** Either side's numbers have started over, so any number may belong to a stream that ended. */
  private hasWrapped = false
  private held = 0
  readonly credits = new CreditBudget(CREDITS_BYTES)
  /** The client is not reading its text replies, so requests that get one are paused. */
  private isReplyBlocked = false
  departure: 'died' | 'cut' | 'ended' | null = null

  constructor(parent: AgentOwner, pid: number) {
    this.parent = parent
    this.pid = pid
    this.callers = new CallerReporter(parent.runtime)
  }

  get hasHello(): boolean {
    return this.helloReceived
  }

  get streamCount(): number {
    return this.streams.size
  }

  // ---- for its streams

  number(): number {
    const id = nextStreamNumber(this.ownId, this.streams)
    if (id < this.ownId) this.hasWrapped = true
    this.ownId = id
    return id
  }

  get hasRoom(): boolean {
    return this.channel !== null && this.streams.size < this.parent.streamsMax
  }

  add(id: number, stream: IpcStream): void {
    this.streams.set(id, stream)
    // The client ended while it was being notified of this stream.
    if (this.channel === null) stream.abandon()
  }

  forget(id: number, stream: IpcStream): void {
    this.waiting.delete(stream)
    if (this.streams.get(id) !== stream) return
    this.streams.delete(id)
    // Listeners may have been blocked by the stream limit.
    if (this.streams.size === this.parent.streamsMax - 1)
      for (const each of this.streams.values()) if (each instanceof IpcListener) each.pump()
  }

  /** @param mp - consumed */
  send(stream: number, kind: number, detail: number, mp: Mblk | null): void {
    if (this.channel !== null) this.channel.send(stream, kind, detail, mp)
    else if (mp !== null) freemsg(mp)
  }

  /** Sends a JSON frame. If there is no memory for it, disconnects the client, which would otherwise wait forever. */
  sendText(stream: number, kind: number, detail: number, value: unknown): void {
    const mp = textMessage(this.parent.runtime.arena, value)
    if (mp === null) return this.end('overrun')
    this.send(stream, kind, detail, mp)
    if (this.isReplyBlocked || this.channel?.isTextFull !== true) return
    this.isReplyBlocked = true
    this.applyPause()
  }

  isFull(stream: IpcStream): boolean {
    if (this.channel?.isFull !== true) return false
    this.waiting.add(stream)
    return true
  }

  count(counter: 'no-views' | 'no-buffers'): void {
    if (this.channel !== null) this.channel.counters[counter]++
    if (counter === 'no-buffers') this.parent.runtime.drops.at(SHORTAGES, 'ipc')['no-buffers']++
  }

  holds(cost: number): void {
    const before = this.held
    this.held += cost
    if (before > HELD_MAX !== this.held > HELD_MAX) this.applyPause()
  }

  private applyPause(): void {
    this.channel?.pause(this.held > HELD_MAX || this.isReplyBlocked)
  }

  // ---- events from the channel

  frame(id: number, kind: number, detail: number, mp: Mblk | null): boolean {
    const stream = this.streams.get(id)
    try {
      if (stream !== undefined) return stream.frame(kind, detail, mp)
      return this.open(id, kind, detail, mp)
    } catch (error) {
      // The body is not valid JSON.
      if (error instanceof SyntaxError) return false
      throw error
    }
  }

  private open(id: number, kind: number, detail: number, mp: Mblk | null): boolean {
    const isOpening = kind === CONNECT || kind === LISTEN || kind === ENDPOINT
    const text = isOpening || id === 0 ? takeText(mp) : drop(mp)
    if (id === 0 && kind === LOOKUP)
      return this.helloReceived && isNameQuery(text) && this.resolveName(detail, text)
    if (id === 0) return kind === HELLO && this.onHello(text as Hello)
    if (!this.helloReceived) return false
    // A frame sent before the client learned that the stream had ended.
    if (!isOpening) return id > 0 && (this.hasWrapped || id <= (id % 2 === 0 ? this.ownId : this.lastId))
    const wraps = this.lastId - id > STREAM_NUMBERS / 2
    if ((id <= this.lastId && !wraps) || id % 2 !== 1) return false
    if (wraps) this.hasWrapped = true
    this.lastId = id
    try {
      this.openStream(id, kind, text)
    } catch (error) {
      if (!(error instanceof StackError)) throw error
      this.sendText(id, STREAM_CLOSED, 0, { reason: 'aborted', error: errorSummary(error) })
    }
    return true
  }

  private resolveName(number: number, { name, family }: NameQuery): boolean {
    const { findName } = this.parent
    if (findName === undefined) return false
    const answer = (found: ResolvedAddresses): void => this.sendText(0, LOOKUP_RESULT, number, found)
    if (this.pendingQueries >= QUERIES_MAX) answer(null)
    else {
      this.pendingQueries++
      void findName(name, family)
        .catch(() => null)
        .then(found => {
          this.pendingQueries--
          if (this.channel !== null) answer(found)
        })
    }
    return true
  }

  private openStream(id: number, kind: number, options: unknown): void {
    const { runtime, streamsMax } = this.parent
    if (this.streams.size >= streamsMax)
      throw new StackError('ERR_NO_BUFFERS', `a client has ${streamsMax} connections at the most`)
    if (kind === CONNECT) {
      const connection = TcpConnection.connect(runtime, options as TcpConnectOptions)
      const { local, remote, settings } = connection
      this.sendText(id, NAMES, 0, { local, remote, settings })
      this.add(id, new IpcConnection(this, id, connection))
    } else if (kind === ENDPOINT) {
      // An attached program is no service of the node, so `trust` does not close its ports.
      const endpoint = openAs(runtime, this.owner, () =>
        UdpEndpoint.open(runtime, { ...(options as EndpointOptions), service: null }, `udp:pid-${this.pid}`),
      )
      this.sendText(id, NAMES, 0, { ...endpoint.names, zones: linkNames() })
      this.add(id, new IpcEndpoint(this, id, endpoint))
    } else this.listen(id, { ...(options as PortListenOptions) })
  }

  private listen(id: number, { joins, onlyHolds, ...options }: PortListenOptions): void {
    const { runtime, listeners } = this.parent
    // As in `node:cluster`, the instances' n-th listeners on any port have the same one.
    const nth = !this.owner.isAlone && options.port === 0 ? ` ${++this.anyPorts}` : ''
    const owner = { ...this.owner, name: this.owner.name + nth, joins: joins === true }
    const held = options.onlyBinds
      ? bindPort(runtime, options, owner)
      : onlyHolds === true
        ? listeners.hold(runtime, options, owner)
        : null
    if (held !== null) {
      this.sendText(id, NAMES, 0, { local: held.local })
      return this.add(id, new IpcHold(this, id, held.release))
    }
    const shared = listeners.open(runtime, options, owner)
    const agent = new IpcListener(this, id, shared, onlyHolds !== true)
    this.sendText(id, NAMES, 0, { local: shared.listener.local })
    this.add(id, agent)
    agent.pump()
  }

  /** @returns the path of another processor's port, if the client belongs there */
  private assignShare({ share, exclusive }: Hello): string | null {
    if (!isShareName(share)) return null
    const path = this.parent.place?.(share) ?? null
    if (path !== null) return path
    this.share = share
    if (exclusive !== true) this.owner = { name: `share ${JSON.stringify(share)}`, isAttached: true }
    return null
  }

  private onHello(hello: Hello): boolean {
    if (this.helloReceived || typeof hello !== 'object' || hello === null) return false
    let side: MappedNodeSide | null = null
    let movesTo: string | null
    try {
      if (hello.version !== PROTOCOL_VERSION)
        throw new StackError(
          'ERR_PROTOCOL',
          `the node speaks version ${PROTOCOL_VERSION} of the port's protocol`,
        )
      this.parent.judge(this, hello)
      movesTo = this.assignShare(hello)
      if (hello.mapped === true && movesTo === null) side = this.parent.map(this)
    } catch (error) {
      this.sendText(0, REFUSED, 0, errorSummary(error))
      this.end('closed')
      return true
    }
    this.helloReceived = true
    const { name, version: nodeVersion } = this.parent
    this.sendText(0, WELCOME, 0, {
      version: PROTOCOL_VERSION,
      name,
      nodeVersion,
      pid: process.pid,
      settings: CONNECTION_SETTINGS,
      controls: [...congestionControlsOf(this.parent.runtime).keys()],
      controlOptions: [...congestionControlsOf(this.parent.runtime).values()].map(
        ({ options = {} }) => options,
      ),
      mapped: side?.layout ?? null,
      findsNames: this.parent.findName !== undefined,
      rpcTransport: rpcTransports.get(this.parent.runtime),
      ...this.callers.news(),
      ...(movesTo === null ? {} : { movesTo }),
    })
    if (side !== null && this.channel !== null) this.parent.upgrade(this, side)
    else side?.close()
    return true
  }

  drained(): void {
    if (this.isReplyBlocked) {
      this.isReplyBlocked = false
      this.applyPause()
    }
    const list = [...this.waiting]
    this.waiting.clear()
    for (const stream of list) stream.drained()
  }

  down(reason: ChannelEnd): void {
    this.end(reason)
  }

  // ---- the end

  end(reason: ChannelEnd | 'closed'): void {
    const { channel } = this
    if (channel === null) return
    this.channel = null
    channel.close()
    this.departure = reason !== 'gone' ? 'ended' : channel.isTruncated ? 'cut' : 'died'
    for (const stream of [...this.streams.values()]) stream.abandon()
    this.waiting.clear()
    this.parent.gone(this, reason)
  }
}

/** @param mp - consumed */
function drop(mp: Mblk | null): null {
  if (mp !== null) freemsg(mp)
  return null
}
