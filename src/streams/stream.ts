/**
 * A program's view of a stream: opening, reading and writing, control requests, closing. Its structure is in
 * {@link Plumbing}.
 * @see streamio(7I), open(9E), getmsg(2), putmsg(2)
 */
import { StackError } from '../base/errors.ts'
import { makeIoctl } from './ioctl.ts'
import { freemsg } from './mblk/alloc.ts'
import type { Mblk } from './mblk/mblk.ts'
import { messageFrom } from './mblk/pullup.ts'
import { isHighPriority } from './mblk/types.ts'
import { type AnyDriver, isDriver } from './module.ts'
import { Plumbing, retire } from './plumbing.ts'
import { putnext } from './putnext.ts'
import { bcanputnext, canputnext, getq, putbq, qenable } from './queue.ts'
import type { Runtime } from './runtime.ts'
import { Callbacks, failIoctls, IOCTLS_MAX, NOBODY, type Program } from './stream-head.ts'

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

export class Stream extends Plumbing {
  /** The neighbours in `runtime.streams`, which manages them. */
  older: Stream | null = null
  newer: Stream | null = null
  private holdsProgram = false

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
      for (const spec of runtime.registry.autopush(info.name)) stream.push(spec.module, spec.options)
    } catch (error) {
      stream.close()
      throw error
    }
    return stream
  }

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

  set onReadable(callback: (() => void) | null) {
    this.callbacks.onReadable = callback
    if (callback !== null && this.topNow.first !== null) qenable(this.topNow)
  }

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

  /** Receives exceptions from the program's callbacks, which are not faults of the stream. */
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
    const mp = getq(this.topNow)
    // If the queue is now empty, request a wake-up for the next message: the reader may stop without calling again.
    if (this.topNow.first === null) this.topNow.wantsReader = true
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
    if (this.head.error !== null || this.head.hangup || this.closed || this.lowerInfo !== null) {
      freemsg(mp)
      throw this.downError()
    }
    if (!isHighPriority(mp) && !bcanputnext(this.topNow.other, mp.band)) return false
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
      if (isLate) onLate?.(given)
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

  /** @see poll(2) on a stream */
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
      for (const { queue } of this.instances()) this.remove(queue)
    this.release()
    this.closed = true
    try {
      this.bottom.info.close(this.bottom)
    } catch (error) {
      this.runtime.event('error', 'stream.close-fault', `${this.bottom.holderName}: ${String(error)}`)
    }
    retire(this.bottom)
    retire(this.top)
    if (this.head.pending !== null)
      failIoctls(this.head, new StackError('ERR_STREAM_CLOSED', `stream ${this.name} was closed`))
    this.runtime.streams.delete(this)
  }

  get isClosed(): boolean {
    return this.closed
  }
}
