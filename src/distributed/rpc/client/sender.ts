/**
 * Sends calls: first the session request, then the waiting calls in order, then retransmissions that are due. A call
 * waits for a channel, for the session, for room in the window, and for memory. The server's answers about the session
 * decide what is sent next, so they are handled here too.
 */
import type { Counters } from '../../../stack/base/counters.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { dupmsg, freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { AUTH_SHORT, type OpaqueAuth } from '../auth.ts'
import { callSigners, copyArguments, makeSignatureCall } from '../call-audit.ts'
import type { RpcChannel } from '../channel/channel.ts'
import { DATAGRAM_BYTES_MAX } from '../channel/datagram-channel.ts'
import { makeProbe, type ProbeTarget } from '../channel/tls-probe.ts'
import { markSent } from '../marks.ts'
import { type RpcError, refused } from '../outcome.ts'
import { XdrEncoder } from '../xdr/index.ts'
import {
  ClientCall,
  type ClientCounter,
  encodeCall,
  encodeSessionRequest,
  NO_EPOCH,
  nullProcedure,
  renewHeader,
} from './call.ts'
import type { ClientConnection } from './connection.ts'
import { ClientCore, FREE, SENT, WAITING } from './core.ts'
import type { ClientSettings } from './options.ts'
import { RpcClientSession } from './session.ts'
import { copyOutOfArena } from './waiting-message.ts'

/** Retry delay when no block of memory is left, in µs: there is no notification when one is freed. */
const NO_MEMORY_US = 5_000
/**
 * A session call queued for longer than this, in µs, gets a new header: the old one overstates the time to its
 * deadline.
 */
const STALE_US = 5_000

export class ClientSender {
  readonly core: ClientCore<ClientCall>
  readonly session: RpcClientSession
  /** True while a codec runs. Calls that the codec makes are sent after the call being encoded. */
  isEncoding = false
  private readonly runtime: Runtime
  private readonly settings: ClientSettings
  private readonly isStream: boolean
  private readonly connection: ClientConnection
  private readonly counters: Counters<ClientCounter>
  private readonly onFailed: (call: ClientCall, error: RpcError) => void
  private readonly encoder: XdrEncoder
  private readonly maxMessageBytes: number
  /** The channel refused a message and will report when it is writable. */
  private blocked = false
  /** No block was available; sending is retried when the timer fires. */
  private isOutOfMemory = false
  /** The call that last requested a session. Call objects are pooled, so it may now be an ordinary call. */
  private sessionRequest: ClientCall | null = null

  /** @param onFailed - ends a call that cannot be sent */
  constructor(
    runtime: Runtime,
    settings: ClientSettings,
    isStream: boolean,
    connection: ClientConnection,
    counters: Counters<ClientCounter>,
    onFailed: (call: ClientCall, error: RpcError) => void,
  ) {
    const { retransmitUs: firstUs, retransmitMaxUs: maxUs, maxInFlight, maxWaiting } = settings
    const { identity, arena } = runtime
    const limits = { maxInFlight, maxWaiting, retransmit: isStream ? null : { firstUs, maxUs } }
    this.runtime = runtime
    this.settings = settings
    this.isStream = isStream
    this.connection = connection
    this.counters = counters
    this.onFailed = onFailed
    this.core = new ClientCore(limits, identity, () => new ClientCall())
    this.session = new RpcClientSession(settings.atMostOnce, settings.credentials, identity)
    this.encoder = new XdrEncoder(arena)
    this.maxMessageBytes = Math.min(settings.maxMessageBytes, isStream ? Infinity : DATAGRAM_BYTES_MAX)
  }

  /** Encodes a started call. @throws XdrError, or any error from a codec; StackError `ERR_MSG_TOO_LONG` */
  encode(call: ClientCall, argument: unknown): void {
    // A getter on the argument may start another call during encoding.
    const xdr = this.isEncoding ? new XdrEncoder(this.runtime.arena) : this.encoder
    const isOuter = !this.isEncoding
    this.isEncoding = true
    try {
      encodeCall(xdr, call, this.session, this.core.oldestXid, call.deadline - call.startedAt, argument)
      if (xdr.size > this.maxMessageBytes) throw tooLongError(xdr.size, this.maxMessageBytes)
      const message = xdr.finish()
      if (call.state === FREE) {
        freemsg(message)
        throw new StackError('ERR_STREAM_CLOSED', 'the client was closed')
      }
      call.message = message
    } catch (error) {
      xdr.abort()
      throw error
    } finally {
      if (isOuter) this.isEncoding = false
    }
  }

