/**
 * A connection module on one stream: it collects bytes, and calls the functions of the definition.
 *
 * Written data is converted at once, and the transport's flow control reaches the program. It is queued only during a
 * handshake, without room, or if the end is about to follow. The read side converts one record at a time while there
 * is room, so a peer cannot flood it with data that expands.
 */

import { declareCounters, plainCounters, TALLY } from '../base/counters.ts'
import { StackError } from '../base/errors.ts'
import { withSite } from '../base/user-code.ts'
import { type Call, misuse } from '../checks/calls/misuse.ts'
import { isStopper } from '../checks/failed-instances.ts'
import { HookRunner } from '../checks/runner.ts'
import { flushAsAsked } from '../streams/flush.ts'
import { freemsg } from '../streams/mblk/alloc.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import { INSPECT } from '../streams/mblk/print.ts'
import { isHighPriority, M_DATA, M_FLUSH, M_IOCTL } from '../streams/mblk/types.ts'
import type { AnyQueue } from '../streams/module.ts'
import { putnext } from '../streams/putnext.ts'
import { canputnext, getq, holdq, putq, qenable, releaseq } from '../streams/queue.ts'
import { kindOfStream } from '../streams/stream-kinds.ts'
import { formatSocketName, type SocketName } from '../transport/names.ts'
import { type ConnectionEnd, ORDREL_IND, ORDREL_REQ, primitiveOf } from '../transport/primitives.ts'
import { appendInput, messageOfParts, type UnusedBytes } from './connection-bytes.ts'
import { checkUsed, copyArgument, isRefusal, readReadiness } from './connection-checks.ts'
import type {
  ByteConverter,
  ByteSender,
  ConnectionModuleDefinition,
  ModuleConnection,
} from './connection-definition.ts'
import { reportBug, resetWith } from './connection-failure.ts'

const COUNTERS = declareCounters({
  'down-in': TALLY,
  'down-out': TALLY,
  'up-in': TALLY,
  'up-out': TALLY,
})

/** Most bytes of an incomplete record, in each direction. */
const RECORD_BYTES_MAX = 256 * 1024
/** Bytes of unsent replies at which reading pauses, so that a peer that never reads cannot fill the memory. */
const REPLY_BYTES_MAX = 64 * 1024
const EMPTY: Buffer = Buffer.alloc(0)
/** The address of both ends on a stream that is no connection, as in a test's rig. */
const NO_NAME: SocketName = { address: '0.0.0.0', family: 4, port: 0 }

const LATE_SEND = 'it works only until your function returns; to send to the peer later, use connection.reply'

/** Progress of one direction. */
interface Flow extends UnusedBytes {
  /** Bytes that the module has consumed since its last output. */
  consumed: number
  /** The converter was called with `isLast`. */
  sawLast: boolean
  isEnded: boolean
  /** Collects the output while a function of this direction runs; null at other times. */
  output: Uint8Array[] | null
}

const newFlow = (): Flow => ({
  unused: EMPTY,
  spareBytes: 0,
  consumed: 0,
  sawLast: false,
  isEnded: false,
  output: null,
})

/** Progress of the connection. A reloaded version shares this object with the old one. */
class Progress {
  readonly up = newFlow()
  readonly down = newFlow()
  /** Replies and output for the peer that are not sent yet, in the order in which the module made them. */
  readonly unsent: Uint8Array[] = []
  /** Called when the handshake no longer holds written data back. */
  onReleased: (() => void) | null = null
  replyBytes = 0
  expectsEnd = false
  hasStarted = false
  /** `isReady` has returned false. */
  hasWaited = false
  hasFailed = false
}

const unchanged: ByteConverter<unknown> = (bytes, send) => {
  send(bytes)
  return bytes.length
}

const directionOf = (q: AnyQueue): 'up' | 'down' => (q.isRead ? 'up' : 'down')

const isEnd = (q: AnyQueue, mp: Mblk | null): boolean =>
  mp !== null && primitiveOf(mp) === (q.isRead ? ORDREL_IND : ORDREL_REQ)

export class ConnectionInstance<S> {
  /** @internal */
  readonly state: S
  /** @internal */
  readonly counters: Record<`${'up' | 'down'}-${'in' | 'out'}`, number>
  /** @internal */
  readonly runner: HookRunner
  private readonly read: AnyQueue
  private readonly write: AnyQueue
  private readonly definition: ConnectionModuleDefinition<S>
  private readonly progress: Progress
  private readonly transport: Partial<ConnectionEnd>
  private readonly connection: ModuleConnection
  private readonly senders: Record<'up' | 'down', (bytes: Uint8Array) => void>

