/**
 * A stream: its head, modules and driver, the changes to them while messages flow, and a program's calls.
 *
 * The queue pairs of head and driver are half of the memory of a connection, so an idle stream may rest: it gives them
 * to a `QueuePool`, and takes others when it needs them. A stream whose queues were handed out by {@link Stream.top} or
 * {@link Stream.bottom} never rests, so modules, multiplexors and programs see none of this.
 * @see streamio(7I), open(9E), getmsg(2), putmsg(2)
 */

import { StackError } from '../base/errors.ts'
import { callGuarded } from '../base/rethrow.ts'
import { isBuiltIn } from './built-in.ts'
import { checkSent, handOn } from './checks/calls/sent.ts'
import { checkPolicyOf, mustBePolicy } from './checks/declaration.ts'
import { drain, isByteStream, moveQueued, resetConnection } from './checks/drain.ts'
import {
  fallenOn,
  forgetFailures,
  forgetFallen,
  makeStopper,
  noteFailure,
  noteFallen,
  noteLateFailure,
  replaceFallen,
  reportFault,
  standingAbove,
  stopperOf,
} from './checks/fallen.ts'
import { announceFault } from './checks/fault-notice.ts'
import { watchLoss } from './checks/held-data.ts'
import { asModule, ModuleKeeper } from './checks/keeper.ts'
import { locateOpenError } from './checks/open-error.ts'
import {
  closeModule,
  dismiss,
  dropQueued,
  givenPolicy,
  noteOptions,
  notePolicy,
  openedWith,
  policyOf,
  retire,
} from './instance.ts'
import { makeIoctl } from './ioctl.ts'
import { freemsg } from './mblk/alloc.ts'
import type { Mblk } from './mblk/mblk.ts'
import { INSPECT } from './mblk/print.ts'
import { messageFrom } from './mblk/pullup.ts'
import { isHighPriority } from './mblk/types.ts'
import {
  type AnyDriver,
  type AnyModule,
  type AnyQueue,
  type DriverInfo,
  type DriverLinkSettings,
  type FaultPolicy,
  isDriver,
  type LowerInfo,
} from './module.ts'
import { fault, put, putnext } from './putnext.ts'
import {
  bcanputnext,
  canputnext,
  getq,
  lowerSideNames,
  makePair,
  putbq,
  type Queue,
  qenable,
  setKeeper,
} from './queue.ts'
import type { Runtime } from './runtime.ts'
import {
  Callbacks,
  failIoctls,
  Head,
  headInfo,
  IOCTLS_MAX,
  NOBODY,
  type Program,
  takeQueued,
} from './stream-head.ts'

/** Maximum modules per stream. */
export const MODULES_MAX = 24
const NAME_SEPARATOR = '#'

const NO_LINKS: ReadonlyMap<number, Stream> = new Map()

interface Link {
  readonly lower: Stream
  readonly queue: AnyQueue
}

/** The part of a `QueuePool` that its streams use. */
export interface QueueLender {
  /** High-water and low-water mark of the heads' read queues, in bytes. */
  readonly headBytes: number
  /** Registers a stream that has queues. */
  add(stream: Stream): void
  remove(stream: Stream): void
  /** @returns the head's read queue of a spare set of queues, if there is one */
  takeSpare(): Queue<Head> | undefined
}

/** Options of `Stream.open`. */
export interface OpenOptions {
  /**
   * Name for display and plumbing commands. Default: the driver's name, or the stream name that the driver supplies.
   */
  readonly name?: string
  /** Passed to the driver's `open`. */
  readonly options?: unknown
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
  protected readonly head = new Head()
  /** The read queues of both ends; null while the stream rests. */
  private headQueue: Queue<Head> | null = null
  private driverQueue: AnyQueue | null = null
  /** The driver's state while no queue holds it. */
  private restingState: unknown = undefined
  /** The pool that may take the queues; null if the stream keeps them. */
  private pool: QueueLender | null = null
  /** Index in the pool's list of streams that have queues. Managed by the pool. @internal */
  poolIndex = 0
  private readonly givenName: string | null
  /** The multiplexor's lower side that took the head's place, if any. */
  protected lowerInfo: LowerInfo<unknown> | null = null
  /** The streams linked below, by number; null until the first is linked. */
  protected links: Map<number, Link> | null = null
  private nextLink = 1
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
    this.makeQueues()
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
    runtime.streams.add(stream)
    try {
      for (const spec of runtime.registry.autopush(info.name))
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
    return driver.streamName === undefined || driverState === undefined
      ? driver.name
      : driver.streamName(driverState)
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
    if (head.program instanceof Callbacks && head.program !== NOBODY) return head.program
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
    putbq(this.topNow, mp)
  }

