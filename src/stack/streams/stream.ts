/**
 * A stream, and the calls of a program on it. The work behind three groups of calls is in files of its own: pushing and
 * popping in `plumbing.ts`, linking in `multiplexing.ts`, and the queues of idle streams in `idle-streams.ts`.
 * @see streamio(7I), open(9E), getmsg(2), putmsg(2)
 */

import { StackError } from '../base/errors.ts'
import type { PayloadCounts } from '../base/payload.ts'
import { callGuarded } from '../base/rethrow.ts'
import { isPromise } from '../base/user-code.ts'
import { hasServerPort } from './autopush-port.ts'
import { makeEnds, parkStream, type QueueLender, unparkStream } from './idle-streams.ts'
import { closeModule, openInstance, retire } from './instance.ts'
import { makeIoctl } from './ioctl.ts'
import { freemsg } from './mblk/alloc.ts'
import type { Mblk } from './mblk/mblk.ts'
import { msgdsize } from './mblk/message.ts'
import { INSPECT } from './mblk/print.ts'
import { messageFrom } from './mblk/pullup.ts'
import { isHighPriority } from './mblk/types.ts'
import {
  type AnyDriver,
  type AnyModule,
  type AnyQueue,
  type FaultPolicy,
  isDriver,
  type LowerInfo,
} from './module.ts'
import { linkBelow, unlinkBelow } from './multiplexing.ts'
import { countReceived, countSent, payloadOfNew } from './payload.ts'
import { insertModule, removeModule } from './plumbing.ts'
import { putnext } from './putnext.ts'
import { bcanputnext, canputnext, putbq, type Queue, qenable } from './queue.ts'
import type { Runtime } from './runtime.ts'
import {
  Callbacks,
  failIoctls,
  Head,
  IOCTLS_MAX,
  NO_PROGRAM,
  type Program,
  takeQueued,
} from './stream-head.ts'

const NAME_SEPARATOR = '#'

const NO_LINKS: ReadonlyMap<number, Stream> = new Map()

/** Options of `Stream.open`. */
export interface OpenOptions {
  /**
   * Name for display and plumbing commands. Default: the driver's name, or the stream name that the driver supplies.
   */
  readonly name?: string
  /** Passed to the driver's `open`. */
  readonly options?: unknown
  /** Whether the stream's data is payload. Default: the driver's `isSocket`. @internal */
  readonly isSocket?: boolean
}

/** The result of {@link Stream.poll}. */
export interface PollState {
  readonly readable: boolean
  readonly writable: boolean
  readonly error: StackError | null
  readonly hangup: boolean
}

/** The outcome of a request: either a value or an error. */
export interface IoctlAnswer {
  readonly value?: unknown
  readonly error?: unknown
}

/**
 * A two-way message path between a program and a driver, with a stack of modules in between. Open one with
 * {@link Stream.open}. The program reads and writes messages at the stream head, and can push and pop modules while
 * messages flow.
 */
export class Stream {
  /** The runtime that the stream belongs to. */
  readonly runtime: Runtime
  /** The declaration of the driver at the bottom. */
  readonly driver: AnyDriver
  /** @internal */
  readonly head = new Head()
  /** Counts the data that passes the head; null unless the stream is a program's socket. @internal */
  payload: PayloadCounts | null = null
  /** The read queues of both ends; null while the stream rests. @internal */
  headQueue: Queue<Head> | null = null
  /** @internal */
  driverQueue: AnyQueue | null = null
  /** The driver's state while no queue holds it. @internal */
  restingState: unknown = undefined
  /** The pool that may take the queues; null if the stream keeps them. @internal */
  pool: QueueLender | null = null
  /** Index in the pool's list of streams that have queues. Managed by the pool. @internal */
  poolIndex = 0
  private readonly givenName: string | null
  /** The multiplexor's lower side that took the head's place, if any. @internal */
  lowerInfo: LowerInfo<unknown> | null = null
  /** The streams linked below, by number; null until the first is linked. @internal */
  links: Map<number, Stream> | null = null
  /** @internal */
  nextLink = 1
  protected closed = false
  /** The neighbours in `runtime.streams`, which manages them. @internal */
  older: Stream | null = null
  /** @internal */
  newer: Stream | null = null
  private holdsProgram = false