  /** @internal */
  constructor(
    read: AnyQueue,
    definition: ConnectionModuleDefinition<S>,
    state: S,
    former?: ConnectionInstance<S>,
  ) {
    const transport = (read.stream.driverState ?? {}) as Partial<ConnectionEnd>
    this.read = read
    this.write = read.other
    this.definition = definition
    this.state = state
    this.runner = new HookRunner('connection', definition, read.stream.runtime, error =>
      this.fail(read, error),
    )
    this.transport = transport
    this.progress = former?.progress ?? new Progress()
    this.counters = Object.assign(plainCounters(COUNTERS), former?.counters)
    this.senders = { up: this.makeSend(read), down: this.makeSend(read.other) }
    const reply = (bytes: Uint8Array, ...more: unknown[]): boolean =>
      this.reply(this.copy(this.write, reply, bytes, more))
    // Some transports learn the addresses only when the connection is established.
    const connection = {
      isClient: transport.isClient ?? true,
      get local() {
        return transport.local ?? NO_NAME
      },
      get remote() {
        return transport.remote ?? NO_NAME
      },
      get nowMs() {
        return read.stream.runtime.clock.now() / 1_000
      },
      reply,
      [INSPECT]: (): string =>
        `ModuleConnection { ${formatSocketName(connection.local)} to ${formatSocketName(connection.remote)} }`,
    }
    this.connection = connection
  }

  /** False in a test's rig, on a link, and on any other stream that has no connection or listener. @internal */
  get isOnSocket(): boolean {
    return kindOfStream(this.read.stream) === 'connection' || this.isOnListener
  }

  /** After a pop or a reload: the bytes that may have gone with the state. See `held-data.ts`. @internal */
  get missingBytes(): number {
    const { read, progress } = this
    const next = this.isReloaded(read) ? (read.next!.state as ConnectionInstance<S>) : null
    const isInherited = next !== null && (next.state === this.state || next.definition.open.length > 1)
    return isInherited || progress.hasFailed ? 0 : progress.up.consumed + progress.down.consumed
  }

  /** Makes written data wait for the service procedure, which then finds the end behind it. For `socket.end(data)`. @internal */
  expectEnd(): void {
    this.progress.expectsEnd = true
  }

  /** Returns true if a handshake holds written data back, which a close would lose. Then `released` is called later. @internal */
  holdsData(released: () => void): boolean {
    if (this.write.first === null || this.mayWrite()) return false
    this.progress.onReleased = released
    return true
  }

  /** @internal */
  putRead(mp: Mblk): void {
    const { read } = this
    if (mp.type === M_FLUSH) flushAsAsked(read, mp)
    if (isHighPriority(mp)) putnext(read, mp)
    else putq(read, mp)
  }

  /** @internal */
  putWrite(mp: Mblk): void {
    const { write } = this
    if (mp.type === M_FLUSH) flushAsAsked(write, mp)
    // A program expects the answer to a request at once, also during a handshake.
    if (isHighPriority(mp) || mp.type === M_IOCTL) return putnext(write, mp)
    this.start()
    if (write.first !== null || this.progress.expectsEnd || !this.mayPass(mp)) {
      putq(write, mp)
      return qenable(write)
    }
    this.pass(mp)
    if (!canputnext(write)) holdq(write)
  }

  /** @internal */
  serveRead(): void {
    const { read, write, progress } = this
    this.start()
    while (canputnext(read) && progress.replyBytes < REPLY_BYTES_MAX) {
      if (this.convert(read, isEnd(read, read.first))) continue
      const mp = getq(read)
      if (mp === null) break
      this.accept(read, mp)
    }
    // The peer's data may have completed the handshake.
    if (write.first !== null) qenable(write)
  }

  /** @internal */
  serveWrite(): void {
    const { write } = this
    this.start()
    if (canputnext(write)) this.sendToPeer()
    while (write.first !== null && this.mayPass(write.first)) this.pass(getq(write)!)
    if (canputnext(write)) releaseq(write)
    else holdq(write)
    const released = this.progress.onReleased
    if (released === null || !this.mayWrite()) return
    this.progress.onReleased = null
    released()
  }