  /**
   * Sends a message downstream, without copying.
   * @param mp - consumed if the result is true. If false, the caller keeps it and waits for `onWritable`
   * @throws StackError if the stream failed, hung up or is closed; `mp` is freed
   * @see putmsg(2)
   */
  putmsg(mp: Mblk): boolean {
    if (mp.keeper !== null || !mp.live) checkSent(this.putmsg, mp)
    if (this.head.error !== null || this.head.hangup || this.closed || this.lowerInfo !== null) {
      freemsg(mp)
      throw this.downError()
    }
    if (!isHighPriority(mp) && !bcanputnext(this.topNow.other, mp.band)) return false
    if (mp.keeper !== null) handOn(mp, this.runtime.arena.running)
    putnext(this.topNow.other, mp)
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
    let answer: IoctlAnswer | null = null
    let isLate = false
    const take = (given: IoctlAnswer): void => {
      if (isLate) callGuarded(() => onLate?.(given))
      else answer = given
    }
    this.request(
      command,
      argument,
      value => take({ value }),
      error => take({ error }),
    )
    isLate = true
    const given = answer as IoctlAnswer | null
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
      for (const { queue } of this.instances()) this.takeOut(queue, true)
    this.release()
    this.closed = true
    closeModule(this.bottom)
    retire(this.bottom)
    retire(this.top)
    if (this.head.pending !== null)
      failIoctls(this.head, new StackError('ERR_STREAM_CLOSED', `stream ${this.name} was closed`))
    if (this.isNamed) forgetFailures(this, () => true)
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
    if (isDriver(info))
      throw new StackError('ERR_PLUMBING', `${info.name} is a driver, not a module: open it`)
    if (above.stream !== this || above.removed || !above.isRead || above === this.bottom)
      throw new StackError('ERR_PLUMBING', `there is no room below ${above.holderName} on ${this.name}`)
    if (this.instances().length >= MODULES_MAX) {
      throw new StackError(
        'ERR_PLUMBING',
        `stream ${this.name} has ${MODULES_MAX} modules, which is the limit`,
      )
    }
    const read = makePair<unknown>(this, info, undefined)
    // Set the new pair's outgoing links before its incoming ones, so that `open` may send (qprocson in STREAMS).
    read.next = above
    read.other.next = above.other.next
    try {
      checkPolicyOf(info)
      mustBePolicy(onFault, info.name)
      info.checkDriver?.(this.driver.name)
      openInstance(read, options)
    } catch (error) {
      retire(read)
      throw locateOpenError(info, this.name, error)
    }
    noteOptions(read, options)
    notePolicy(read, onFault)
    this.place(read, above.other.next!.other, above)
    replaceFallen(read)
    this.plumbingChanged()
  }

  private place(read: AnyQueue, below: AnyQueue, above: AnyQueue): void {
    this.join(below, read)
    this.join(read, above)
    this.runtime.verifier?.cover(read)
    // Wake the queues that feed the new module. They may be waiting for a full queue beyond it, which would now
    // back-enable the new module instead of them.
    for (const q of [read, read.other]) if (q.back !== null) qenable(q.back)
  }

  /**
   * Opens a new version of a module to replace an instance, with that instance's options. Nothing changes until
   * {@link takeOver}.
   * @param old - the instance's read queue; an instance that threw has no state to hand over
   * @throws StackError if `open` throws
   * @kept
   */
  openSuccessor(old: AnyQueue, info: AnyModule): AnyQueue {
    drain(old, false)
    const read = makePair<unknown>(this, info, undefined)
    read.next = standingAbove(old)
    read.other.next = old.removed ? read.next.other.next : old.other.next
    try {
      checkPolicyOf(info)
      info.checkDriver?.(this.driver.name)
      const options = openedWith(old)
      const former = old.removed ? undefined : asModule(old, 'handOver', () => old.info.handOver?.(old))
      openInstance(read, options, former)
      noteOptions(read, options)
      notePolicy(read, givenPolicy(old))
      return read
    } catch (error) {
      retire(read)
      throw locateOpenError(info, this.name, error)
    }
  }

