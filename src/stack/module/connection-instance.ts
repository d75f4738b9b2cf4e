/**
 * A connection module on one stream: it collects bytes, and calls the functions of the definition.
 *
 * Both sides queue, so a service procedure sees if the end follows the data. The read side converts one record at a
 * time while there is room, so a peer cannot flood it with data that expands.
 */
import { StackError } from '../base/errors.ts'
import {
  canputnext,
  esballoc,
  flushAsAsked,
  freemsg,
  getq,
  isHighPriority,
  M_DATA,
  M_FLUSH,
  M_IOCTL,
  type Mblk,
  makeError,
  messageBytes,
  messageFrom,
  putnext,
  putq,
  qenable,
  readMessage,
} from '../streams/index.ts'
import type { AnyQueue } from '../streams/module.ts'
import type { ConnectionEnd } from '../transport/ends.ts'
import type { SocketName } from '../transport/names.ts'
import { ORDREL_IND, ORDREL_REQ, primitiveOf } from '../transport/primitives.ts'
import type {
  ByteConverter,
  ByteSender,
  ConnectionModuleDefinition,
  ModuleConnection,
} from './connection-definition.ts'

/** Most bytes of an incomplete record, in each direction. */
const RECORD_BYTES_MAX = 256 * 1024
/** Bytes of unsent replies at which reading pauses, so that a peer that never reads cannot fill the memory. */
const REPLY_BYTES_MAX = 64 * 1024
const EMPTY: Buffer = Buffer.alloc(0)
/** The address of both ends on a stream that is no connection, as in a test's rig. */
const NO_NAME: SocketName = { address: '0.0.0.0', family: 4, port: 0 }

/** Progress of one direction. */
interface Flow {
  unused: Buffer
  /** The converter was called with `isLast`. */
  sawLast: boolean
  isEnded: boolean
}

/** Progress of the connection. A reloaded version shares this object with the old one. */
class Progress {
  readonly up: Flow = { unused: EMPTY, sawLast: false, isEnded: false }
  readonly down: Flow = { unused: EMPTY, sawLast: false, isEnded: false }
  readonly replies: Uint8Array[] = []
  replyBytes = 0
  hasStarted = false
  hasFailed = false
}

const unchanged: ByteConverter<unknown> = (bytes, send) => {
  send(bytes)
  return bytes.length
}

const wayOf = (q: AnyQueue): 'up' | 'down' => (q.isRead ? 'up' : 'down')

const isEnd = (q: AnyQueue, mp: Mblk | null): boolean =>
  mp !== null && primitiveOf(mp) === (q.isRead ? ORDREL_IND : ORDREL_REQ)

