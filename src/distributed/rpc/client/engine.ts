/**
 * Ends each call of a client exactly once: by its reply, its deadline, its caller, or an event of the connection.
 * {@link ClientSender} decides which calls are sent, when, and under which session.
 */

import { type Counters, plainCounters } from '../../../stack/base/counters.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { Instant } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import type { OpaqueAuth } from '../auth.ts'
import { RECORD_FAULT_CODE } from '../channel/rpcmod.ts'
import { markEnded } from '../marks.ts'
import type { ReplyFault, ReplyHeader } from '../message.ts'
import {
  type FailureReason,
  type RpcError,
  refused,
  replyError,
  undecodable,
  unknownOutcome,
} from '../outcome.ts'
import { AUTH_ERROR, AUTH_REJECTEDCRED, MSG_DENIED, PROG_MISMATCH, PROG_UNAVAIL } from '../status.ts'
import type { XdrDecoderOptions } from '../xdr/index.ts'
import { type ClientCall, type ClientCounter, ENGINE_COUNTERS } from './call.ts'
import { ChannelWatch } from './channel-watch.ts'
import { type ChannelSource, ClientConnection, type ConnectionOwner, FailedCheck } from './connection.ts'
import { type ClientCore, type DueHandler, FREE, SENT } from './core.ts'
import type { ClientSettings } from './options.ts'
import { ReplyReader, type ReplySink, receiveReply } from './replies.ts'
import { RetiredChannels } from './retired.ts'
import { ClientSender } from './sender.ts'
import type { RpcClientSession } from './session.ts'
import { ClientSignals } from './signals.ts'
import type { ClientTracer } from './tracer.ts'

/**
 * Maximum session rejections per call, after which it fails with the server's answer. Guards against a server that
 * issues sessions but recognizes none.
 */
const REJECTIONS_MAX = 4

/** What is looked up for each channel, so that a new channel may reach a different server. */
export type LookupKind = 'nothing' | 'name' | 'port'

/** Notified when the server can be called, or when connecting fails. */
interface ReadyWaiter {
  resolve(): void
  reject(error: StackError): void
}

export class ClientEngine implements ConnectionOwner, DueHandler<ClientCall>, ReplySink {
  readonly counters: Counters<ClientCounter> = plainCounters(ENGINE_COUNTERS)
  readonly sender: ClientSender
  readonly core: ClientCore<ClientCall>
  readonly session: RpcClientSession
  readonly signals = new ClientSignals(call => this.cancelled(call))
  isClosed = false
  private readonly connection: ClientConnection
  private readonly runtime: Runtime
  private readonly settings: ClientSettings
  private readonly isStream: boolean
  private readonly lookupKind: LookupKind
  private readonly replies: ReplyReader
  private readonly watch: ChannelWatch
  private retired: RetiredChannels | null = null
  private readonly timer = new Timer(now => this.onTimer(now))
  private readonly tracer: ClientTracer | null
  private readonly waiters: ReadyWaiter[] = []
  /** Whether the run queue was already asked to yield to the event loop; see {@link yieldToProgram}. */
  private isYieldRequested = false
  private readonly onYielded = (): void => {
    this.isYieldRequested = false
    this.runtime.scheduler.eventDue()
    this.tracer?.flush()
  }

  constructor(
    runtime: Runtime,
    source: ChannelSource,
    settings: ClientSettings,
    isStream: boolean,
    lookupKind: LookupKind,
    decoder: XdrDecoderOptions | undefined,
    tracer: ClientTracer | null,
  ) {
    const { counters } = this
    const connection = new ClientConnection(runtime, source, settings, this)
    const failed = (call: ClientCall, error: RpcError): void => this.fail(call, error)
    this.runtime = runtime
    this.settings = settings
    this.isStream = isStream
    this.lookupKind = lookupKind
    this.watch = new ChannelWatch(isStream)
    this.tracer = tracer
    this.connection = connection
    this.sender = new ClientSender(runtime, settings, isStream, connection, counters, failed)
    this.core = this.sender.core
    this.session = this.sender.session
    this.replies = new ReplyReader(this.core, this, counters, decoder)
    runtime.ends.add(this.onStackClosed)
  }

  /** Submits a call that has been started and encoded. */
  submit(): void {
    if (this.sender.isEncoding) return
    this.session.retryIfDue(this.runtime.recent[0]!)
    // If no other call is outstanding, a UDP client may have been idle so long that its session needs renewing.
    if (!this.isStream && this.core.outstanding === 1) this.session.renewIfIdle(this.runtime.recent[0]!)
    this.pump()
  }