  protected constructor(runtime: Runtime, driver: AnyDriver, name: string | null, options: unknown) {
    this.runtime = runtime
    this.driver = driver
    this.givenName = name
    makeEnds(this)
    const bottom = this.bottomNow
    try {
      openInstance(bottom, options)
    } catch (error) {
      this.closed = true
      retire(this.bottom)
      retire(this.top)
      throw error
    }
  }

  /**
   * Opens a driver and pushes its autopush modules.
   * @param driver - its name in the registry, or the declaration itself
   * @throws StackError if the driver or an autopushed module throws; nothing stays open then
   */
  static open(runtime: Runtime, driver: string | AnyDriver, options: OpenOptions = {}): Stream {
    const info = typeof driver === 'string' ? runtime.registry.find(driver) : driver
    if (!isDriver(info))
      throw new StackError('ERR_PLUMBING', `${info.name} is a module, not a driver: push it on a stream`)
    const stream = new Stream(runtime, info, options.name ?? null, options.options)
    if (options.isSocket ?? info.isSocket) stream.payload = payloadOfNew(stream, options.options)
    runtime.streams.add(stream)
    try {
      for (const spec of runtime.registry.autopush(info.name))
        if (spec.port === undefined || hasServerPort(stream, spec.port))
          stream.push(spec.module, spec.options, spec.onFault)
    } catch (error) {
      stream.close()
      throw error
    }
    return stream
  }

  /** The stream's name, for display and for plumbing commands. */
  get name(): string {
    if (this.givenName !== null) return this.givenName
    const { driver, driverState } = this
    if (driver.streamName === undefined || driverState === undefined) return driver.name
    const name = driver.streamName(driverState)
    if (!isPromise(name)) return name
    this.runtime.supervisor.promised(this.bottom, 'streamName', name)
    return driver.name
  }

  /** Whether the stream was given a name when opened. Links and services are; short-lived connections are not. */
  get isNamed(): boolean {
    return this.givenName !== null
  }

  [INSPECT](): string {
    return `Stream ${this.name} [ ${['head', ...this.modules, this.driver.name].join(', ')} ]`
  }

  // The program's calls

  /** One object that receives all events of the head, in place of the callbacks below. */
  get program(): Program {
    return this.head.program
  }

  set program(program: Program) {
    this.head.program = program
    if (this.topNow.first !== null) qenable(this.topNow)
  }

  private get callbacks(): Callbacks {
    const { head } = this
    if (head.program instanceof Callbacks && head.program !== NO_PROGRAM) return head.program
    const callbacks = new Callbacks()
    head.program = callbacks
    return callbacks
  }

  /** Called when messages become available (edge-triggered). Call {@link getmsg} until it returns null. */
  set onReadable(callback: (() => void) | null) {
    this.callbacks.onReadable = callback
    if (callback !== null && this.topNow.first !== null) qenable(this.topNow)
  }

  /** Called when a write that was refused can be tried again. */
  set onWritable(callback: (() => void) | null) {
    this.callbacks.onWritable = callback
  }

  /** Called once, when the stream has failed or hung up. */
  set onDown(callback: (() => void) | null) {
    this.callbacks.onDown = callback
  }

  /** Called for M_CTL messages that reach the head. The callback consumes them. */
  set onControl(callback: ((mp: Mblk) => void) | null) {
    this.callbacks.onControl = callback
  }

  /**
   * Receives exceptions from the program's callbacks, which are not faults of the stream. Without it, they are uncaught
   * exceptions.
   */
  set onUncaught(callback: (error: unknown) => void) {
    this.callbacks.onUncaught = callback
  }

  /** Water marks of the head's read queue, in bytes. */
  setReadLimits(hiwat: number, lowat: number): void {
    this.top.hiwat = hiwat
    this.top.lowat = lowat
  }

  /**
   * Returns the next message without copying. A control part (M_PROTO or M_PCPROTO) comes first, if there is one.
   * @returns an owned message, or null if none is queued
   * @throws StackError with the stream's error, once all its messages are read
   * @see getmsg(2)
   */
  getmsg(): Mblk | null {
    const mp = takeQueued(this.topNow)
    if (mp === null && this.head.error !== null) throw this.head.error
    return mp
  }