  /** The end needs no room, so that a module below gets it together with the last data. */
  private mayPass(mp: Mblk): boolean {
    return this.mayWrite() && (mp.type !== M_DATA || canputnext(this.write))
  }

  /** Converts written data, or passes another message down. @param mp - consumed */
  private pass(mp: Mblk): void {
    const { write } = this
    const isData = mp.type === M_DATA
    this.accept(write, mp)
    if (isData) this.convert(write, isEnd(write, write.first))
  }

  /** Leaves no hole in the stream: written bytes are converted, and received ones go up as they are. @internal */
  close(): void {
    const { read, write, progress, transport } = this
    // A new version that was only tried has never been on the stream.
    if (this.isReloaded(read) || write.back === null || this.isOnListener) return
    if (write.next !== read.next!.other) this.finishWriting()
    // A plain module has taken over the queued messages, so older bytes would arrive behind them.
    else if (
      !isStopper(read.next!) &&
      progress.up.unused.length + progress.down.unused.length + progress.unsent.length > 0
    )
      this.fail(read, this.protocolError('replaced by another kind of module, while it held data'))
    progress.down.isEnded = true
    // A stream that lost data must not end like a complete one.
    if (progress.hasFailed && kindOfStream(read.stream) === 'connection') {
      transport.silent = true
      transport.abort!()
    }
    if (progress.hasFailed) return
    this.send(read, [Buffer.from(progress.up.unused)])
    for (let mp = getq(read); mp !== null; mp = getq(read)) putnext(read, mp)
  }

  /** Returns true if a reload has replaced this queue's instance. */
  private isReloaded(q: AnyQueue): boolean {
    return q.removed && q.next?.state?.progress === this.progress
  }

  /** The same queue of the running version. After a reload, a module may still use objects of its old version. */
  private current(q: AnyQueue): AnyQueue {
    while (this.isReloaded(q)) q = q.next!
    return q
  }

  private finishWriting(): void {
    const { write } = this
    this.start()
    this.sendToPeer()
    while (write.first !== null && this.mayWrite()) this.pass(getq(write)!)
    if (write.first !== null)
      this.fail(write, this.protocolError('closed during the handshake, with unsent data'))
    else if (this.mayWrite()) this.end(write)
  }

  /** Autopush also puts the module on listeners, which carry no data. */
  private get isOnListener(): boolean {
    return kindOfStream(this.read.stream) === 'listener'
  }

  private start(): void {
    const { progress, definition } = this
    if (progress.hasStarted || this.isOnListener) return
    if (definition.greet !== undefined && this.transport.stateName === 'SYN-SENT') return
    progress.hasStarted = true
    this.call(this.write, 'greet', definition.greet)
  }

  /** True after the handshake, and after a failure, when written data is discarded. */
  private mayWrite(): boolean {
    const { progress, definition } = this
    if (progress.hasFailed) return true
    if (!progress.hasStarted || !definition.isReady) return progress.hasStarted
    try {
      const result = definition.isReady(this.state, this.connection)
      if (readReadiness(this.runner, result, progress.hasWaited)) return true
      progress.hasWaited = true
      return false
    } catch (error) {
      this.fail(this.write, error)
      return true
    }
  }

  private makeSend(q: AnyQueue): (bytes: Uint8Array) => void {
    const flow = this.progress[directionOf(q)]
    const send = (bytes: Uint8Array, ...more: unknown[]): void => {
      if (flow.output) flow.output.push(this.copy(q, send, bytes, more))
      else this.failByBug(q, withSite(this.definition, misuse(send, null, LATE_SEND)))
    }
    return send
  }

  /** A wrong call does not throw: the module could catch that and lose the bytes, or be in a timer of its own. */
  private copy(q: AnyQueue, call: Call, bytes: Uint8Array, more: readonly unknown[]): Buffer {
    try {
      const copy = copyArgument(call, bytes, more)
      const count = q.stream.runtime.arena.copies.stack
      count.bytes += copy.length
      count.calls++
      return copy
    } catch (error) {
      this.failByBug(q, withSite(this.definition, error as Error))
      return EMPTY
    }
  }

  private reply(bytes: Buffer): boolean {
    const { progress } = this
    if (progress.down.isEnded || progress.hasFailed) return false
    if (bytes.length > 0) progress.unsent.push(bytes)
    progress.replyBytes += bytes.length
    qenable(this.current(this.write))
    return true
  }

