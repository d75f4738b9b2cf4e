/**
 * A client's end of the port. Dispatches frames to streams, assigns stream numbers, and tracks streams blocked on
 * memory or room.
 */

import { StackError } from '../base/errors.ts'
import { deserializeStackError, type ErrorSummary } from '../base/serialized-error.ts'
import { after, milliseconds } from '../base/time.ts'
import type { Timer } from '../base/timers.ts'
import { isTooOld, PeerTooOldError } from '../base/too-old.ts'
import { freemsg } from '../streams/mblk/alloc.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import type { AnyQueue } from '../streams/module.ts'
import { qenable } from '../streams/queue.ts'
import type { Runtime } from '../streams/runtime.ts'
import type { CloseReason } from '../transport/close-reason.ts'
import { CONGESTION_CONTROLS, type KnownControls } from '../transport/congestion/controls.ts'
import { CONNECTION_SETTINGS, type ConnectionSettings } from '../transport/settings.ts'
import { type CallerUpdate, ReceivedCallers } from './callers.ts'
import type { Channel, ChannelEnd, ChannelUser } from './channel.ts'
import { CreditBudget } from './credit.ts'
import type { MappedLayout } from './mapped-node.ts'
import { NameQueries, type ResolvedAddresses } from './name-queries.ts'
import {
  ABORT,
  INCOMING,
  LOOKUP_RESULT,
  nextStreamNumber,
  REFUSED,
  takeText,
  textMessage,
  WELCOME,
} from './protocol.ts'
import { ANY_MEMORY, BodySplitter, type SendMemory } from './send-data.ts'

/** A stream whose other half is in the node. */
export interface RemoteStream {
  /** @param mp - consumed */
  frame(kind: number, detail: number, mp: Mblk | null): void
  /** The channel has room again. */
  drained(): void
  /** Called when the node has released a shared-memory block that the stream sent. */
  returned?(bytes: number): void
  over(reason: CloseReason, error: StackError | null): void
}

/** A node's description of itself to a client that it accepts. */
export interface Welcome extends CallerUpdate {
  readonly version: number
  readonly name: string
  readonly nodeVersion: string
  readonly pid: number
  readonly settings: ConnectionSettings
  /** Names of the node's congestion controls. */
  readonly controls: readonly string[]
  /** The defaults of the options of each of them. */
  readonly controlOptions: readonly object[]
  /** Layout of the memory, for a mapped client. */
  readonly mapped: MappedLayout | null
  /** Whether the node resolves names. Absent if it does not. */
  readonly findsNames?: boolean
  /** The user's transport that carries the node's RPC. Absent for TCP. */
  readonly rpcTransport?: string | undefined
  /** For a client with a share: the port of another processor, to attach to instead. */
  readonly movesTo?: string
}

const RETRY = milliseconds(10)

const controlStubs = (names: readonly string[], options: readonly object[]): KnownControls =>
  new Map(names.map((name, i) => [name, { ...CONGESTION_CONTROLS.get(name), name, options: options[i]! }]))

export class ClientPort implements ChannelUser {
  readonly runtime: Runtime
  channel: Channel | null = null
  /** Initial settings of connections. */
  settings: ConnectionSettings = CONNECTION_SETTINGS
  /** The congestion controls that the node had at the welcome. */
  controls: KnownControls = new Map()
  /** Called with the node's welcome, or with the error that ended the port. */
  onWelcome: ((answer: Welcome | StackError) => void) | null = null
  onDown: ((error: StackError) => void) | null = null
  private readonly streams = new Map<number, RemoteStream>()
  private readonly waiting = new Set<RemoteStream>()
  private readonly starved = new Set<AnyQueue>()
  /** Streams whose data waits for blocks. */
  private readonly waitingForBlocks = new Set<RemoteStream>()
  private readonly retry: Timer
  private ownId = -1
  private error: StackError | null = null

  readonly names = new NameQueries((kind, number, query) => {
    if (this.error !== null) throw this.error
    this.sendText(0, kind, number, query)
  })
  readonly memory: SendMemory
  readonly splitter: BodySplitter
  readonly credits: CreditBudget
  readonly callers: ReceivedCallers

  /** @param creditBytes - total bytes that all connections may have in flight beyond their initial credit */
  constructor(runtime: Runtime, q: AnyQueue, creditBytes: number, memory: SendMemory = ANY_MEMORY) {
    this.runtime = runtime
    this.credits = new CreditBudget(creditBytes)
    this.callers = new ReceivedCallers(runtime)
    this.memory = memory
    this.splitter = new BodySplitter(memory)
    this.retry = runtime.timer(q, () => this.retryStarved())
  }

  // ---- streams

  /** Allocates a number for a stream that this side opens. @throws StackError if the port is gone */
  allocateId(): number {
    if (this.error !== null) throw this.error
    this.ownId = nextStreamNumber(this.ownId, this.streams)
    return this.ownId
  }