  /**
   * Replaces the instance `old` with its successor, and closes `old`. Messages on the old queues go to the successor.
   * @kept
   */
  takeOver(old: AnyQueue, read: AnyQueue): void {
    const hasFallen = fallenOn(this).includes(old)
    if (old.removed && !hasFallen) return dismiss(read)
    const above = standingAbove(old)
    this.place(read, (hasFallen ? above : old).other.next!.other, above)
    if (closeInFavourOf(old, read, hasFallen))
      resetConnection(this, `the module ${old.info.name} was replaced while it held data`)
    if (hasFallen) forgetFallen(this, one => one === old)
    this.plumbingChanged()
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
    this.takeOut(read, false)
    forgetFallen(this, one => stopperOf(one) === read)
  }

  private takeOut(read: AnyQueue, isClosing: boolean): void {
    drain(read, true)
    if (read.removed) return
    const hasLost = watchLoss(read, isClosing ? 'close' : 'pop')
    this.detach(read)
    if (hasLost()) {
      const text = `the module ${read.info.name} was removed while it held data`
      resetConnection(this, text, isClosing)
    }
    this.flushRemoved(read)
    this.plumbingChanged()
  }

  private detach(read: AnyQueue): void {
    const below = read.other.next!.other
    this.join(below, read.next!)
    for (const q of [read, read.other]) q.removed = true
    closeModule(read)
  }

  private flushRemoved(read: AnyQueue): void {
    for (const q of [read, read.other]) {
      for (let mp = q.first; mp !== null; mp = mp.next) this.runtime.counters['messages-flushed-by-pop']++
      dropQueued(q)
      // Wake a queue that was waiting for the removed one.
      if (q.back !== null) qenable(q.back)
    }
  }

  /** Joins two instances, given by their read queues, and recomputes the flow control shortcuts. */
  private join(below: AnyQueue, above: AnyQueue): void {
    below.next = above
    above.other.next = below.other
    this.shortCuts()
  }

  private plumbingChanged(): void {
    const info = this.lowerInfo
    if (info?.changed === undefined) return
    const q = this.top as AnyQueue
    if (q.keeper === null) return info.changed(q)
    try {
      q.keeper.run('changed', info.changed, info, q)
    } catch (error) {
      fault(q, null, error)
    }
  }

  /**
   * Opens another driver at the bottom, and closes the old one. No stream may be linked below.
   * @throws if `open` throws; the stream is unchanged then
   * @kept
   */
  setDriver(
    info: AnyDriver,
    options?: unknown,
    link?: DriverLinkSettings,
    onFault?: ((q: AnyQueue, error: unknown) => void) | null,
  ): void {
    const old = this.bottom
    const read = makePair<unknown>(this, info, undefined)
    read.next = old.next
    try {
      setState(
        read,
        asModule(read, 'open', () => info.open(read, options, undefined, link)),
      )
    } catch (error) {
      retire(read)
      throw error
    }
    if (onFault) read.keeper!.onFault = onFault
    Object.assign(this, { driver: info, driverQueue: read })
    this.join(read, old.next!)
    // A timer or a listener that the old driver has left behind must reach nothing.
    old.next = null
    dismiss(old)
    this.runtime.verifier?.cover(read)
    if (read.other.back !== null) qenable(read.other.back)
    this.plumbingChanged()
  }

  /**
   * Handles an exception from a procedure on this stream. A module is removed, and a driver stays. A fault in a head
   * or in a multiplexor's lower side goes only to the runtime's listener.
   * @kept
   */
  moduleFault(q: AnyQueue, error: unknown): void {
    const read = q.isRead ? q : q.other
    if (q.keeper?.onFault) return q.keeper.onFault(q, error)
    // Calls that were in progress when the module failed may fail too.
    if (q.removed && q.keeper?.hasFailed) return
    const isModule = read !== this.top && read !== this.bottom
    const { reason, place } = reportFault(q, error, isModule)
    if (q.removed && isModule) noteLateFailure(read, { reason, place })
    // Do not notify the queue that just failed: it would fail again.
    if (q.removed || this.closed || read === this.top) return
    const above = read.next!
    if (isModule) {
      this.runtime.siblings?.onFault(read, reason, place)
      this.takeOff(read, reason, place)
    } else if (read.keeper !== null || isByteStream(this)) noteFailure(read, { reason, place }, false)
    announceFault(above, `module ${q.info.name} failed: ${reason}`, isModule ? read : null)
  }

