/**
 * A node's IPC port: a Unix socket through which other processes use the node's sockets (`putnext/ipc`). Only the owner
 * may connect. Each client has its own limits, and a misbehaving client is disconnected without affecting the others.
 *
 * - The file mode and peer credentials admit only the node's user and root (`refused-user`).
 * - A dead client's sockets and memory are freed (`ended-gone`). Its written data is still sent for a minute, unless
 *   memory is short (`lingers-ended`), up to 4 MiB for all clients together (`lingers-refused`). A connection is reset
 *   if the client died within a message, or while waiting for credit.
 * - Malformed input disconnects only its sender, and resets its connections (`ended-malformed`).
 * - A client with 1 MiB of unread answers is not read until it catches up. At 65,536 waiting messages, it is
 *   disconnected (`ended-overrun`).
 */

import { type Counters, declareCounters, plainCounters, REQUESTED, TALLY } from '../../base/counters.ts'
import { StackError } from '../../base/errors.ts'
import { errnoName } from '../../host/host-error.ts'
import { type Shim, shimHint, tryShim } from '../../host/shim.ts'
import { makeSocketFile, removeSocketFile, restrictToOwner } from '../../host/socket-file.ts'
import type { Runtime } from '../../streams/runtime.ts'
import type { Stream } from '../../streams/stream.ts'
import type { Channel, ChannelEnd } from '../channel.ts'
import { openChannelStream, setStreamService } from '../channel-stream.ts'
import { MappedChannel } from '../mapped-channel.ts'
import { MappedNodeSide } from '../mapped-node.ts'
import { SocketChannel } from '../socket-channel.ts'
import { BACKLOG, IpcAcceptor } from './acceptor.ts'
import { type AgentOwner, IpcAgent } from './agent.ts'
import { SharedListeners } from './shared-listener.ts'
import type { LingeringConnection } from './stream.ts'

const CLIENTS_MAX = 256
const STREAMS_MAX = 4_096
/** Timeout in ms for a client's HELLO. */
const HELLO_MS = 5_000
/** Limit on the total cost of unsent data from departed clients, and the time that each connection may linger. */
const LINGER_COST_MAX = 4 * 1024 * 1024
const LINGER_TICKS = 60
const LINGER_TICK_MS = 1_000
/** A stopping node waits for its programs until this many consecutive checks find no new frame. */
const IDLE_POLLS = 25

const COUNTERS = declareCounters({
  accepted: TALLY,
  'refused-user': REQUESTED,
  'refused-clients': REQUESTED,
  'refused-hello': REQUESTED,
  'refused-memory': REQUESTED,
  'refused-descriptors': REQUESTED,
  'ended-closed': TALLY,
  'ended-gone': TALLY,
  'ended-malformed': REQUESTED,
  'ended-overrun': REQUESTED,
  'lingers-refused': REQUESTED,
  'lingers-ended': REQUESTED,
})

export interface IpcPortOptions {
  readonly path: string
  /** Descriptor of the arena's memory, for clients that map it. The caller closes it after the port. */
  readonly memory?: number
  /** Maximum concurrent clients. Default: 256. */
  readonly clients?: number
  /** Maximum connections and listeners per client. Default: 4,096. */
  readonly connections?: number
}

/** Spreads the instances of a program over the processors of a node. */
export interface InstancePlacement {
  /** @returns the path of another processor's port for a new instance; null for this one */
  place(share: string): string | null
  /** An instance on this processor has gone. */
  ended(share: string): void
}

/** The part of a node that a port needs. */
export interface IpcNode {
  readonly name: string
  readonly version: string
  readonly runtime: Runtime
  readonly shim: Shim | null
  /** The shim's number of the runtime's arena. */
  readonly arenaId: number
  /** Runs the stack now. */
  run(): void
  /** Called while the loop polls for packets. Each returns whether other work has arrived. */
  readonly pollers: Set<() => boolean>
  /** Resolves names for programs. Without it they can use only addresses. */
  readonly findName?: AgentOwner['findName']
  /** Only a node with several processors has it. */
  readonly placement?: InstancePlacement | undefined
}

interface Client {
  readonly agent: IpcAgent
  readonly stream: Stream
  readonly channel: SocketChannel
  readonly helloTimer: NodeJS.Timeout
  /** Polls a mapped client. */
  poll: (() => boolean) | null
}