export class ConnectionInstance<S> {
  readonly state: S
  readonly counters: Record<`${'up' | 'down'}-${'in' | 'out'}`, number>
  private readonly read: AnyQueue
  private readonly write: AnyQueue
  private readonly definition: ConnectionModuleDefinition<S>
  private readonly progress: Progress
  private readonly transport: Partial<ConnectionEnd>
  private readonly connection: ModuleConnection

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
    this.transport = transport
    this.progress = former?.progress ?? new Progress()
    this.counters = { 'down-in': 0, 'down-out': 0, 'up-in': 0, 'up-out': 0, ...former?.counters }
    // Some transports learn the addresses only when the connection is established.
    this.connection = {
      get local() {
        return transport.local ?? NO_NAME
      },
      get remote() {
        return transport.remote ?? NO_NAME
      },
      reply: bytes => this.reply(bytes),
    }
  }

  put(q: AnyQueue, mp: Mblk): void {
    if (mp.type === M_FLUSH) flushAsAsked(q, mp)
    // A program expects the answer to a request at once, also during a handshake.
    if (isHighPriority(mp) || mp.type === M_IOCTL) putnext(q, mp)
    else putq(q, mp)
  }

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

  serveWrite(): void {
    const { write } = this
    this.start()
    if (canputnext(write)) this.sendReplies()
    if (!this.mayWrite()) return
    // The end follows its data even without room, so that a module below also gets both together.
    while (canputnext(write) || (isEnd(write, write.first) && this.progress.replyBytes === 0)) {
      const mp = getq(write)
      if (mp === null) return
      this.accept(write, mp)
      this.convert(write, isEnd(write, write.first))
    }
  }

  /** Leaves no hole in the stream: written bytes are converted, and received ones go up as they are. */
  close(): void {
    const { read, write, progress, transport } = this
    const isReloaded = read.next?.state?.progress === progress
    // A new version that was only tried has never been on the stream.
    if (isReloaded || write.back === null || this.isOnListener) return
    try {
      this.finishWriting()
    } finally {
      // A stream that lost data must not end like a complete one.
      if (progress.hasFailed && transport.abort !== undefined) {
        transport.silent = true
        transport.abort()
      }
    }
    if (progress.hasFailed) return
    this.send(read, [progress.up.unused])
    for (let mp = getq(read); mp !== null; mp = getq(read)) putnext(read, mp)
  }

  private finishWriting(): void {
    const { write } = this
    this.start()
    this.sendReplies()
    if (!this.mayWrite()) {
      if (write.first !== null) this.fail(this.protocolError('closed during the handshake, with unsent data'))
      return
    }
    for (let mp = getq(write); mp !== null; mp = getq(write)) {
      this.accept(write, mp)
      this.convert(write, write.first === null || isEnd(write, write.first))
    }
    this.end(write)
  }

  /** Autopush also puts the module on listeners, which carry no data. */
  private get isOnListener(): boolean {
    return 'hasNext' in this.transport
  }

  private start(): void {
    const { progress, definition } = this
    if (progress.hasStarted || this.isOnListener) return
    if (definition.greet !== undefined && this.transport.stateName === 'SYN-SENT') return
    progress.hasStarted = true
    this.call(this.write, definition.greet)
  }

  /** True after the handshake, and after a failure, when written data is discarded. */
  private mayWrite(): boolean {
    const { progress } = this
    try {
      return progress.hasFailed || (progress.hasStarted && (this.definition.isReady?.(this.state) ?? true))
    } catch (error) {
      this.fail(error)
      return true
    }
  }

  private reply(bytes: Uint8Array): boolean {
    const { progress } = this
    if (progress.down.isEnded) return false
    if (bytes.length > 0) progress.replies.push(Buffer.from(bytes))
    progress.replyBytes += bytes.length
    qenable(this.write)
    return true
  }

  private sendReplies(): void {
    const { progress } = this
    if (progress.replies.length === 0) return
    progress.replyBytes = 0
    this.send(this.write, progress.replies.splice(0))
    qenable(this.read)
  }

  /** Adds data to the unused bytes, and passes other messages on. @param mp - consumed */
  private accept(q: AnyQueue, mp: Mblk): void {
    const { progress } = this
    const flow = progress[wayOf(q)]
    if (mp.type !== M_DATA) {
      if (!isEnd(q, mp)) return putnext(q, mp)
      this.end(q)
      if (!progress.hasFailed) return putnext(q, mp)
    } else if (!progress.hasFailed) {
      const [before, size] = [flow.unused.length, messageBytes(mp)]
      flow.unused = Buffer.concat([flow.unused], before + size)
      readMessage(mp, 0, flow.unused, before, size, 'stack')
    }
    freemsg(mp)
  }

  /** Reports the end of one direction to the module, once: by `isLast` or by its function for the end. */
  private end(q: AnyQueue): void {
    const way = wayOf(q)
    const flow = this.progress[way]
    if (flow.isEnded) return
    this.convert(q, true)
    if (!q.isRead) this.sendReplies()
    flow.isEnded = true
    if (!flow.sawLast) this.call(q, this.definition[`${way}End`])
    if (q.isRead && !this.mayWrite())
      this.fail(this.protocolError("the peer's data ends within the handshake"))
  }

  /** Sends one message: of one received record, or of all written ones. @returns whether bytes were used */
  private convert(q: AnyQueue, isLast: boolean): boolean {
    const way = wayOf(q)
    const flow = this.progress[way]
    const converter = this.definition[way]
    if (flow.unused.length === 0) return false
    if (isLast && converter !== undefined) flow.sawLast = true
    let used = 0
    this.call(q, (send, state, connection) => {
      do {
        const bytes = flow.unused
        used = (converter ?? unchanged)(bytes, send, state, isLast, connection)
        if (!Number.isInteger(used) || used < 0 || used > bytes.length)
          throw new RangeError(`${way} must return the number of bytes that it used, not ${used}`)
        if (used === 0 && isLast) throw this.protocolError('the data ends within a record')
        if (used === 0 && bytes.length > RECORD_BYTES_MAX)
          throw new StackError(
            'ERR_MSG_TOO_LONG',
            `${q.info.name}: a record exceeds ${RECORD_BYTES_MAX} bytes`,
          )
        flow.unused = used === bytes.length ? EMPTY : bytes.subarray(used)
        this.counters[`${way}-in`] += used
      } while (used > 0 && flow.unused.length > 0 && !q.isRead)
    })
    return used > 0 && !this.progress.hasFailed
  }

  /** Calls a function of the module, and passes its output on as one message. */
  private call(q: AnyQueue, sender: ByteSender<S> | undefined): void {
    if (sender === undefined || this.progress.hasFailed) return
    const output: Uint8Array[] = []
    try {
      sender(part => void output.push(Buffer.from(part)), this.state, this.connection)
    } catch (error) {
      return this.fail(error)
    }
    this.send(q, output)
  }

  private send(q: AnyQueue, parts: readonly Uint8Array[]): void {
    const bytes = parts.length === 1 ? parts[0]! : Buffer.concat(parts)
    if (bytes.length === 0 || this.progress.hasFailed) return
    const { arena } = q.stream.runtime
    const mp = messageFrom(arena, bytes, 0, bytes.length, 'stack') ?? esballoc(arena, bytes, () => {})
    if (mp === null) return this.fail(new StackError('ERR_NO_BUFFERS', `${q.info.name}: no block is left`))
    this.counters[`${wayOf(q)}-out`] += bytes.length
    putnext(q, mp)
  }

  private protocolError(text: string): StackError {
    return new StackError('ERR_PROTOCOL', `${this.definition.name}: ${text}`)
  }

  /** Reports an error to the program, which resets the connection. @throws the error, if it is a bug of the module */
  private fail(error: unknown): void {
    const { arena } = this.read.stream.runtime
    this.progress.hasFailed = true
    const reason = error instanceof Error ? error.message : String(error)
    const mp =
      error instanceof StackError
        ? makeError(arena, error.code, reason)
        : makeError(arena, 'ERR_MODULE_FAULT', `module ${this.definition.name} failed: ${reason}`)
    if (mp !== null) putnext(this.read, mp)
    if (mp === null || !(error instanceof StackError)) throw error
  }
}