  /** Puts back a message that `getmsg` returned, in front. @param mp - consumed */
  ungetmsg(mp: Mblk): void {
    countReceived(this, -msgdsize(mp))
    putbq(this.topNow, mp)
  }

  /**
   * Sends a message downstream, without copying.
   * @param mp - consumed if the result is true. If false, the caller keeps it and waits for `onWritable`
   * @throws StackError if the stream failed, hung up or is closed; `mp` is freed
   * @see putmsg(2)
   */
  putmsg(mp: Mblk): boolean {
    if (mp.keeper !== null || !mp.live) this.runtime.supervisor.offered(this.putmsg, mp)
    const { head } = this
    if (head.error !== null || head.hangup || this.closed || this.lowerInfo !== null) {
      freemsg(mp)
      throw this.downError()
    }
    const q = this.topNow.other
    if (!isHighPriority(mp) && !bcanputnext(q, mp.band)) return false
    if (mp.keeper !== null) this.runtime.supervisor.sent(mp)
    if (this.payload !== null) countSent(this, mp)
    putnext(q, mp)
    return true
  }

  /**
   * Copies bytes in and sends them as one M_DATA message.
   * @returns bytes taken: all, or 0 when the stream is full (wait for `onWritable`)
   * @throws StackError as {@link putmsg}; `ERR_NO_BUFFERS` when the arena is exhausted
   * @see write(2) on a stream
   */
  write(bytes: Uint8Array): number {
    if (!canputnext(this.topNow.other) && this.head.error === null && !this.closed) return 0
    const mp = messageFrom(this.runtime.arena, bytes, 0, bytes.length, 'edge')
    if (mp === null) throw new StackError('ERR_NO_BUFFERS', 'write: no block left')
    this.putmsg(mp)
    return bytes.length
  }

  /**
   * Sends a control request and waits for the answer of the module that knows it.
   * @param argument - a JSON value
   * @throws StackError the error with which the module refused; `ERR_IOCTL` if no module knows the command
   * @see streamio(7I), I_STR
   */
  ioctl(command: string, argument?: unknown): Promise<unknown> {
    return new Promise((resolve, reject) => this.request(command, argument, resolve, reject))
  }

  /**
   * Synchronous form of {@link ioctl}.
   * @param onLate - gets the answer if it is asynchronous, as over an IPC port; the call then returns undefined
   * @throws StackError also `ERR_WOULD_BLOCK` if the answer is asynchronous and there is no `onLate`; the request still
   * takes effect
   */
  ioctlNow(command: string, argument?: unknown, onLate?: (answer: IoctlAnswer) => void): unknown {
    let reply: IoctlAnswer | null = null
    let isLate = false
    const take = (given: IoctlAnswer): void => {
      if (isLate) callGuarded(() => onLate?.(given))
      else reply = given
    }
    this.request(
      command,
      argument,
      value => take({ value }),
      error => take({ error }),
    )
    isLate = true
    const given = reply as IoctlAnswer | null
    if (given === null && onLate !== undefined) return undefined
    if (given === null) throw new StackError('ERR_WOULD_BLOCK', `${command}: the answer is on its way`)
    if ('error' in given) throw given.error
    return given.value
  }

  private request(
    command: string,
    argument: unknown,
    resolve: (answer: unknown) => void,
    reject: (error: unknown) => void,
  ): void {
    if (this.closed || this.head.error !== null || this.lowerInfo !== null) throw this.downError()
    const pending = (this.head.pending ??= new Map())
    if (pending.size >= IOCTLS_MAX)
      throw new StackError('ERR_BUSY', `${IOCTLS_MAX} requests wait on stream ${this.name}`)
    const id = this.head.nextIoctl
    this.head.nextIoctl = (id + 1) >>> 0
    const mp = makeIoctl(this.runtime.arena, id, command, argument)
    pending.set(id, { command, resolve, reject })
    putnext(this.topNow.other, mp)
  }

  /** Keeps the program running until {@link release}, or until the stream is closed. */
  hold(): void {
    if (this.holdsProgram || this.closed) return
    this.holdsProgram = true
    this.runtime.keepalive?.ref()
  }