  /**
   * Removes a module that has failed, and remembers it until it is replaced or dismissed. If it asked for that, a
   * stopper takes its place.
   * @param place - the file and line of the failure, if they are known
   * @kept
   */
  takeOff(read: AnyQueue, reason: string, place: string | null = null): void {
    const isStopped = policyOf(read) === 'stop'
    const stopper = isStopped ? makePair<unknown>(this, makeStopper(read.info.name, reason), null) : null
    if (read.keeper !== null) read.keeper.hasFailed = true
    if (stopper !== null) {
      stopper.next = read.next
      stopper.other.next = read.other.next
      this.place(stopper, read.other.next!.other, read.next!)
      // The output of calls that are still in progress ends there too.
      read.next = stopper
      read.other.next = stopper.other
      read.removed = read.other.removed = true
      closeModule(read)
    } else this.detach(read)
    this.flushRemoved(read)
    noteFallen(read, stopper, { reason, place })
    this.runtime.reclaimLater(read)
    this.plumbingChanged()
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
    const info = (this.bottom.info as DriverInfo).lower
    if (info === undefined)
      throw new StackError(
        'ERR_PLUMBING',
        `${this.bottom.info.name} is not a multiplexor: nothing can be linked below it`,
      )
    if (lower === this) throw new StackError('ERR_PLUMBING', 'a stream cannot be linked below itself')
    if (lower.lowerInfo !== null)
      throw new StackError('ERR_BUSY', `stream ${lower.name} is linked below a multiplexor already`)
    const q = lower.top as AnyQueue
    lower.become(info)
    if (isBuiltIn(this.driver)) lowerSideNames.delete(q)
    else {
      lowerSideNames.set(q, this.driver.name)
      setKeeper(q, new ModuleKeeper(q, this.driver))
      q.keeper!.onFault = this.bottom.keeper?.onFault ?? null
    }
    try {
      setState(
        q,
        asModule(q, 'link', () => info.link(this.bottom, q, options)),
      )
    } catch (error) {
      lower.become(null)
      throw error
    }
    const id = this.nextLink++
    this.links ??= new Map()
    this.links.set(id, { lower, queue: q })
    lower.plumbingChanged()
    // Pass the messages queued at the head to the multiplexor. Limit the loop to their current count, since it may
    // queue them again.
    for (let left = q.zero.messages; left > 0 && q.first !== null; left--) put(q, getq(q)!)
    return id
  }

  /**
   * Unlinks the stream for which {@link link} returned `id`.
   * @see I_UNLINK of streamio(7I)
   * @throws StackError `ERR_NOT_FOUND`
   */
  unlink(id: number): void {
    const link = this.links?.get(id)
    if (link === undefined) throw new StackError('ERR_NOT_FOUND', `stream ${this.name} has no link ${id}`)
    this.links!.delete(id)
    const info = link.lower.lowerInfo
    try {
      asModule(link.queue, 'unlink', () => info?.unlink(link.queue))
    } finally {
      link.lower.become(null)
    }
  }

  /** The streams linked below, by number. */
  get linked(): ReadonlyMap<number, Stream> {
    if (this.links === null) return NO_LINKS
    return new Map([...this.links].map(([id, link]) => [id, link.lower]))
  }

  /** Gives the head's queue pair the procedures of a multiplexor's lower side, or restores its own. */
  private become(info: LowerInfo<unknown> | null): void {
    const q = this.top as AnyQueue
    if (info === null) {
      dropQueued(q)
      dropQueued(q.other)
      setKeeper(q, null)
    }
    this.lowerInfo = info
    const side = info ?? headInfo
    for (const each of [q, q.other]) {
      const { put, service } = each.isRead ? side.read : side.write
      each.put = put as AnyQueue['put']
      each.service = (service as AnyQueue['service']) ?? null
      each.hiwat = side.hiwat
      each.lowat = side.lowat
    }
    if (info === null) setState(q, this.head)
    else this.runtime.verifier?.cover(q)
    this.shortCuts()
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
    if (this.headQueue === null) this.wake()
    return this.headQueue!
  }