  /** Sends the calls that may be sent, and wakes the callers waiting for the client to be ready. */
  private pump(): void {
    let isHeld = false
    if (this.core.waiting > 0 && this.connection.isUp) {
      const hasFailed = this.runtime.recent[0]! >= this.watch.replaceAt
      isHeld = hasFailed && this.isStream && this.hasOrderedCall()
      if (!isHeld && (hasFailed || this.connection.isStale)) this.retire(hasFailed)
    }
    if ((isHeld || this.sender.sendQueued()) && this.waiters.length > 0)
      for (const { resolve } of this.waiters.splice(0)) resolve()
    this.setTimer()
  }

  /** Whether a call is in flight that calls on a new connection must not overtake. */
  private hasOrderedCall(): boolean {
    return this.hasSent(call => !call.isBlocking && !call.procedure.isIdempotent)
  }

  private hasSent(matches: (call: ClientCall) => boolean): boolean {
    for (let call = this.core.firstSent(); call !== null; call = call.next as ClientCall | null)
      if (matches(call)) return true
    return false
  }

  private retire(hasFailed: boolean): void {
    const lost = (calls: readonly ClientCall[], error: StackError): void => {
      this.runtime.refresh()
      for (const call of calls) this.callLost(call, error)
      this.pump()
    }
    this.retired ??= new RetiredChannels(
      this.core,
      this.replies,
      lost,
      () => this.core.waiting > 0 && this.pump(),
    )
    this.watch.replaced()
    this.retired.add(this.connection.detach(), hasFailed)
  }

  private setTimer(): void {
    const { core, timer } = this
    if (core.nextDueAt === Number.POSITIVE_INFINITY || (timer.armed && timer.at <= core.nextDueAt)) return
    this.runtime.timers.arm(timer, core.nextDueAt as Instant)
  }

  // ---- events from the connection

  get isNeeded(): boolean {
    return !this.isClosed && (this.core.outstanding > 0 || this.waiters.length > 0)
  }

  opened(): void {
    this.counters.connections++
    this.sender.unblock()
    this.runtime.refresh()
    this.watch.opened(this.runtime.recent[0]!)
    this.pump()
  }

  writable(): void {
    this.sender.unblock()
    this.pump()
  }

  lost(error: StackError): void {
    this.counters['connections-lost']++
    if (error.code === RECORD_FAULT_CODE) this.counters['record-faults']++
    this.runtime.refresh()
    let next: ClientCall | null
    for (let call = this.core.firstSent(); call !== null; call = next) {
      next = call.next as ClientCall | null
      this.callLost(call, error)
    }
    if (!this.settings.persistent || this.isPermanent(error)) this.failUnreachable(error)
  }

  private callLost(call: ClientCall, error: StackError): void {
    this.retired?.ended(call.xid)
    if (call.message !== null) this.core.requeue(call)
    else this.fail(call, unknownOutcome(error.code, call.procedure.name, 'the connection was lost', error))
  }

  failed(error: StackError): void {
    this.counters['connections-failed']++
    this.runtime.refresh()
    for (const { reject } of this.waiters.splice(0)) reject(error)
    if (!this.settings.persistent || this.isPermanent(error)) this.failUnreachable(error)
  }

  /** True if a retry cannot help: the client's stack is closed, or the server failed TLS or the caller's check. */
  private isPermanent(error: StackError): boolean {
    const { code } = error
    return (
      error instanceof FailedCheck ||
      this.runtime.gone !== null ||
      code === 'ERR_NETWORK_DOWN' ||
      code === 'ERR_HANGUP' ||
      code === 'ERR_ACCESS'
    )
  }

  private failUnreachable(error: StackError): void {
    const reason = { server: 'cannot be reached', detail: error.message, isUnreachable: true } as const
    this.failWaiting(error.code, reason, error)
  }

  private failWaiting(code: StackError['code'], reason: FailureReason, cause: unknown): void {
    for (let call = this.core.firstWaiting(); call !== null; call = this.core.firstWaiting())
      this.failWithoutReply(call, code, reason, cause)
  }

  softError(error: StackError): void {
    this.counters.troubles++
    this.connection.lastError = error
    if (error.code !== 'ERR_CONN_REFUSED' || this.isStream) return
    if (!this.settings.persistent) this.failNoListener(error)
    if (this.lookupKind === 'nothing') return
    if (this.lookupKind === 'name' && this.mayRunTwice()) this.watch.refused()
    else this.connection.reconnect(error)
  }

  /**
   * Whether a datagram in flight could run again if it came from another port. The server may have started since it
   * refused an earlier datagram, and recognises a duplicate by its port.
   */
  private mayRunTwice(): boolean {
    const isOnlyCall = this.core.inFlight === 1
    return this.hasSent(
      call => !call.inSession && !call.procedure.isIdempotent && (!isOnlyCall || call.transmissions > 1),
    )
  }

