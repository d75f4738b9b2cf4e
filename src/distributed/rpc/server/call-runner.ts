/** Runs a call: decodes the arguments, calls the handler, encodes the result, then caches and sends the reply. */

import { StackError } from '../../../stack/base/errors.ts'
import { callGuarded, followsFromAbort, rethrow } from '../../../stack/base/rethrow.ts'
import { Timer } from '../../../stack/base/timers.ts'
import { isPromise } from '../../../stack/base/user-code.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { markReplied } from '../marks.ts'
import { writeAccepted, writeAuthError } from '../message.ts'
import {
  AUTH_OK,
  acceptName,
  GARBAGE_ARGS,
  PROC_UNAVAIL,
  PROG_UNAVAIL,
  SUCCESS,
  SYSTEM_ERR,
} from '../status.ts'
import { XdrDecoder } from '../xdr/decoder.ts'
import { XdrEncoder } from '../xdr/encoder.ts'
import { XdrError } from '../xdr/error.ts'
import { cachedReply } from './cached-reply.ts'
import { CallPool, ServerCall, type ServerQueue } from './call.ts'
import { DeferredReplies } from './deferred-replies.ts'
import type { DuplicateCache } from './duplicate-cache.ts'
import { createErrorWarner } from './handler-warnings.ts'
import type { ProcedureCounter, RpcServerOptions, ServerCounter, ServerSettings } from './settings.ts'
import { RpcStatusError } from './status-error.ts'

/** Why a call was shed. Used as the server's and the procedure's counter name, and in traces. */
type ShedReason = Extract<ServerCounter, `shed-${string}`>

/** Maximum queued calls started in one batch. */
const PUMP_CALLS = 64

export class CallRunner {
  readonly decoder: XdrDecoder
  readonly encoder: XdrEncoder
  readonly pool: CallPool
  /** Called when no block was left for a result. */
  onLowMemory: () => void = () => {}
  private readonly runtime: Runtime
  private readonly settings: ServerSettings
  private readonly counters: Record<ServerCounter, number>
  private readonly options: RpcServerOptions
  private readonly cache: DuplicateCache
  private readonly onError: (error: unknown, where: string) => void
  private readonly deferredReplies: DeferredReplies
  private readonly pumping = new Set<ServerQueue>()
  /** Queues that may have more to run. */
  private readonly pending = new Set<ServerQueue>()
  private readonly pumpTimer = new Timer(() => this.pumpPending())
  /** Set when the loop has been asked to yield so that pending promises can run. */
  private isYieldRequested = false
  private measured = 0

  constructor(
    runtime: Runtime,
    settings: ServerSettings,
    counters: Record<ServerCounter, number>,
    options: RpcServerOptions,
    cache: DuplicateCache,
  ) {
    this.runtime = runtime
    this.settings = settings
    this.counters = counters
    this.options = options
    this.cache = cache
    this.onError = options.onError ?? createErrorWarner()
    this.decoder = new XdrDecoder(options.decoder)
    this.encoder = new XdrEncoder(runtime.arena)
    this.deferredReplies = new DeferredReplies(runtime)
    const settled = (call: ServerCall, result: unknown): void => {
      if (call.isBlocking && this.deferredReplies.mustWait)
        this.deferredReplies.add(() => this.settled(call, result, null))
      else this.settled(call, result, null)
    }
    const failed = (call: ServerCall, error: unknown): void => this.settled(call, undefined, { error })
    const aside = ({ entry, lane }: ServerCall): void => {
      entry!.queue.ended(lane!)
      this.pumpLater(entry!.queue)
    }
    this.pool = new CallPool(() => new ServerCall(runtime, settled, failed, aside))
  }

  /**
   * Runs a call that its queue already counts as running.
   * @param call - filled in; the decoder is positioned at its arguments
   * @param mp - consumed; the message that holds the arguments
   */
  run(call: ServerCall, mp: Mblk): void {
    const { decoder } = this
    const { procedure, handler } = call.entry!
    if (!call.isMeasured && ++this.measured >= this.settings.measureEvery) {
      this.measured = 0
      call.isMeasured = true
      call.beganAt = this.runtime.clock.now()
    }
    let argument: unknown
    try {
      argument = procedure.argument.decode(decoder)
      if (decoder.leave() > 0) this.counters['args-longer']++
    } catch (error) {
      decoder.abort()
      freemsg(mp)
      return this.badArguments(call, error)
    }
    const views = decoder.madeViews
    if (views.length > 0) call.views = views
    freemsg(mp)
    if (handler === null) return this.succeed(call, undefined)
    let result: unknown
    let promise: Promise<unknown> | null = null
    try {
      result = handler.handle(argument, call)
      // Wrap in a real promise: a thenable may throw when accessed, or settle twice.
      if (isPromise(result)) promise = Promise.resolve(result)
    } catch (error) {
      return this.fail(call, error)
    }
    if (promise !== null) this.await(call, promise)
    else this.succeed(call, result)
  }