export class IpcPort implements AgentOwner {
  readonly path: string
  readonly counters: Counters<(typeof COUNTERS.names)[number]> = plainCounters(COUNTERS)
  readonly runtime: Runtime
  readonly name: string
  readonly version: string
  readonly streamsMax: number
  readonly listeners: SharedListeners = new SharedListeners()
  readonly findName: AgentOwner['findName']
  private readonly clientsMax: number
  private readonly shim: Shim
  private readonly arenaId: number
  private readonly node: IpcNode
  /** Descriptor of the arena's memory; null if it is not shared. */
  private readonly memory: number | null
  private readonly stream: Stream
  private readonly acceptor: IpcAcceptor
  private readonly clients = new Map<IpcAgent, Client>()
  /** Lingering connections, oldest first. */
  private readonly lingering = new Map<LingeringConnection, { readonly cost: number; ticks: number }>()
  private lingeringCost = 0
  private lingerTimer: NodeJS.Timeout | null = null
  private hasStoppedAccepting = false
  /** Total frames received from all clients at the last {@link pollDrain} call. */
  private framesReceived = -1
  private idlePolls = 0
  private closed = false

  private constructor(node: IpcNode, shim: Shim, fd: number, options: IpcPortOptions) {
    this.path = options.path
    this.shim = shim
    this.arenaId = node.arenaId
    this.node = node
    this.memory = options.memory ?? null
    this.runtime = node.runtime
    this.name = node.name
    this.version = node.version
    this.findName = node.findName
    this.clientsMax = options.clients ?? CLIENTS_MAX
    this.streamsMax = options.connections ?? STREAMS_MAX
    const context = { runtime: node.runtime, shim, arenaId: node.arenaId }
    this.acceptor = new IpcAcceptor(
      context,
      fd,
      visitor => this.onAccept(visitor),
      () => this.counters['refused-descriptors']++,
    )
    this.stream = openChannelStream(node.runtime, 'ipc').stream
    setStreamService(this.stream, {
      serve: () => {},
      counters: this.counters,
      describe: () => this.describe(),
    })
  }

  /**
   * Opens the port and starts listening.
   * @throws StackError `ERR_SHIM_MISSING`; `ERR_ADDR_IN_USE` if a node is listening there or the file is not a socket;
   * `ERR_ACCESS`; `ERR_BAD_CONFIG` if the path is too long
   */
  static async open(node: IpcNode, options: IpcPortOptions): Promise<IpcPort> {
    const { path } = options
    const { shim } = node
    if (shim === null)
      throw new StackError(
        'ERR_SHIM_MISSING',
        'the IPC port needs the native addon, which this node has not loaded',
        {
          hint: tryShim() === null ? shimHint() : 'in a lab of mode inproc, give the node "ipc: true"',
        },
      )
    const fd = await makeSocketFile(path, () => shim.unixListen(path, BACKLOG))
    if (fd < 0) throw new StackError('ERR_ACCESS', `cannot listen on ${path} (${errnoName(-fd)})`)
    restrictToOwner(path)
    return new IpcPort(node, shim, fd, options)
  }

  // ---- clients

  private onAccept(fd: number): void {
    const peer = new Int32Array(2)
    const own = process.geteuid?.() ?? -1
    const known = this.shim.unixPeer(fd, peer) === 0
    if (!known || (peer[1] !== own && peer[1] !== 0)) return this.refuse(fd, 'refused-user')
    // Accept one client over the limit, so that it can be sent the reason for its refusal.
    if (this.clients.size > this.clientsMax) return this.refuse(fd, 'refused-clients')
    const { runtime, shim, arenaId } = this
    if (shim.sendDescriptor(fd, this.memory ?? -1) < 0) return this.refuse(fd, 'refused-memory')
    const agent = new IpcAgent(this, peer[0]!)
    const { stream, q } = openChannelStream(runtime, `ipc:${peer[0]}`)
    let channel: SocketChannel
    try {
      channel = new SocketChannel({ shim, arenaId, runtime, run: () => this.node.run() }, fd, q, agent)
    } catch {
      stream.close()
      this.counters['refused-memory']++
      return
    }
    agent.channel = channel
    this.bindService(stream, agent, channel)
    const helloTimer = setTimeout(() => {
      if (!agent.hasHello) agent.end('malformed')
    }, HELLO_MS)
    helloTimer.unref()
    this.clients.set(agent, { agent, stream, channel, helloTimer, poll: null })
    this.counters.accepted++
  }

  private bindService(stream: Stream, agent: IpcAgent, channel: Channel): void {
    setStreamService(stream, {
      serve: () => channel.serve(),
      counters: channel.counters,
      describe: () => ({ pid: agent.pid, streams: agent.streamCount, waitingBytes: channel.waitingBytes }),
    })
  }

  private refuse(fd: number, counter: 'refused-user' | 'refused-clients' | 'refused-memory'): void {
    this.counters[counter]++
    this.shim.fdClose(fd)
  }