  /** No server is listening. If the only call in flight was sent just once, it cannot have run, so it is refused. */
  private failNoListener(error: StackError): void {
    const only = this.core.inFlight === 1 ? this.core.firstSent() : null
    if (only?.transmissions === 1)
      this.fail(only, refused(error.code, only.procedure.name, error.message, error))
    for (let call = this.core.firstSent(); call !== null; call = this.core.firstSent())
      this.fail(call, unknownOutcome(error.code, call.procedure.name, error.message, error))
  }

  // ---- receiving

  readable(): void {
    const { connection } = this
    const { channel } = connection
    if (channel === null) return
    for (let mp = receiveReply(channel); mp !== null; mp = receiveReply(channel)) {
      this.watch.received(this.runtime.recent[0]!)
      this.replies.process(mp)
      if (connection.channel !== channel) return
    }
    if (this.core.waiting > 0) this.pump()
  }

  /** A malformed reply arrived. */
  malformed(call: ClientCall, fault: ReplyFault): void {
    if (call.isSessionRequest) return this.onSessionReply(call, null)
    this.fail(call, unknownOutcome('ERR_PROTOCOL', call.procedure.name, `a reply with ${fault}`, null, fault))
  }

  results(call: ClientCall, value: unknown, verifier: OpaqueAuth): void {
    this.connection.resetBackOff()
    this.watch.hasSucceeded = true
    if (call.isSessionRequest) return this.onSessionReply(call, verifier)
    if (!this.isStream) this.session.noteReply(this.runtime.recent[0]!)
    this.succeed(call, value)
  }

  undecodable(call: ClientCall, error: unknown): void {
    if (call.isSessionRequest) this.onSessionReply(call, null)
    else this.fail(call, undecodable(call.procedure.name, error))
  }

  denied(call: ClientCall, reply: ReplyHeader): void {
    this.connection.resetBackOff()
    if (this.isChannelSpecific(call, reply)) this.watch.refused()
    if (call.isSessionRequest && reply.refusal !== null) {
      // The waiting calls would be denied too, and should say why.
      const cause = replyError(call.procedure.name, reply)
      this.fail(call, cause)
      const { message, hint } = reply.refusal
      return this.failWaiting('ERR_ACCESS', message, new StackError('ERR_ACCESS', message, { hint, cause }))
    }
    if (call.isSessionRequest) return this.onSessionReply(call, null)
    const isAuth = reply.reply === MSG_DENIED && reply.status === AUTH_ERROR
    const isRejected = isAuth && reply.authStatus === AUTH_REJECTEDCRED && call.inSession
    if (!isRejected || ++call.rejections > REJECTIONS_MAX)
      return this.fail(call, replyError(call.procedure.name, reply))
    this.retired?.ended(call.xid)
    if (!this.sender.sessionRejected(call)) {
      const reason = { server: 'does not know the session any more, and not whether the call ran' }
      this.fail(call, unknownOutcome('ERR_CONN_RESET', call.procedure.name, reason))
    }
    this.pump()
  }

  /**
   * Whether a new channel might not get this refusal. A server judges a certificate once per connection, and a port that
   * was looked up may belong to another program now.
   */
  private isChannelSpecific({ procedure }: ClientCall, { refusal, reply, status }: ReplyHeader): boolean {
    if (refusal !== null) return !this.watch.hasSucceeded
    const { program, version } = this.settings
    const isAbsent = reply !== MSG_DENIED && (status === PROG_UNAVAIL || status === PROG_MISMATCH)
    const isOwn = procedure.program === program && procedure.version === version
    return isAbsent && isOwn && this.lookupKind !== 'nothing'
  }

  /** @param verifier - the reply's verifier; null if no session is available */
  private onSessionReply(call: ClientCall, verifier: OpaqueAuth | null): void {
    this.finishCall(call)
    this.sender.onSessionReply(verifier)
    if (this.session.isReady) this.pump()
    else this.failWithoutSession()
  }

  private failWithoutSession(): void {
    const reason = { server: 'gives no session, and none of its calls may go without' }
    for (const { reject } of this.waiters.splice(0))
      reject(new StackError('ERR_NOT_SUPPORTED', `the server ${reason.server}`))
    this.failWaiting('ERR_NOT_SUPPORTED', reason, null)
  }

  // ---- ends