  /**
   * Sends the queued calls that may be sent, or first opens the channel or requests a session. The caller must set the
   * timer afterwards.
   * @returns whether the server can be called
   */
  sendQueued(): boolean {
    const { connection, session, core } = this
    if (!connection.isUp) connection.open()
    else if (!session.isReady) this.requestSession()
    else {
      core.windowCalls = session.windowCalls
      for (let call = core.nextToSend(); call !== null && !this.blocked; call = core.nextToSend()) {
        if (!this.transmit(call) && (this.blocked || !connection.isUp || !session.isReady)) break
      }
      return true
    }
    return false
  }

  get isChannelFull(): boolean {
    return this.blocked && !this.isOutOfMemory
  }

  /**
   * Sends a NULL call that no caller waits for. Its credentials are an empty AUTH_SHORT, which a server rejects at once,
   * whereas a valid call might be queued behind a slow one. A probe that cannot be sent counts as unanswered.
   */
  probe(target: ProbeTarget): void {
    try {
      const mp = makeProbe(this.runtime.arena, this.core.takeXid(), target, AUTH_SHORT)
      if (!this.connection.channel!.send(mp)) freemsg(mp)
    } catch (error) {
      if (!(error instanceof StackError)) throw error
    }
  }

  /** Called when the channel accepts messages again. */
  unblock(): void {
    this.blocked = false
  }

  /** Ends a pause caused by lack of memory. Called from the timer, since freeing memory sends no notification. */
  retryAllocation(): void {
    if (this.isOutOfMemory) this.blocked = false
    this.isOutOfMemory = false
  }

  /** Retransmits a call whose reply is overdue. @param retired - its channel, if that was replaced */
  resend(call: ClientCall, retired: RpcChannel | null): void {
    const now = this.runtime.recent[0]!
    const maySend = this.connection.isUp && !this.blocked && (this.session.isReady || call.isSessionRequest)
    if (retired !== null) this.transmit(call, retired)
    else if (maySend) this.transmit(call)
    // If the channel was full, do not retry immediately.
    if (call.state === SENT && call.resendAt <= now) this.core.postpone(call, now)
  }

  private requestSession(): void {
    const { session, core, settings, runtime, sessionRequest: asking } = this
    if (!session.needsRequest) {
      // Resend the session request if its connection was lost.
      if (asking?.isSessionRequest && asking.state === WAITING && !this.blocked) this.transmit(asking)
      return
    }
    runtime.refresh()
    const call = core.begin(runtime.recent[0]!, settings.timeoutUs, true)
    if (call === null) return
    call.procedure = nullProcedure(settings.program, settings.version) as unknown as ClientCall['procedure']
    call.isSessionRequest = true
    this.sessionRequest = call
    try {
      encodeSessionRequest(this.encoder, call, session)
    } catch (error) {
      this.onFailed(call, refused('ERR_NO_BUFFERS', call.procedure.name, 'no block is left', error))
      return
    }
    this.transmit(call)
  }

  /**
   * Handles the reply to the session request.
   * @param verifier - the reply's verifier; null if no session is available
   */
  onSessionReply(verifier: OpaqueAuth | null): void {
    const { session, counters } = this
    session.onReply(verifier, this.runtime.recent[0]!)
    counters[session.isBound ? 'sessions' : 'sessions-denied']++
  }

  /**
   * The server does not know the session: it was restarted, or the session expired. The rejected transmission did not
   * run. So on a stream, a call that was sent once has not run at all. Otherwise an earlier transmission may have run,
   * and might run again under a new session.
   * @returns whether the call is sent again
   */
  sessionRejected(call: ClientCall): boolean {
    this.counters['sessions-rejected']++
    this.session.rejected(call.epoch)
    if (this.isStream && call.transmissions === 1) call.transmissions = 0
    if (call.transmissions > 0 && !call.procedure.isIdempotent) return false
    call.epoch = NO_EPOCH
    this.core.requeue(call)
    return true
  }