  /** Stops this stream from keeping the program running. Any keepalive is then up to the stream's user. */
  release(): void {
    if (!this.holdsProgram) return
    this.holdsProgram = false
    this.runtime.keepalive?.unref()
  }

  /**
   * Reports whether the stream is readable, writable, failed or hung up.
   * @see poll(2) on a stream
   */
  poll(): PollState {
    return {
      readable: this.topNow.first !== null,
      writable:
        this.head.error === null && !this.head.hangup && !this.closed && canputnext(this.topNow.other),
      error: this.head.error,
      hangup: this.head.hangup,
    }
  }

  /**
   * Pops every module, closes the driver and frees what is queued. A linked stream must be unlinked first; what is
   * linked below this one is unlinked, and stays open. Closing twice is harmless.
   */
  close(): void {
    if (this.closed) return
    if (this.lowerInfo !== null)
      throw new StackError('ERR_BUSY', `stream ${this.name} is linked below a multiplexor: unlink it first`)
    this.keepQueues()
    if (this.links !== null) for (const id of [...this.links.keys()]) this.unlink(id)
    if (this.top.other.next !== this.bottom.other)
      for (const { queue } of this.instances()) removeModule(queue, true)
    this.release()
    this.closed = true
    closeModule(this.bottom)
    retire(this.bottom)
    retire(this.top)
    if (this.head.pending !== null)
      failIoctls(this.head, new StackError('ERR_STREAM_CLOSED', `stream ${this.name} was closed`))
    if (this.isNamed) this.runtime.supervisor.closed(this)
    this.runtime.streams.delete(this)
  }

  /** True after {@link close}. */
  get isClosed(): boolean {
    return this.closed
  }

  // Modules and links

  /** Names of the modules, from the top down, without head and driver; duplicates are distinguished by `#2`, `#3`. */
  get modules(): string[] {
    return this.instances().map(({ label }) => label)
  }

  /** All instances between head and driver, from the top down, with their read queues. */
  instances(): { readonly label: string; readonly queue: AnyQueue }[] {
    const found: { label: string; queue: AnyQueue }[] = []
    if (this.isResting) return found
    for (let q = this.topNow.other.next; q !== null && q !== this.bottomNow.other; q = q.next) {
      const name = q.info.name
      const same = found.filter(({ queue }) => queue.info.name === name).length
      found.push({ label: same === 0 ? name : `${name}${NAME_SEPARATOR}${same + 1}`, queue: q.other })
    }
    return found
  }

  /** The read queue of an instance by its label, `head` and the driver's name included. @throws StackError `ERR_NOT_FOUND` */
  find(label: string): AnyQueue {
    if (label === this.top.info.name) return this.top
    if (label === this.bottom.info.name) return this.bottom
    const found = this.instances().find(instance => instance.label === label)
    if (found !== undefined) return found.queue
    const hint = `on ${this.name}: ${[...this.modules, this.bottom.info.name].join(', ')}`
    throw new StackError('ERR_NOT_FOUND', `no module "${label}" on stream ${this.name}`, { hint })
  }

  /** Puts a module right below the head. @see I_PUSH of streamio(7I) */
  push(module: string | AnyModule, options?: unknown, onFault?: FaultPolicy): void {
    this.insert(module, options, this.top, onFault)
  }

  /**
   * Inserts a module directly below `above`, a read queue of this stream, while messages keep flowing. It replaces
   * a failed module of the same name.
   * @param onFault - overrides the module's own `onFault`
   * @throws StackError if the module's `open` throws; the stream is unchanged then
   */
  insert(module: string | AnyModule, options: unknown, above: AnyQueue, onFault?: FaultPolicy): void {
    this.mustBeOpen()
    const info = typeof module === 'string' ? this.runtime.registry.find(module) : module
    insertModule(this, info, options, above, onFault)
  }

  /** Takes the topmost module off. @see I_POP of streamio(7I) @throws StackError `ERR_PLUMBING` if there is none */
  pop(): void {
    const topmost = this.instances()[0]
    if (topmost === undefined)
      throw new StackError('ERR_PLUMBING', `stream ${this.name} has no module to pop`)
    this.remove(topmost.queue)
  }