  /** Runs queued calls for as long as the queue allows. */
  pump(queue: ServerQueue): void {
    // Not reentrant: handlers that answer synchronously would recurse into here for each call.
    if (this.pumping.has(queue)) return
    this.pumping.add(queue)
    let left = PUMP_CALLS
    for (; left > 0 && queue.isReady; left--) {
      const call = queue.dequeue()
      if (call !== null) this.resume(call)
    }
    this.pumping.delete(queue)
    this.pumpLater(queue)
  }

  /** Schedules `pump` on the run queue, if any queued call may run. */
  pumpLater(queue: ServerQueue): void {
    if (!queue.isReady) return
    const { timers, clock } = this.runtime
    this.pending.add(queue)
    if (!this.pumpTimer.armed) timers.arm(this.pumpTimer, clock.now())
  }

  private pumpPending(): void {
    const queues = [...this.pending]
    this.pending.clear()
    for (const queue of queues) this.pump(queue)
  }

  /** Called when the server has stopped. */
  close(): void {
    this.runtime.timers.cancel(this.pumpTimer)
    this.deferredReplies.close()
  }

  private resume(call: ServerCall): void {
    const mp = call.mp!
    call.mp = null
    call.isMeasured = true
    if (Math.min(call.waitUntil, call.deadlineAt) <= this.runtime.clock.now()) {
      freemsg(mp)
      return this.shed(call, 'shed-deadline')
    }
    this.decoder.start(mp, 'args')
    this.run(call, mp)
  }

  // ---- promises

  private await(call: ServerCall, promise: Promise<unknown>): void {
    if (!call.isMeasured) {
      call.isMeasured = true
      call.beganAt = this.runtime.recent[0]!
    }
    call.originChannel!.addRunning(call)
    this.yieldToMicrotasks()
    promise.then(call.onResult, call.onFailure)
  }

  /** Asks the loop to yield: microtasks cannot run while it polls for packets. */
  private yieldToMicrotasks(): void {
    if (this.isYieldRequested) return
    this.isYieldRequested = true
    const { scheduler } = this.runtime
    scheduler.programEvents++
    queueMicrotask(() => {
      this.isYieldRequested = false
      scheduler.eventDue()
    })
  }

  private settled(call: ServerCall, result: unknown, failure: { readonly error: unknown } | null): void {
    call.originChannel!.removeRunning(call)
    if (failure !== null) this.fail(call, failure.error)
    else this.succeed(call, result)
  }

  // ---- how it ends

  private succeed(call: ServerCall, result: unknown): void {
    const { encoder } = this
    const { procedure } = call.entry!
    const limit = call.channel!.channel.maxMessageBytes
    let reply: Mblk
    try {
      encoder.start('result')
      writeAccepted(encoder, call.id, SUCCESS, call.verifier)
      encoder.put(result, procedure.result)
      if (encoder.size > limit) return this.tooLong(call, encoder.size, limit)
      reply = encoder.finish()
    } catch (error) {
      encoder.abort()
      if (error instanceof XdrError && error.code === 'ERR_NO_BUFFERS') this.onLowMemory()
      return this.fail(call, error)
    }
    this.complete(call, reply, 'answered', 'ok')
  }

  private tooLong(call: ServerCall, size: number, limit: number): void {
    this.encoder.abort()
    this.counters['reply-too-long']++
    this.fail(call, new StackError('ERR_MSG_TOO_LONG', `a reply of ${size} bytes, at most ${limit}`))
  }

  private badArguments(call: ServerCall, error: unknown): void {
    if (!(error instanceof XdrError) || error.code !== 'ERR_PROTOCOL') return this.fail(call, error)
    this.counters['garbage-args']++
    this.refuse(call, GARBAGE_ARGS, 'garbage-args')
  }

  private fail(call: ServerCall, error: unknown): void {
    if (error instanceof RpcStatusError) {
      if (error.acceptStatus === null) return this.deny(call, error.authStatus)
      this.countStatus(error.acceptStatus)
      return this.refuse(call, error.acceptStatus, 'refused')
    }
    // An exception caused by cancelling the call is not the handler's fault.
    if (!call.isCancelled || !followsFromAbort(error)) this.reportError(error, call.entry!.procedure.name)
    this.counters['system-err']++
    this.refuse(call, SYSTEM_ERR, 'failed')
  }