  private sendToPeer(): void {
    const { progress } = this
    if (progress.unsent.length === 0) return
    if (progress.replyBytes >= REPLY_BYTES_MAX) qenable(this.read)
    progress.replyBytes = 0
    this.send(this.write, progress.unsent.splice(0))
  }

  /** Adds data to the unused bytes, and passes other messages on. @param mp - consumed */
  private accept(q: AnyQueue, mp: Mblk): void {
    const { progress } = this
    const flow = progress[directionOf(q)]
    if (mp.type !== M_DATA) {
      if (!isEnd(q, mp)) return putnext(q, mp)
      this.end(q)
      if (!progress.hasFailed) return putnext(q, mp)
    } else if (!progress.hasFailed) appendInput(flow, mp)
    freemsg(mp)
  }

  /** Reports the end of one direction to the module, once: by `isLast` or by its function for the end. */
  private end(q: AnyQueue): void {
    const direction = directionOf(q)
    const flow = this.progress[direction]
    if (flow.isEnded) return
    this.convert(q, true)
    if (!q.isRead) this.sendToPeer()
    flow.isEnded = true
    if (!flow.sawLast) this.call(q, `${direction}End`, this.definition[`${direction}End`])
    if (q.isRead && !this.mayWrite())
      this.fail(q, this.protocolError("the peer's data ends within the handshake"))
  }

  /** Sends one message: of one received record, or of all written ones. @returns whether bytes were used */
  private convert(q: AnyQueue, isLast: boolean): boolean {
    const direction = directionOf(q)
    const flow = this.progress[direction]
    const converter = this.definition[direction]
    if (flow.unused.length === 0) return false
    if (isLast && converter !== undefined) flow.sawLast = true
    let used = 0
    this.call(q, direction, (send, state, connection) => {
      do {
        const bytes = flow.unused
        used = (converter ?? unchanged)(bytes, send, state, isLast, connection)
        checkUsed(this.runner, direction, used, bytes.length)
        if (used === 0 && isLast) throw this.protocolError('the data ends within a record')
        if (used === 0 && bytes.length > RECORD_BYTES_MAX)
          throw new StackError(
            'ERR_MSG_TOO_LONG',
            `${q.info.name}: a record exceeds ${RECORD_BYTES_MAX} bytes`,
          )
        flow.unused = used === bytes.length ? EMPTY : bytes.subarray(used)
        this.counters[`${direction}-in`] += used
        flow.consumed += used
      } while (used > 0 && flow.unused.length > 0 && !q.isRead && !this.progress.hasFailed)
    })
    return used > 0 && !this.progress.hasFailed
  }

  /** Calls a function of the module, and passes its output on as one message. */
  private call(q: AnyQueue, hook: string, sender: ByteSender<S> | undefined): void {
    if (!sender || this.progress.hasFailed) return
    const direction = directionOf(q)
    const flow = this.progress[direction]
    const outer = flow.output
    const output = q.isRead ? [] : this.progress.unsent
    flow.output = output
    try {
      this.runner.check(hook, sender(this.senders[direction], this.state, this.connection))
    } catch (error) {
      return this.fail(q, error)
    } finally {
      flow.output = outer
    }
    if (output.length > 0) flow.consumed = 0
    if (q.isRead) this.send(q, output)
    else this.sendToPeer()
  }

  private send(q: AnyQueue, parts: readonly Uint8Array[]): void {
    let size = 0
    for (const part of parts) size += part.length
    if (size === 0 || this.progress.hasFailed) return
    const mp = messageOfParts(q.stream.runtime.arena, parts)
    if (mp === null) return this.fail(q, new StackError('ERR_NO_BUFFERS', `${q.info.name}: no block is left`))
    this.counters[`${directionOf(q)}-out`] += size
    putnext(q, mp)
  }

  private protocolError(text: string): StackError {
    return new StackError('ERR_PROTOCOL', `${this.definition.name}: ${text}`)
  }

  /** Resets the connection. From now on, data is discarded in both directions. */
  private fail(q: AnyQueue, error: unknown): void {
    if (!isRefusal(error)) return this.failByBug(q, error)
    if (this.progress.hasFailed) return
    this.progress.hasFailed = true
    resetWith(this.current(this.read), error.code, error.message)
  }

  private failByBug(q: AnyQueue, error: unknown): void {
    if (this.progress.hasFailed) return
    this.progress.hasFailed = true
    reportBug(this.current(q), error)
  }
}