  /**
   * Removes a module from any position. Its service procedures first pass on what they can; messages still queued are
   * then freed and counted. A connection that loses data in this way is reset. Does nothing if the module was already
   * removed.
   */
  remove(q: AnyQueue): void {
    const read = q.isRead ? q : q.other
    if (read === this.top || read === this.bottom)
      throw new StackError('ERR_PLUMBING', `${q.info.name} is an end of the stream: it cannot be popped`)
    removeModule(read, false)
  }

  /**
   * Links a stream below this one's multiplexor. The lower stream's head gives way to the multiplexor's lower side
   * until `unlink`.
   * @returns the number to unlink with
   * @see I_LINK of streamio(7I)
   */
  link(lower: Stream, options?: unknown): number {
    this.mustBeOpen()
    lower.mustBeOpen()
    return linkBelow(this, lower, options)
  }

  /**
   * Unlinks the stream for which {@link link} returned `id`.
   * @see I_UNLINK of streamio(7I)
   * @throws StackError `ERR_NOT_FOUND`
   */
  unlink(id: number): void {
    unlinkBelow(this, id)
  }

  /** The streams linked below, by number. */
  get linked(): ReadonlyMap<number, Stream> {
    return this.links === null ? NO_LINKS : new Map(this.links)
  }

  /**
   * Handles an exception from the code of a queue of this stream. A module may import another copy of Putnext, and
   * reaches the node's copy through this method: only that one can record the failure for a reload.
   * @internal
   */
  moduleFault(q: AnyQueue, error: unknown): void {
    this.runtime.supervisor.fault(q, error)
  }

  /** Returns the error that explains why this stream is unusable. */
  protected downError(): StackError {
    if (this.head.error !== null) return this.head.error
    if (this.closed) return new StackError('ERR_STREAM_CLOSED', `stream ${this.name} is closed`)
    if (this.lowerInfo !== null)
      return new StackError('ERR_PLUMBING', `stream ${this.name} is linked below a multiplexor`)
    return new StackError('ERR_HANGUP', `stream ${this.name} hung up`)
  }

  protected mustBeOpen(): void {
    if (this.closed) throw this.downError()
  }

  // The queues of both ends, and resting

  /** Read queue of the head (of the multiplexor's lower side, while linked). The stream keeps its queues from now on. */
  get top(): Queue<Head> {
    if (this.pool !== null) this.keepQueues()
    return this.headQueue!
  }

  /** Read queue of the driver. The stream keeps its queues from now on. */
  get bottom(): AnyQueue {
    if (this.pool !== null) this.keepQueues()
    return this.driverQueue!
  }

  /**
   * As {@link top}, but the stream may still rest. Never store the result: in a later turn it may be another stream's.
   * @internal
   */
  get topNow(): Queue<Head> {
    if (this.headQueue === null) unparkStream(this)
    return this.headQueue!
  }

  /** As {@link topNow}, for the driver. @internal */
  get bottomNow(): AnyQueue {
    if (this.driverQueue === null) unparkStream(this)
    return this.driverQueue!
  }

  /** The result of the driver's `open`. Reading it wakes no stream. @internal */
  get driverState(): unknown {
    return this.driverQueue === null ? this.restingState : this.driverQueue.state
  }

  /** True while the stream has no queues, and so no message and no module. @internal */
  get isResting(): boolean {
    return this.headQueue === null
  }

  /** Lets the stream rest when it is idle. For the `open` of a driver that stores no queue. @internal */
  shareQueues(pool: QueueLender): void {
    this.pool = pool
    this.headQueue!.hiwat = this.headQueue!.lowat = pool.headBytes
    pool.add(this)
  }

  /** Ends {@link shareQueues}, so that the queues may be stored. @internal */
  keepQueues(): void {
    if (this.headQueue === null) unparkStream(this)
    this.pool?.remove(this)
    this.pool = null
  }

  /**
   * Gives up the queues if they are idle. Only for the pool, and only while no procedure runs.
   * @returns the head's read queue, which leads to the other three; null if the stream needs them
   * @internal
   */
  rest(): Queue<Head> | null {
    return parkStream(this)
  }
}
