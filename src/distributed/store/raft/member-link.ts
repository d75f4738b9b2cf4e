/**
 * The calls from one member to another.
 *
 * Silence does not show whether a link is broken or slow, so both are assumed. New calls take a new connection, since
 * TCP's retransmissions keep backing off on the silent one. The silent one stays open as well, and if its answer comes
 * first, it is used again. Calls have no deadline of their own, so no link is too slow to be measured.
 */
import type { Clock, Instant } from '../../../stack/base/time.ts'
import type { RpcClient } from '../../rpc/index.ts'
import { AdaptiveTimeout, LARGE_BYTES, maxTransferMs } from './adaptive-timeout.ts'
import { HELD_MS } from './held-calls.ts'
import { type BatchReply, type MessageBatch, RaftV1Client } from './raft-types.ts'

export interface DialedClient {
  readonly client: RpcClient
  /** Closes the client, and discards what it has not sent yet. */
  readonly abort: () => void
}

export interface MemberLinkOptions {
  readonly clock: Clock
  /** Makes a client that connects at its first call, and has no timeout. */
  readonly dial: () => DialedClient
  /** How long the first answer on a connection is awaited, in ms. */
  readonly firstReplyMs: number
  /** The longest round trip that is of use, in ms. */
  readonly roundTripMsMax: number
  /** Called when messages may have been lost. */
  readonly onUnreachable: () => void
}

interface Call {
  readonly bytes: number
  readonly at: Instant
}

interface Connection extends DialedClient {
  readonly api: RaftV1Client
  /** The unanswered calls, the oldest first. */
  readonly calls: Set<Call>
  /** The size of their entries. */
  bytes: number
  /** The time of the last answer, or of the first call after that. */
  waitingSince: Instant
  hasReplied: boolean
}

export class MemberLink {
  /** The latest round trip without a handshake, in ms, including the time in queues; 0 before the first. */
  roundTripMs = 0
  repliedAt: Instant | null = null
  private readonly options: MemberLinkOptions
  private readonly timeouts: AdaptiveTimeout
  private current: Connection | null = null
  /** An earlier connection whose answers are still awaited. */
  private overdue: Connection | null = null

  constructor(options: MemberLinkOptions) {
    this.options = options
    this.timeouts = new AdaptiveTimeout(options.roundTripMsMax)
  }

  /** The number of unanswered calls on the connection that the next call takes. */
  get calls(): number {
    return this.connection().calls.size
  }

  /** How long the oldest call has waited, in ms, if many bytes are on their way; otherwise 0. */
  get backlogMs(): number {
    const { calls, bytes } = this.connection()
    return bytes < LARGE_BYTES ? 0 : this.msSince(calls.values().next().value!.at)
  }

  /**
   * @param bytes - the size of its entries
   * @returns null if it failed on a connection that is no longer in use
   * @throws RpcError
   */
  async send(batch: MessageBatch, bytes: number): Promise<BatchReply | null> {
    const connection = this.connection()
    const isWarm = connection.hasReplied
    const call = this.begin(connection, bytes)
    try {
      const reply = await connection.api.send(batch)
      if (this.onReply(connection, call) && isWarm) {
        const heldMs = reply.messages.length === 0 ? HELD_MS : 0
        this.roundTripMs = Math.max(0, this.msSince(call.at) - heldMs)
      }
      return reply
    } catch (error) {
      connection.hasReplied = false
      if (connection === this.current) throw error
      return null
    } finally {
      this.end(connection, call)
    }
  }

  /** Connects ahead of the next call. */
  async open(): Promise<void> {
    const connection = this.connection()
    if (connection.hasReplied || connection.calls.size > 0) return
    const call = this.begin(connection, 0)
    await connection.client.ready().catch(() => {})
    this.end(connection, call)
  }

  private msSince(at: Instant): number {
    return (this.options.clock.now() - at) / 1_000
  }

  private connection(): Connection {
    if (this.current !== null && this.hasTimedOut(this.current)) this.markOverdue(this.current)
    if (this.current === null || this.current.client.isClosed) {
      const { client, abort } = this.options.dial()
      const waitingSince = this.options.clock.now()
      this.current = {
        client,
        abort,
        api: new RaftV1Client(client),
        calls: new Set(),
        bytes: 0,
        waitingSince,
        hasReplied: false,
      }
    }
    return this.current
  }

  private hasTimedOut(connection: Connection): boolean {
    if (connection.calls.size === 0) return false
    return this.msSince(connection.waitingSince) > this.timeouts.limitMs(oldestBytesOf(connection))
  }

  /** Only one silent connection is kept. What the other has not sent would take bandwidth from the next one. */
  private markOverdue(timedOut: Connection): void {
    const { overdue } = this
    const keepsOlder = overdue !== null && this.mayReplyFirst(overdue, timedOut)
    this.timeouts.onTimeout(oldestBytesOf(timedOut))
    this.current = null
    this.overdue = keepsOlder ? overdue : timedOut
    const other = keepsOlder ? timedOut : overdue
    other?.abort()
    this.options.onUnreachable()
  }

  /** A connection that has worked more recently has the better chance, unless the older one is amid a large call. */
  private mayReplyFirst(older: Connection, newer: Connection): boolean {
    const firstReplyMs = newer.hasReplied ? 0 : this.options.firstReplyMs
    return this.msSince(older.waitingSince) < firstReplyMs + maxTransferMs(oldestBytesOf(older))
  }

  private begin(connection: Connection, bytes: number): Call {
    const call = { bytes, at: this.options.clock.now() }
    if (connection.calls.size === 0) connection.waitingSince = call.at
    connection.calls.add(call)
    connection.bytes += bytes
    return call
  }

  /** @returns whether the answer shows the link's present speed: false if a newer connection has overtaken it */
  private onReply(connection: Connection, { bytes, at }: Call): boolean {
    if (connection === this.overdue && this.current?.hasReplied !== true) {
      this.overdue = this.current
      this.current = connection
      this.closeOverdueIfIdle()
    }
    if (connection !== this.current) return false
    this.timeouts.onReply(bytes, this.msSince(at), this.msSince(connection.waitingSince))
    this.repliedAt = connection.waitingSince = this.options.clock.now()
    connection.hasReplied = true
    return true
  }

  private end(connection: Connection, call: Call): void {
    connection.calls.delete(call)
    connection.bytes -= call.bytes
    this.closeOverdueIfIdle()
  }

  private closeOverdueIfIdle(): void {
    if (this.overdue?.calls.size !== 0) return
    this.overdue.client.close()
    this.overdue = null
  }

  /** Ends the connections. The next call opens a new one. */
  drop(): void {
    const connections = [this.current, this.overdue]
    this.current = this.overdue = null
    for (const connection of connections) connection?.client.close()
    if (connections.some(connection => connection !== null && connection.calls.size > 0))
      this.options.onUnreachable()
  }
}

const oldestBytesOf = ({ calls }: Connection): number => calls.values().next().value?.bytes ?? 0