  add(id: number, stream: RemoteStream): void {
    this.streams.set(id, stream)
  }

  remove(id: number): void {
    const stream = this.streams.get(id)
    if (stream === undefined) return
    this.waiting.delete(stream)
    this.waitingForBlocks.delete(stream)
    this.streams.delete(id)
  }

  /** Number of streams that still have state in the node. */
  get streamCount(): number {
    return this.streams.size
  }

  // ---- sending

  /** @param mp - consumed */
  send(stream: number, kind: number, detail: number, mp: Mblk | null): void {
    if (this.channel !== null) this.channel.send(stream, kind, detail, mp)
    else if (mp !== null) freemsg(mp)
  }

  /** @throws StackError `ERR_NO_BUFFERS` */
  sendText(stream: number, kind: number, detail: number, value: unknown): void {
    const mp = textMessage(this.runtime.arena, value)
    if (mp === null) throw new StackError('ERR_NO_BUFFERS', 'the port has no block left')
    this.send(stream, kind, detail, mp)
  }

  /** Whether the channel is full. If so, calls the stream's `drained` once there is room. */
  isFull(stream: RemoteStream): boolean {
    if (this.channel?.isFull !== true) return false
    this.waiting.add(stream)
    return true
  }

  // ---- events from the channel

  frame(id: number, kind: number, detail: number, mp: Mblk | null): boolean {
    if (id !== 0) {
      const stream = this.streams.get(id)
      if (stream !== undefined) stream.frame(kind, detail, mp)
      else {
        // The stream closed while this frame was in flight. If the frame announces a connection, abort it, or it would
        // stay open.
        if (kind === INCOMING) this.send(detail, ABORT, 0, null)
        if (mp !== null) freemsg(mp)
      }
      return true
    }
    const text = takeText(mp)
    if (kind === LOOKUP_RESULT) {
      this.names.answer(detail, text as ResolvedAddresses)
      return true
    }
    if (kind === WELCOME) this.onWelcome?.(this.accept(text as Welcome))
    else if (kind === REFUSED) this.onWelcome?.(deserializeStackError(text as ErrorSummary))
    return kind === WELCOME || kind === REFUSED
  }

  private accept(welcome: Welcome): Welcome | StackError {
    const { name, nodeVersion } = welcome
    if (isTooOld(nodeVersion)) return new PeerTooOldError(`the node ${name}`, nodeVersion)
    this.applyWelcome(welcome)
    return welcome
  }

  applyWelcome({ settings, controls, controlOptions, from }: Welcome): void {
    this.callers.apply({ from })
    this.settings = settings
    this.controls = controlStubs(controls, controlOptions)
  }

  drained(): void {
    const list = [...this.waiting]
    this.waiting.clear()
    for (const stream of list) stream.drained()
  }

  down(end: ChannelEnd): void {
    const text =
      end === 'gone'
        ? 'the node ended, or broke the port off: attach again when it runs'
        : `the port broke off: ${end}`
    this.end(new StackError('ERR_CONN_RESET', text))
  }

  /** Ends the port and all its streams. */
  end(error: StackError): void {
    if (this.error !== null) return
    this.error = this.runtime.gone = error
    this.channel = null
    for (const stream of [...this.streams.values()]) stream.over('aborted', error)
    this.streams.clear()
    this.names.end()
    this.onWelcome?.(error)
    this.onDown?.(error)
  }

  // ---- memory

  /** Re-enables a queue later, when blocks may be free. */
  retryLater(q: AnyQueue): void {
    this.starved.add(q)
    this.retrySoon()
  }

  /** Calls the stream's `drained` when blocks may be free to copy its data into. */
  waitForBlocks(stream: RemoteStream): void {
    this.waitingForBlocks.add(stream)
    this.retrySoon()
  }

  isStarved(stream: RemoteStream): boolean {
    return this.waitingForBlocks.has(stream)
  }

  count(counter: 'no-views' | 'no-buffers'): void {
    if (this.channel !== null) this.channel.counters[counter]++
  }

  private retrySoon(): void {
    const { timers, clock } = this.runtime
    if (!this.retry.armed) timers.arm(this.retry, after(clock.now(), RETRY))
  }

  /** Called when the node has returned a block that a stream sent. */
  onBlockReturned(stream: number, bytes: number): void {
    this.streams.get(stream)?.returned?.(bytes)
    this.retryStarved()
  }

  /** Wakes the queues and streams that were waiting for blocks. */
  retryStarved(): void {
    if (this.starved.size > 0) {
      const list = [...this.starved]
      this.starved.clear()
      for (const q of list) qenable(q)
    }
    if (this.waitingForBlocks.size === 0) return
    const list = [...this.waitingForBlocks]
    this.waitingForBlocks.clear()
    for (const stream of list) stream.drained()
  }

  stop(): void {
    this.runtime.timers.cancel(this.retry)
    this.starved.clear()
    this.waitingForBlocks.clear()
  }
}