  /** @returns false if the call was not sent: it is still queued, or has ended */
  private transmit(call: ClientCall, channel = this.connection.channel): boolean {
    if (channel === null) return false
    let isRetry = true
    try {
      this.refreshHeader(call)
      if (typeof channel.auditRun === 'string' && !this.sendSignature(channel, call)) return false
      isRetry = !this.isStream || call.inSession || call.procedure.isIdempotent
      const mp = isRetry ? dupmsg(call.message!) : call.message!
      if (mp === null) return this.outOfMemory()
      // Mark first, so that the call comes before its packet.
      if (this.runtime.watcher !== null) markSent(this.runtime.watcher, call, channel.name)
      if (!channel.send(mp)) {
        if (mp !== call.message) freemsg(mp)
        if (channel === this.connection.channel) this.blocked = true
        return false
      }
      if (mp === call.message) call.message = null
      else call.message = copyOutOfArena(this.runtime.arena, call.message!)
    } catch (error) {
      return channel === this.connection.channel && this.onSendFailed(call, isRetry, error)
    }
    this.counters.transmissions++
    if (call.metrics !== null) call.metrics.counters.transmissions++
    if (call.transmissions > 0) this.counters.retransmissions++
    this.core.sent(call, this.runtime.recent[0]!)
    return true
  }

  /**
   * Signs each transmission anew, since it may reach another node or run, and a signature is valid once.
   * @returns false if the channel is full
   */
  private sendSignature(channel: RpcChannel, { procedure, message, headerBytes, xid }: ClientCall): boolean {
    const signer = callSigners.get(this.runtime)
    const server = channel.seal?.peer ?? null
    if (server === null || signer?.isAudited(procedure) !== true) return true
    const signature = signer.sign(procedure, copyArguments(message!, headerBytes), server, channel.auditRun!)
    if (signature === null) return true
    const mp = makeSignatureCall(this.encoder, xid, procedure, signature)
    if (channel.send(mp)) return true
    freemsg(mp)
    this.blocked = true
    return false
  }

  /**
   * Moves a call to the current session if it was never sent or is idempotent. Any other call stays in its original
   * session.
   */
  private refreshHeader(call: ClientCall): void {
    if (call.isSessionRequest || (call.transmissions > 0 && !call.procedure.isIdempotent)) return
    const { session, core } = this
    const now = this.runtime.recent[0]!
    // If the xid window moved while the call waited, rewrite the header: the server reads the window from it.
    const isBeyond = ((call.xid - call.oldestReported) | 0) >= session.windowCalls
    const isStale = call.inSession && (isBeyond || now - call.startedAt > STALE_US)
    if (call.epoch === session.epoch && !isStale) return
    renewHeader(this.encoder, call, session, core.oldestXid, call.deadline - now)
  }

  private outOfMemory(): boolean {
    const { core, runtime } = this
    this.counters['no-buffers']++
    this.blocked = true
    this.isOutOfMemory = true
    core.nextDueAt = Math.min(core.nextDueAt, runtime.recent[0]! + NO_MEMORY_US)
    return false
  }

  /**
   * Handles a failed send.
   * @param error - the channel is going down (its `onClosed` will report that), or no block was left
   */
  private onSendFailed(call: ClientCall, isRetry: boolean, error: unknown): boolean {
    if (!(error instanceof StackError)) throw error
    if (error.code === 'ERR_NO_BUFFERS') return this.outOfMemory()
    this.blocked = true
    if (isRetry) return false
    call.message = null
    const reason = `it could not be sent: ${error.message}`
    this.onFailed(call, refused(error.code, call.procedure.name, reason, error))
    return false
  }
}

function tooLongError(size: number, max: number): StackError {
  return new StackError('ERR_MSG_TOO_LONG', `a call of ${size} bytes is too long, ${max} are allowed`, {
    hint: 'over TCP maxMessageBytes is the limit, over UDP the size of a datagram',
  })
}