  /** As {@link topNow}, for the driver. @internal */
  get bottomNow(): AnyQueue {
    if (this.driverQueue === null) this.wake()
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

  /** Lets the stream rest when it is idle. For the `open` of a driver that stores no queue. @kept */
  shareQueues(pool: QueueLender): void {
    this.pool = pool
    this.headQueue!.hiwat = this.headQueue!.lowat = pool.headBytes
    pool.add(this)
  }

  /** Ends {@link shareQueues}, so that the queues may be stored. @kept */
  keepQueues(): void {
    if (this.headQueue === null) this.wake()
    this.pool?.remove(this)
    this.pool = null
  }

  /**
   * Gives up the queues if they are idle. Only for the pool, and only while no procedure runs.
   * @returns the head's read queue, which leads to the other three; null if the stream needs them
   * @kept
   */
  rest(): Queue<Head> | null {
    const top = this.headQueue!
    const bottom = this.driverQueue!
    if (!isIdle(top) || !isIdle(top.other) || !isIdle(bottom) || !isIdle(bottom.other)) return null
    this.restingState = bottom.state
    this.headQueue = this.driverQueue = null
    // Spare queues must not keep a connection alive that has closed since.
    assign(top, null as never, null)
    assign(bottom, null as never, null)
    return top
  }

  private wake(): void {
    const pool = this.pool!
    const top = pool.takeSpare()
    if (top === undefined) this.makeQueues()
    else {
      this.headQueue = top
      this.driverQueue = top.other.next!.other
      assign(top, this, this.head)
      assign(this.driverQueue, this, this.restingState)
    }
    this.shareQueues(pool)
  }

  private makeQueues(): void {
    const top = makePair<Head>(this, headInfo, this.head)
    const bottom = makePair<unknown>(this, this.driver, this.restingState)
    this.headQueue = top
    this.driverQueue = bottom
    bottom.next = top
    top.other.next = bottom.other
    this.shortCuts()
  }

  /** Recomputes the flow control shortcuts. */
  protected shortCuts(): void {
    shortCutsFrom(this.driverQueue!)
    shortCutsFrom(this.headQueue!.other)
  }
}

function isIdle(q: AnyQueue): boolean {
  if (q.first !== null || q.deferredFirst !== null || q.bands !== null) return false
  return !(q.enabled || q.full || q.wantsWriter || q.quiet)
}

/** Gives an empty pair of queues to a stream. */
function assign(read: AnyQueue, stream: Stream, state: unknown): void {
  const write = read.other
  read.stream = write.stream = stream
  read.state = write.state = state
  read.wantsReader = write.wantsReader = true
}

/** Computes `forward`, `back` and `splits` for every queue, starting from one end of a stream. */
function shortCutsFrom(start: AnyQueue): void {
  let back: AnyQueue | null = null
  let first = start
  let mayGetSuper = false
  for (let q: AnyQueue | null = start; q !== null; q = q.next) {
    q.back = back
    // Only the first of a row of modules splits, so the others cost nothing.
    const takesSuper: boolean = q === start || q.next === null || q.info.superDatagrams === true
    q.splits = mayGetSuper && !takesSuper
    mayGetSuper = takesSuper
    if (q.service === null && q.next !== null) continue
    for (let each = first; each !== q; each = each.next!) each.forward = q
    q.forward = q
    if (q.next !== null) first = q.next
    if (q.service !== null) back = q
  }
}

/** Closes an instance whose successor is in place, and gives that its queued messages. @returns true if data was lost */
function closeInFavourOf(old: AnyQueue, read: AnyQueue, isClosed: boolean): boolean {
  const sides = [
    [old, read],
    [old.other, read.other],
  ] as const
  // What a user's `close` passes on is output. It must go round the successor, and ahead of the queued messages.
  const maySend = old.keeper !== null && !isClosed
  for (const [from, to] of sides) {
    from.removed = true
    if (!maySend || to.service !== null) moveQueued(from, to)
    from.next = maySend ? to.next : to
  }
  if (isClosed) return false
  const hasLost = watchLoss(old, 'reload')
  closeModule(old)
  for (const [from, to] of sides) {
    moveQueued(from, to)
    // Messages still on their way to the old instance are forwarded.
    from.next = to
  }
  return hasLost()
}

function openInstance(read: AnyQueue, options: unknown, former?: unknown): void {
  const { info, keeper } = read
  if (keeper === null) return setState(read, info.open(read, options, former))
  setState(
    read,
    asModule(read, 'open', () => info.open(read, options, former)),
  )
}

function setState(read: AnyQueue, state: unknown): void {
  read.state = state
  read.other.state = state
}