  private succeed(call: ClientCall, value: unknown): void {
    const now = this.runtime.recent[0]!
    const { resolve, metrics } = call
    if (metrics !== null) {
      metrics.counters.ok++
      metrics.latency.record(now - call.startedAt)
    }
    this.tracer?.ended(call, now, this.peer, 'ok')
    if (this.runtime.watcher !== null) markEnded(this.runtime.watcher, call, this.peer, null)
    this.finishCall(call)
    resolve(value)
    this.yieldToProgram()
  }

  fail(call: ClientCall, error: RpcError): void {
    const { reject, metrics } = call
    const { outcome } = error
    if (metrics !== null) {
      metrics.counters[outcome]++
      if (outcome === 'answered') metrics.latency.record(this.runtime.recent[0]! - call.startedAt)
    }
    this.tracer?.ended(call, this.runtime.recent[0]!, this.peer, `${outcome} ${error.status ?? error.code}`)
    if (this.runtime.watcher !== null) markEnded(this.runtime.watcher, call, this.peer, error)
    if (call.isSessionRequest) {
      this.session.onNoReply()
      for (const waiter of this.waiters.splice(0)) waiter.reject(error)
    }
    this.finishCall(call)
    reject(error)
    this.yieldToProgram()
  }

  /** Fails a call that got no reply: as `refused` if it was never sent, otherwise as `unknown`. */
  private failWithoutReply(
    call: ClientCall,
    code: StackError['code'],
    reason: FailureReason,
    cause: unknown,
  ): void {
    const { name } = call.procedure
    const error =
      call.transmissions === 0
        ? refused(code, name, reason, cause)
        : unknownOutcome(code, name, reason, cause)
    this.fail(call, error)
  }

  private finishCall(call: ClientCall): void {
    this.retired?.ended(call.xid)
    this.core.end(call)
    if (call.signal !== null) this.signals.delete(call)
    call.clear()
  }

  /**
   * Asks the run queue to yield to the event loop, so that the continuations of resolved promises can run. A microtask
   * queued after them records that they ran.
   */
  private yieldToProgram(): void {
    if (this.isYieldRequested) return
    this.isYieldRequested = true
    this.runtime.scheduler.programEvents++
    queueMicrotask(this.onYielded)
  }

  private onTimer(now: Instant): void {
    this.core.due(now, this)
    this.sender.retryAllocation()
    // Retry the waiting calls: memory may be free again, or expired calls may have made room in the window.
    if (this.core.waiting > 0) this.pump()
    else this.setTimer()
  }

  expired(call: ClientCall): void {
    this.counters['timed-out']++
    const { lastError } = this.connection
    const sent = call.transmissions > 0
    const reason = sent ? 'no answer in time' : 'it could not be sent in time'
    const because = lastError === null ? '' : ` (${lastError.message})`
    if (this.waitsForChannel(call) && this.watch.expired(call.startedAt, this.runtime.recent[0]!))
      this.sender.probe(call.procedure)
    this.failWithoutReply(call, 'ERR_TIMED_OUT', reason + because, lastError)
  }

  /** Whether a call was sent on the present channel, or waits for room in it. */
  private waitsForChannel({ state, xid }: ClientCall): boolean {
    if (!this.connection.isUp) return false
    return state === SENT ? this.retired?.channelOf(xid) == null : this.sender.isChannelFull
  }

  resend(call: ClientCall): void {
    this.sender.resend(call, this.retired?.channelOf(call.xid) ?? null)
  }

  private cancelled(call: ClientCall): void {
    if (call.state === FREE) return
    this.counters.cancelled++
    this.runtime.refresh()
    this.failWithoutReply(call, 'ERR_CONN_ABORTED', 'the caller cancelled it', call.signal?.reason)
    if (this.core.waiting > 0) this.pump()
  }

  // ---- being ready, and the end

  /** Closes the client when the stack closes, since no timer will fire again. */
  private readonly onStackClosed = (): void => this.close('ERR_HANGUP', 'the stack was closed')

  get peer(): string {
    return this.connection.channel?.name ?? 'no peer'
  }

  whenReady(waiter: ReadyWaiter): void {
    this.waiters.push(waiter)
    this.pump()
  }

  close(code: StackError['code'] = 'ERR_STREAM_CLOSED', reason = 'the client was closed'): void {
    if (this.isClosed) return
    this.isClosed = true
    this.runtime.ends.delete(this.onStackClosed)
    this.runtime.refresh()
    this.runtime.timers.cancel(this.timer)
    const { core } = this
    for (let call = core.firstSent(); call !== null; call = core.firstSent())
      this.failWithoutReply(call, code, reason, null)
    this.failWaiting(code, reason, null)
    for (const { reject } of this.waiters.splice(0)) reject(new StackError(code, reason))
    this.connection.close()
  }
}