  judge(): void {
    if (this.clients.size <= this.clientsMax) return
    this.counters['refused-hello']++
    throw new StackError('ERR_BUSY', `the port has ${this.clientsMax} clients already`, {
      hint: 'raise "clients" under "ipc" in the file of the node',
    })
  }

  place(share: string): string | null {
    return this.node.placement?.place(share) ?? null
  }

  map(): MappedNodeSide {
    if (this.memory === null) {
      this.counters['refused-hello']++
      throw new StackError('ERR_NOT_SUPPORTED', 'this node does not share its memory', {
        hint: 'start it with --ipc-mapped',
      })
    }
    const side = MappedNodeSide.open(this.runtime.arena)
    if (side !== null) return side
    this.counters['refused-memory']++
    throw new StackError('ERR_NO_BUFFERS', 'the node has no memory for one more mapped client')
  }

  upgrade(agent: IpcAgent, side: MappedNodeSide): void {
    const client = this.clients.get(agent)!
    const { shim, runtime } = this
    const context = { words: runtime.arena.words, now: () => shim.now(), run: () => this.node.run() }
    const q = client.stream.bottom.other
    const channel = new MappedChannel(context, client.channel, q, side.makeRings(), side, agent)
    side.onReturn = () => channel.scheduleReturns()
    agent.channel = channel
    client.poll = () => channel.poll()
    this.node.pollers.add(client.poll)
    this.bindService(client.stream, agent, channel)
  }

  gone(agent: IpcAgent, reason: ChannelEnd | 'closed'): void {
    const client = this.clients.get(agent)
    if (client === undefined) return
    this.clients.delete(agent)
    clearTimeout(client.helloTimer)
    if (agent.share !== null) this.node.placement?.ended(agent.share)
    if (client.poll !== null) this.node.pollers.delete(client.poll)
    this.counters[`ended-${reason}`]++
    if (reason === 'malformed' || reason === 'overrun')
      this.runtime.event(
        'warn',
        'ipc.client-ended',
        `the client of process ${agent.pid} was ended: ${reason}`,
      )
    // Close the client's stream later, because this call may come from inside that stream.
    setImmediate(() => client.stream.close())
  }

  linger(connection: LingeringConnection, cost: number): boolean {
    if (this.closed || this.lingeringCost + cost > LINGER_COST_MAX || this.runtime.arena.isLow) {
      this.counters['lingers-refused']++
      return false
    }
    this.lingering.set(connection, { cost, ticks: 0 })
    this.lingeringCost += cost
    this.lingerTimer ??= setInterval(() => this.reapLingering(), LINGER_TICK_MS).unref()
    return true
  }

  /**
   * Aborts lingering connections that take too long, or whose memory is needed. Lingering is only a courtesy to the
   * peer.
   */
  private reapLingering(): void {
    let isLow = this.runtime.arena.isLow
    for (const [connection, each] of [...this.lingering]) {
      if (++each.ticks <= LINGER_TICKS && !isLow) continue
      isLow = false
      this.counters['lingers-ended']++
      connection.abort()
    }
  }

  onLingerEnd(connection: LingeringConnection): void {
    const each = this.lingering.get(connection)
    if (each === undefined) return
    this.lingering.delete(connection)
    this.lingeringCost -= each.cost
    if (this.lingering.size > 0 || this.lingerTimer === null) return
    clearInterval(this.lingerTimer)
    this.lingerTimer = null
  }

  describe(): object {
    return {
      path: this.path,
      clients: [...this.clients.keys()].map(({ pid, streamCount }) => ({ pid, streams: streamCount })),
    }
  }

  /**
   * Called every millisecond while a node shuts down.
   * @returns the work left: programs' unsent data, data they have not read, and the remaining time to wait for frames
   * in flight
   */
  pollDrain(): number {
    let left = this.lingeringCost
    let frames = 0
    for (const { channel } of this.clients.keys()) {
      left += channel?.waitingBytes ?? 0
      frames += channel?.counters['frames-in'] ?? 0
    }
    if (frames !== this.framesReceived) this.idlePolls = 0
    this.framesReceived = frames
    return left + (this.clients.size === 0 ? 0 : Math.max(0, IDLE_POLLS - this.idlePolls++))
  }

  /** Stops accepting programs and removes the socket file. */
  stopAccepting(): void {
    if (this.hasStoppedAccepting) return
    this.hasStoppedAccepting = true
    removeSocketFile(this.path)
    this.acceptor.close()
  }

  /** Ends every client. */
  close(): void {
    if (this.closed) return
    this.stopAccepting()
    this.closed = true
    for (const agent of [...this.clients.keys()]) agent.end('closed')
    for (const connection of [...this.lingering.keys()]) connection.abort()
    this.stream.close()
  }
}