  /** Reports an error to the program; peers never see it. */
  reportError(error: unknown, where: string): void {
    callGuarded(() => this.onError(error, where))
  }

  /** Rejects a queued call, or one about to be queued, with SYSTEM_ERR. */
  refuseWaiting(call: ServerCall, reason: ShedReason): void {
    freemsg(call.mp!)
    call.mp = null
    // Shedding expects the queue to count the call as running.
    call.entry!.queue.forceStart(call.lane!)
    this.shed(call, reason)
  }

  private shed(call: ServerCall, reason: ShedReason): void {
    this.counters[reason]++
    const { session, cached } = call
    if (session !== null) session.session.refused(session)
    if (cached !== null) this.cache.refused(cached, this.runtime.clock.now())
    call.session = null
    call.cached = null
    this.complete(call, this.encodeStatus(call, SYSTEM_ERR), 'shed', reason)
  }

  countStatus(status: number): void {
    if (status === SYSTEM_ERR) this.counters['system-err']++
    else if (status === GARBAGE_ARGS) this.counters['garbage-args']++
    else if (status === PROC_UNAVAIL) this.counters['proc-unavail']++
    else if (status === PROG_UNAVAIL) this.counters['prog-unavail']++
  }

  private refuse(call: ServerCall, status: number, counter: ProcedureCounter): void {
    this.complete(call, this.encodeStatus(call, status), counter, acceptName(status))
  }

  private deny(call: ServerCall, status: number): void {
    this.counters['denied-auth']++
    const reply = status === AUTH_OK ? null : this.write(() => writeAuthError(this.encoder, call.id, status))
    this.complete(call, reply, 'refused', 'AUTH_ERROR')
  }

  private encodeStatus(call: ServerCall, status: number): Mblk | null {
    return this.write(() => writeAccepted(this.encoder, call.id, status, call.verifier))
  }

  /** @returns an owned message with the output of `write`; null if no block is left */
  write(write: () => void): Mblk | null {
    try {
      this.encoder.start()
      write()
      return this.encoder.finish()
    } catch (error) {
      this.encoder.abort()
      if (error instanceof XdrError) return null
      throw error
    }
  }

  /** @param reply - consumed; null if no block was left for the reply */
  private complete(call: ServerCall, reply: Mblk | null, counter: ProcedureCounter, result: string): void {
    const { envelope, originChannel: home, lane, isBlocking: isAside } = call
    const channel = call.channel!
    const { metrics, queue } = call.entry!
    metrics.counters[counter]++
    if (call.isCancelled) metrics.counters.cancelled++
    if (call.isMeasured || this.options.trace !== undefined) this.measure(call, result)
    const { watcher } = this.runtime
    if (watcher !== null) markReplied(watcher, call.entry!.procedure, call.id, result)
    call.freeViews()
    if (call.session !== null || call.cached !== null) this.cacheReply(call, reply)
    call.envelope = null
    this.pool.release(call)
    home!.callEnded()
    if (!isAside) queue.ended(lane!)
    if (reply !== null) channel.reply(envelope, reply)
    else this.onNoReplyBuffer(channel, envelope)
    if (queue.waiting > 0) this.pump(queue)
    home!.endIfDone()
  }

  private cacheReply(call: ServerCall, reply: Mblk | null): void {
    const cachedNames = reply === null ? null : cachedReply(reply)
    const { session, cached } = call
    if (session !== null) session.session.answered(session, cachedNames)
    else this.cache.answered(cached!, cachedNames, this.runtime.clock.now())
  }

  /**
   * Handles a reply for which no block is left. A connection is aborted, so the peer stops waiting; a datagram reply is
   * dropped.
   */
  private onNoReplyBuffer(channel: ServerCall['channel'], envelope: Mblk | null): void {
    this.counters['no-buffers']++
    if (envelope !== null) freemsg(envelope)
    else channel!.abort()
  }

  private measure(call: ServerCall, result: string): void {
    const now = this.runtime.clock.now()
    const { metrics, procedure } = call.entry!
    if (call.isMeasured) metrics.latency.record(now - call.beganAt)
    const { trace } = this.options
    if (trace === undefined) return
    try {
      trace({
        side: 'server',
        procedure: procedure.name,
        xid: call.xid,
        peer: call.peer,
        beganAt: call.isMeasured ? call.beganAt : now,
        endedAt: now,
        transmissions: 1,
        result,
      })
    } catch (error) {
      rethrow(error)
    }
  }
}
