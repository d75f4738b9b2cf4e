/**
 * One channel of a server. Reads calls only while the peer reads the replies, and queues unsent replies. So a slow
 * reader cannot pin memory.
 */
import { StackError } from '../../../stack/base/errors.ts'
import { after, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { messageBytes } from '../../../stack/streams/mblk/message.ts'
import { type RpcChannel, takeEnvelope } from '../channel/channel.ts'
import { RECORD_FAULT_CODE } from '../channel/rpcmod.ts'
import { LastCredentials } from './auth.ts'
import type { Lane, QueueEntry, ServiceQueue } from './service-queue.ts'
import type { ServerCounter, ServerSettings } from './settings.ts'

/** A call as its channel sees it: calls whose promise is pending are in a linked list. */
interface Call<C> extends QueueEntry {
  prevRunning: C | null
  nextRunning: C | null
}

/** The interface that a channel needs from its server. */
export interface ChannelOwner<C extends Call<C>> {
  readonly settings: ServerSettings
  readonly counters: Record<ServerCounter, number>
  /** A message arrived. @param mp - consumed */
  onMessage(from: ServerChannel<C>, mp: Mblk): void
  /** The channel received its first message. */
  onFirstMessage(channel: ServerChannel<C>): void
  /** The channel is no longer usable. */
  onClosed(channel: ServerChannel<C>): void
  /** Called when a reply has to be queued while memory is low. */
  onLowMemory(): void
  /** Calls that were paused because the channel had unsent replies may start now. */
  onResumed(channel: ServerChannel<C>): void
}

/** @typeParam C - `ServerCall`, which refers back to its channel */
export class ServerChannel<C extends Call<C>> {
  readonly channel: RpcChannel
  readonly isStream: boolean
  readonly credentials = new LastCredentials()
  /** Whether reading is paused because the peer does not read its replies. */
  isPaused = false
  /** The port that was given to `listen`; -1 if the channel came another way. */
  port = -1
  /** Whether any message has been received. On a stack with `trust`, only an admitted call counts. */
  hasReceived = false
  /** When the channel was last read or a call of it ended, in µs. */
  usedAt = 0
  /** Whether the last call was a probe for TLS, or was refused by the rules. */
  isUnadmitted = false
  /** Whether the server's gate has admitted this connection. */
  hasPassedGate = false
  /** The signature that arrived for the next call, and that call's xid. */
  signature: { readonly xid: number; readonly text: string } | null = null
  /** Whether the channel is closed. */
  isClosed = false
  /** Whether reading has stopped because the server is stopping. */
  isStopping = false
  /** Number of queued or running calls. */
  calls = 0
  /** Whether the call limit is reached. Reading pauses until a call ends. */
  private isBusy = false
  /** Head of the list of calls whose promise is pending. */
  firstRunning: C | null = null
  private readonly owner: ChannelOwner<C>
  private readonly lanes: (readonly [queue: ServiceQueue<C>, lane: Lane<C>])[] = []
  private lastQueue: ServiceQueue<C> | null = null
  private lastLane: Lane<C> | null = null
  /** Unsent replies, linked by `next`. On a datagram channel, each is preceded by its envelope. */
  private firstReply: Mblk | null = null
  private lastReply: Mblk | null = null
  private waitingReplies = 0
  /** Total size of the unsent replies, in bytes. */
  waitingBytes = 0
  /**
   * Lower bound on when the oldest unsent reply was queued, in µs. Advanced to the current time once the replies that
   * were waiting at the previous update have been sent.
   */
  backlogSince = 0
  private backlogBytes = 0
  private readonly stallTimer: Timer
  private readonly readMore = (): void => this.read()

  constructor(channel: RpcChannel, owner: ChannelOwner<C>) {
    this.channel = channel
    this.isStream = channel.isStream
    this.owner = owner
    this.stallTimer = new Timer(() => this.stalled())
    channel.onWritable = () => this.drain()
    channel.onTrouble = () => {
      owner.counters.trouble++
    }
    // Whether or not the peer closed gracefully, it no longer waits for replies.
    channel.onClosed = error => {
      if (error?.code === RECORD_FAULT_CODE) owner.counters['record-faults']++
      channel.close()
      this.end()
    }
    channel.onReadable = this.readMore
  }

  /** Returns this channel's lane in `queue`: its own list of calls there. */
  laneOf(queue: ServiceQueue<C>): Lane<C> {
    if (queue === this.lastQueue) return this.lastLane!
    let lane = this.lanes.find(one => one[0] === queue)?.[1]
    if (lane === undefined) {
      lane = queue.lane(this.isStream)
      lane.isBlocked = this.isPaused
      this.lanes.push([queue, lane])
    }
    this.lastQueue = queue
    this.lastLane = lane
    return lane
  }

  /** All queues in which this channel has ever had a call, each with its lane. */
  get queues(): readonly (readonly [queue: ServiceQueue<C>, lane: Lane<C>])[] {
    return this.lanes
  }

  /** Number of unsent replies. */
  get unsent(): number {
    return this.waitingReplies
  }

  // ---- reading

  private read(): void {
    const { channel, owner } = this
    const { callsPerTurn, maxCallsPerConnection } = owner.settings
    this.usedAt = channel.runtime.recent[0]!
    for (let left = callsPerTurn; left > 0; left--) {
      if (this.isPaused || this.isClosed || this.isStopping) return
      this.isBusy = this.isStream && this.calls >= maxCallsPerConnection
      if (this.isBusy) return
      const mp = channel.receive()
      if (mp === null) return
      owner.onMessage(this, mp)
      if (!this.hasReceived && !this.isUnadmitted && !this.isClosed) {
        this.hasReceived = true
        owner.onFirstMessage(this)
      }
    }
    // Yield to other channels. Setting the callback again schedules another call from the run queue.
    if (!this.isClosed) channel.onReadable = this.readMore
  }

  // ---- answering

  /**
   * Sends a reply, or queues it until the channel accepts it.
   * @param envelope - consumed; the request's envelope, or null on a stream
   * @param mp - consumed
   */
  reply(envelope: Mblk | null, mp: Mblk): void {
    const { counters } = this.owner
    if (this.isClosed) {
      counters['connection-gone']++
      freemsg(mp)
      if (envelope !== null) freemsg(envelope)
      return
    }
    counters.replies++
    if (this.firstReply === null && this.trySend(envelope, mp)) return
    if (!this.isClosed) this.enqueueReply(envelope, mp)
  }

  /** @returns whether `envelope` and `mp` were consumed */
  private trySend(envelope: Mblk | null, mp: Mblk): boolean {
    try {
      return this.channel.reply(envelope, mp)
    } catch (error) {
      if (!(error instanceof StackError)) throw error
      if (this.isStream) {
        // Abort now: the channel would report its end only after its remaining calls were read, which will not happen.
        this.owner.counters['connection-gone']++
        this.abort()
      } else this.owner.counters.trouble++
      return true
    }
  }

  private enqueueReply(envelope: Mblk | null, mp: Mblk): void {
    const { settings } = this.owner
    const entry = envelope ?? mp
    if (envelope !== null) envelope.cont = mp
    entry.next = null
    if (this.lastReply === null) this.firstReply = entry
    else this.lastReply.next = entry
    this.lastReply = entry
    this.waitingBytes += messageBytes(entry)
    if (++this.waitingReplies === 1) {
      this.updateStallTimer()
      this.restartBacklogAge()
    }
    const { maxWaitingReplies, maxWaitingReplyBytes } = settings
    if (this.waitingReplies >= maxWaitingReplies || this.waitingBytes >= maxWaitingReplyBytes) this.pause()
    if (this.channel.runtime.arena.isLow) this.owner.onLowMemory()
  }

  private restartBacklogAge(): void {
    this.backlogSince = this.channel.runtime.clock.now()
    this.backlogBytes = this.waitingBytes
  }

  private drain(): void {
    let isProgress = false
    while (this.firstReply !== null) {
      const entry = this.firstReply
      const bytes = messageBytes(entry)
      this.firstReply = entry.next
      if (this.firstReply === null) this.lastReply = null
      entry.next = null
      const mp = this.isStream ? entry : takeEnvelope(entry)!
      if (!this.trySend(this.isStream ? null : entry, mp)) {
        if (!this.isStream) entry.cont = mp
        entry.next = this.firstReply
        this.firstReply = entry
        this.lastReply ??= entry
        break
      }
      // Sending may have closed the channel and freed all its replies.
      if (this.isClosed) return
      isProgress = true
      this.waitingReplies--
      this.waitingBytes -= bytes
      this.backlogBytes -= bytes
      if (this.backlogBytes <= 0) this.restartBacklogAge()
    }
    if (isProgress) this.updateStallTimer()
    if (this.isPaused) this.resumeIfDrained()
    this.endIfDone()
  }

  // ---- the bound

  private pause(): void {
    if (this.isPaused) return
    this.isPaused = true
    this.owner.counters['reading-held']++
    for (const [queue, lane] of this.lanes) queue.setPaused(lane, true)
  }

  private resumeIfDrained(): void {
    const { maxWaitingReplies, maxWaitingReplyBytes } = this.owner.settings
    if (this.waitingReplies > maxWaitingReplies / 2 || this.waitingBytes > maxWaitingReplyBytes / 2) return
    this.isPaused = false
    for (const [queue, lane] of this.lanes) queue.setPaused(lane, false)
    this.owner.onResumed(this)
    if (!this.isClosed && !this.isStopping) this.channel.onReadable = this.readMore
  }

  /** Arms or cancels the stall timer. Only for connections: a datagram is blocked by the device, not by the peer. */
  private updateStallTimer(): void {
    if (!this.isStream) return
    const { timers, clock } = this.channel.runtime
    if (this.waitingReplies === 0) timers.cancel(this.stallTimer)
    else timers.arm(this.stallTimer, after(clock.now(), milliseconds(this.owner.settings.stallMs)))
  }

  private stalled(): void {
    this.owner.counters['connections-stalled']++
    this.abort()
  }

  // ---- running

  /** Called when one of this channel's calls is answered or abandoned. */
  callEnded(): void {
    this.calls--
    this.usedAt = this.channel.runtime.recent[0]!
    if (!this.isBusy) return
    this.isBusy = false
    if (!this.isPaused && !this.isClosed && !this.isStopping) this.channel.onReadable = this.readMore
  }

  /** Records that a call's handler returned a pending promise. */
  addRunning(call: C): void {
    call.prevRunning = null
    call.nextRunning = this.firstRunning
    if (this.firstRunning !== null) this.firstRunning.prevRunning = call
    this.firstRunning = call
  }

  removeRunning(call: C): void {
    const { prevRunning, nextRunning } = call
    if (prevRunning === null) this.firstRunning = nextRunning
    else prevRunning.nextRunning = nextRunning
    if (nextRunning !== null) nextRunning.prevRunning = prevRunning
    call.prevRunning = null
    call.nextRunning = null
  }

  // ---- the end

  /** Stops reading calls, and closes once the pending ones are answered. */
  stop(): void {
    this.isStopping = true
    this.endIfDone()
  }

  /** Closes if stopping and no calls or replies remain. */
  endIfDone(): void {
    if (this.isStopping && this.calls === 0 && this.waitingReplies === 0) this.close()
  }

  /** Sends the replies that the channel already accepted, then closes. */
  close(): void {
    if (this.isClosed) return
    this.channel.close()
    this.end()
  }

  abort(): void {
    if (this.isClosed) return
    this.channel.abort()
    this.end()
  }

  /** Stops serving the channel, and leaves it open for another owner. */
  detach(): void {
    this.end()
  }

  private end(): void {
    if (this.isClosed) return
    this.isClosed = true
    this.channel.runtime.timers.cancel(this.stallTimer)
    for (let entry = this.firstReply; entry !== null;) {
      const { next } = entry
      entry.next = null
      freemsg(entry)
      this.owner.counters['connection-gone']++
      entry = next
    }
    this.firstReply = null
    this.lastReply = null
    this.waitingReplies = 0
    this.waitingBytes = 0
    this.owner.onClosed(this)
  }
}
