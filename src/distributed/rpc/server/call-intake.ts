/**
 * Turns a message into a call (RFC 5531 §9). Checks the header, credentials and program, then whether the call may run
 * at all (at-most-once) and whether it may run now. Each rejection is answered as the RFC specifies, and counted.
 */

import { StackError } from '../../../stack/base/errors.ts'
import {
  CLIENTS_PROGRAM,
  CLIENTS_TEXT_MAX,
  forwardedClients,
  NO_CLIENTS,
  withClients,
} from '../../../stack/socket/forwarded.ts'
import { allocb, dupmsg, freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { adjmsg, dropEmptyHead, messageBytes } from '../../../stack/streams/mblk/message.ts'
import { readMessage } from '../../../stack/streams/mblk/pullup.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import type { Seal, Trust } from '../../../stack/transport/trust.ts'
import { NO_AUTH } from '../auth.ts'
import {
  AUTH_SIGNATURE,
  copyArguments,
  optionalText,
  SIGNATURE_BYTES_MAX,
  serverAudits,
} from '../call-audit.ts'
import { takeEnvelope } from '../channel/channel.ts'
import { RELAY_CONNECT, RELAY_FOR, RELAY_PROGRAM } from '../channel/relay-call.ts'
import { StreamChannel } from '../channel/stream-channel.ts'
import { AUTH_TLS, STARTTLS } from '../channel/tls-probe.ts'
import { markDuplicate, markRun } from '../marks.ts'
import {
  CallHeader,
  readCall,
  writeAccepted,
  writeAuthError,
  writeProgramMismatch,
  writeRefusal,
  writeRpcMismatch,
} from '../message.ts'
import { NO_DEADLINE } from '../session-wire.ts'
import {
  AUTH_BADCRED,
  AUTH_BADVERF,
  AUTH_OK,
  AUTH_TOOWEAK,
  PROG_MISMATCH,
  SUCCESS,
  SYSTEM_ERR,
} from '../status.ts'
import type { ServerAccess } from './access.ts'
import type { ServerAuth } from './auth.ts'
import { replyBytes } from './cached-reply.ts'
import type { CallChannel, ServerCall, ServerEntry, ServerQueue } from './call.ts'
import type { CallRunner } from './call-runner.ts'
import type { Dispatch } from './dispatch.ts'
import type { CachedCall, DuplicateCache } from './duplicate-cache.ts'
import { acceptRelayed } from './relays.ts'
import { argumentsChecksum, messageChecksum } from './request-checksum.ts'
import type { CallVerdict, SessionRecord } from './session.ts'
import type { ProcedureCounter, ServerCounter, ServerSettings } from './settings.ts'

/** A queued message whose blocks are this many times its size is copied, to release the excess memory. */
const LOOSE_RATIO = 4
/** Scratch for the start of a call's arguments. */
const KEY = Buffer.alloc(8)
const START = Buffer.alloc(16)

export class CallIntake {
  /** Called when a call is queued. */
  onQueued: () => void = () => {}
  private readonly runtime: Runtime
  private readonly settings: ServerSettings
  private readonly counters: Record<ServerCounter, number>
  private readonly runner: CallRunner
  private readonly auth: ServerAuth
  private readonly cache: DuplicateCache
  private readonly dispatch: Dispatch<ServerQueue, ProcedureCounter>
  private readonly access: ServerAccess
  private readonly header = new CallHeader()

  constructor(
    runtime: Runtime,
    settings: ServerSettings,
    counters: Record<ServerCounter, number>,
    runner: CallRunner,
    auth: ServerAuth,
    cache: DuplicateCache,
    dispatch: Dispatch<ServerQueue, ProcedureCounter>,
    access: ServerAccess,
  ) {
    this.access = access
    this.runtime = runtime
    this.settings = settings
    this.counters = counters
    this.runner = runner
    this.auth = auth
    this.cache = cache
    this.dispatch = dispatch
  }

  /** @param mp - consumed; the message as received from the channel */
  receive(from: CallChannel, mp: Mblk): void {
    let envelope: Mblk | null = null
    let body: Mblk | null = mp
    if (!from.isStream) {
      envelope = mp
      body = takeEnvelope(envelope)
    }
    if (body === null) return freemsg(mp)
    const { header, counters } = this
    const { decoder } = this.runner
    decoder.start(body, 'args')
    const size = decoder.left
    const fault = readCall(decoder, header)
    const { trust } = this.access
    from.isUnadmitted = trust !== null
    if (fault !== null) {
      counters[fault]++
      return this.replyToFault(from, envelope, body, fault)
    }
    if (header.program === CLIENTS_PROGRAM && from.isStream) return this.receiveClientNames(from, body)
    if (header.program === RELAY_PROGRAM && this.receiveRelayCall(from, body, size)) return
    counters.calls++
    if (trust !== null && !this.admits(trust, from, envelope, body)) return
    if (this.access.gate !== undefined && !from.hasPassedGate && !this.passesGate(from, envelope, body, size))
      return
    const entry = this.dispatch.find(header.program, header.version, header.procedure)
    const now = this.runtime.recent[0]!
    const status = this.auth.check(from.credentials, header, entry?.procedure ?? null, now)
    if (status !== AUTH_OK) return this.deny(from, envelope, body, status)
    if (entry === null) return this.replyUnavailable(from, envelope, body)
    entry.metrics.counters.calls++
    const isOnce = from.isStream && this.auth.session === null
    if (entry.isIdempotent || (isOnce && !this.settings.remembersStreams)) {
      this.admit(from, envelope, body, size, entry, null, null)
    } else if (isOnce) {
      this.receiveFromStream(from, body, size, entry, now)
    } else {
      this.receiveAtMostOnce(from, envelope, body, size, entry, now)
    }
  }

  /** A balancer names its clients, and expects no reply. */
  private receiveClientNames(from: CallChannel, body: Mblk): void {
    const text = optionalText(this.runner.decoder, CLIENTS_TEXT_MAX) ?? ''
    const { connection } = from.channel
    this.discard(body)
    if (connection === undefined) return
    forwardedClients.set(connection, withClients(forwardedClients.get(connection) ?? NO_CLIENTS, text))
    from.hasPassedGate = false
  }

  /** @returns false if this is not a valid call of `relay-call.ts`; otherwise `body` is consumed */
  private receiveRelayCall(from: CallChannel, body: Mblk, size: number): boolean {
    const { relays, gate } = this.access
    const { channel } = from
    const { xid, procedure } = this.header
    if (relays === undefined || !(channel instanceof StreamChannel)) return false
    if (channel.seal !== null || from.calls > 0 || from.unsent > 0) return false
    if (procedure === RELAY_FOR) {
      this.receiveClientNames(from, body)
      if (gate !== undefined && !acceptRelayed(channel.connection, gate)) from.abort()
      else this.reply(from, null, () => writeAccepted(this.runner.encoder, xid, SUCCESS, NO_AUTH))
      return true
    }
    if (procedure !== RELAY_CONNECT || this.runner.decoder.left !== START.length) return false
    if (gate !== undefined && !this.passesGate(from, null, body, size)) return true
    readMessage(body, size - START.length, START, 0, START.length, 'stack')
    this.discard(body)
    from.detach()
    relays.open(channel, xid, { group: START.readBigInt64BE(0), member: START.readBigInt64BE(8) })
    return true
  }

  /** @returns false if the call was refused; `body` and `envelope` are consumed then */
  private passesGate(from: CallChannel, envelope: Mblk | null, body: Mblk, size: number): boolean {
    const { gate, isKnownKey, onRefused } = this.access
    const { left } = this.runner.decoder
    if (isKnownKey !== undefined && left >= KEY.length) {
      readMessage(body, size - left, KEY, 0, KEY.length, 'stack')
      if (isKnownKey(KEY.readBigInt64BE(), this.header.program)) return true
    }
    const ends = from.channel.endsOf?.(envelope)
    const refusal = ends === undefined ? null : gate!.check(ends)
    from.hasPassedGate = refusal === null && from.isStream
    if (refusal === null) return true
    if (onRefused !== undefined && ends?.protocol === 'tcp' && left >= START.length) {
      readMessage(body, size - left, START, 0, START.length, 'stack')
      onRefused(this.header.program, START, ends.remote.address)
    }
    from.isUnadmitted = true
    this.refuseCaller(from, envelope, body, refusal)
    return false
  }

  // ---- on a stack with trust

  /** @returns false if the call was answered here; `body` and `envelope` are consumed then */
  private admits(trust: Trust, from: CallChannel, envelope: Mblk | null, body: Mblk): boolean {
    const { header } = this
    const seal = from.channel.seal ?? null
    if (header.credentials.flavor === AUTH_TLS) {
      this.replyToProbe(trust, from, envelope, body)
      return false
    }
    const refusal = this.checkAccess(trust, seal, from.port)
    if (header.credentials.flavor === AUTH_SIGNATURE && seal !== null) {
      // No reply, not even a refusal: the client would take it for that of the signed call.
      const text = refusal === null ? optionalText(this.runner.decoder, SIGNATURE_BYTES_MAX) : null
      from.signature = text === null ? null : { xid: header.xid, text }
      from.isUnadmitted = refusal !== null
      this.discard(body)
      return false
    }
    if (refusal !== null) {
      this.refuseCaller(from, envelope, body, refusal)
      return false
    }
    from.isUnadmitted = false
    if (seal !== null) from.credentials.identify(seal.peer)
    return true
  }

  /** Refuses the caller if the program's function `rule` throws. */
  private checkAccess(trust: Trust, seal: Seal | null, port: number): StackError | null {
    try {
      return this.access.checkAccess(trust, seal, port, this.header.program)
    } catch (error) {
      this.runner.reportError(error, 'rule')
      return new StackError('ERR_ACCESS', 'the server has failed to check its access rule')
    }
  }

  /** RFC 9289 §4.1. A probe is valid only as a NULL call, on a connection in plain text that has nothing else to answer. */
  private replyToProbe(trust: Trust, from: CallChannel, envelope: Mblk | null, body: Mblk): void {
    const { channel } = from
    const { xid, procedure, credentials } = this.header
    const isIdle = (channel.seal ?? null) === null && from.calls === 0 && from.unsent === 0
    if (channel.acceptTls === undefined || !isIdle || procedure !== 0 || credentials.body.length > 0)
      return this.deny(from, envelope, body, AUTH_BADCRED)
    this.discard(body)
    this.reply(from, envelope, () => {
      const audit = serverAudits.get(this.runtime)
      writeAccepted(this.runner.encoder, xid, SUCCESS, STARTTLS)
      if (audit !== undefined) this.runner.encoder.putLatin1('run', audit.run)
    })
    if (from.isClosed || from.unsent > 0) return from.abort()
    try {
      channel.acceptTls(trust)
      this.counters['tls-probes']++
    } catch (error) {
      this.runner.reportError(error, 'tls')
      from.abort()
    }
  }

  private refuseCaller(from: CallChannel, envelope: Mblk | null, body: Mblk, refusal: StackError): void {
    const { encoder } = this.runner
    this.discard(body)
    this.counters['denied-auth']++
    this.counters['denied-trust']++
    this.runtime.watcher?.mark({ kind: 'trust', text: `refuses a call: ${refusal.message}` })
    this.reply(from, envelope, () => {
      writeAuthError(encoder, this.header.xid, AUTH_TOOWEAK)
      // A datagram's source may be forged, so its reply must not be longer than the call.
      if (from.isStream) writeRefusal(encoder, refusal)
    })
  }

  // ---- at most once

  private receiveAtMostOnce(
    from: CallChannel,
    envelope: Mblk | null,
    body: Mblk,
    size: number,
    entry: ServerEntry,
    now: number,
  ): void {
    const { auth, header, cache } = this
    const { xid } = header
    const { session } = auth
    const { left } = this.runner.decoder
    if (session !== null) {
      const checksum = argumentsChecksum(body, size - left, header)
      const verdict = session.begin(xid, auth.call.oldestXid, checksum)
      const { record } = session
      if (verdict === 'run') return this.admit(from, envelope, body, size, entry, record, null)
      if (verdict === 'in-progress') this.redirect(record!.holder as ServerCall | null, from, envelope)
      return this.replyToDuplicate(from, envelope, body, entry, verdict, record)
    }
    const peer = from.channel.peerOf(envelope)
    const { program, version, procedure } = header
    const call = `${program}.${version}.${procedure}`
    const verdict = cache.begin(peer, xid, call, messageChecksum(body), now)
    if (verdict === 'run') return this.admit(from, envelope, body, size, entry, null, cache.record)
    this.replyToDuplicate(from, envelope, body, entry, verdict, cache.record)
  }

  /**
   * Handles a call received over a connection. A duplicate can come only on another connection, from any port of the
   * same address. No call is dropped here, because the peer would not retransmit it.
   */
  private receiveFromStream(
    from: CallChannel,
    body: Mblk,
    size: number,
    entry: ServerEntry,
    now: number,
  ): void {
    const { header, cache } = this
    const { program, version, procedure, xid } = header
    const host = from.channel.peerOf(null).replace(/:\d+$/, '')
    const call = `${program}.${version}.${procedure}`
    const verdict = cache.begin(`${host} tcp${from.credentials.owner}`, xid, call, messageChecksum(body), now)
    const { record } = cache
    if (verdict === 'run') {
      record!.origin = from
      return this.admit(from, null, body, size, entry, null, record)
    }
    if (record === null || record.origin === from)
      return this.admit(from, null, body, size, entry, null, null)
    if (verdict === 'in-progress') this.redirect(record.holder as ServerCall | null, from, null)
    // `unkept`: the call ran, but its result is lost.
    this.replyToDuplicate(from, null, body, entry, verdict === 'unkept' ? 'shed' : verdict, record)
  }

  /** Redirects a call's reply after its client retried on another connection or from another port. */
  private redirect(call: ServerCall | null, from: CallChannel, envelope: Mblk | null): void {
    if (call === null) return
    const copy = envelope === null ? null : dupmsg(envelope)
    if (envelope !== null && copy === null) return
    if (call.envelope !== null) freemsg(call.envelope)
    call.channel = from
    call.envelope = copy
  }

  /** @param body - consumed, as is `envelope` */
  private replyToDuplicate(
    from: CallChannel,
    envelope: Mblk | null,
    body: Mblk,
    entry: ServerEntry,
    verdict: Exclude<CallVerdict, 'run'>,
    record: SessionRecord | CachedCall | null,
  ): void {
    const { counters } = this
    const { xid } = this.header
    this.discard(body)
    if (verdict === 'full') {
      counters['shed-replies-full']++
      entry.metrics.counters.shed++
      return this.refuse(from, envelope, xid)
    }
    counters[`duplicate-${verdict}`]++
    entry.metrics.counters.duplicates++
    if (this.runtime.watcher !== null) markDuplicate(this.runtime.watcher, entry.procedure, xid, verdict)
    if (verdict === 'shed') return this.refuse(from, envelope, xid)
    const reply = verdict === 'answered' ? dupmsg(record!.reply!) : null
    if (reply !== null) from.reply(envelope, reply)
    else if (envelope !== null) freemsg(envelope)
  }

  private refuse(from: CallChannel, envelope: Mblk | null, xid: number): void {
    this.reply(from, envelope, () => writeAccepted(this.runner.encoder, xid, SYSTEM_ERR, this.auth.verifier))
  }

  // ---- now or later

  /** @param body - a call that must run only once; consumed, as is `envelope` */
  private admit(
    from: CallChannel,
    envelope: Mblk | null,
    body: Mblk,
    size: number,
    entry: ServerEntry,
    session: SessionRecord | null,
    cached: CachedCall | null,
  ): void {
    const { runner, auth } = this
    const { queue } = entry
    const call = runner.pool.acquire()
    call.id = this.header.xid
    call.channel = from
    call.originChannel = from
    call.envelope = envelope
    call.entry = entry
    call.principal = auth.principal
    call.verifier = auth.verifier
    if (from.signature !== null) {
      const { xid, text } = from.signature
      if (xid === call.id) call.signature = { text, args: copyArguments(body, size - runner.decoder.left) }
      from.signature = null
    }
    const lane = from.laneOf(queue)
    call.lane = lane
    from.calls++
    if (session !== null) {
      call.session = session
      session.holder = call
    } else if (cached !== null) {
      call.cached = cached
      cached.holder = call
    }
    if (auth.session !== null) this.setDeadline(call)
    const { watcher } = this.runtime
    if (watcher !== null) markRun(watcher, entry.procedure, call.id, call.peer)
    if (queue.tryStart(lane)) return runner.run(call, body)
    this.enqueue(call, body, size)
  }

  private setDeadline(call: ServerCall): void {
    const { millisecondsLeft } = this.auth.call
    if (millisecondsLeft !== NO_DEADLINE) call.deadlineAt = this.runtime.recent[0]! + millisecondsLeft * 1_000
  }

  private enqueue(call: ServerCall, body: Mblk, size: number): void {
    const { decoder } = this.runner
    const { queue } = call.entry!
    const lane = call.lane!
    const mp = this.compactArguments(body, size - decoder.left)
    decoder.abort()
    const now = this.runtime.recent[0]!
    call.beganAt = now
    call.isMeasured = true
    call.waitUntil = now + Math.min(this.settings.maxWaitMs * 1_000, this.maxWait(call, now))
    call.waitingBytes = replyBytes(mp)
    call.mp = mp
    if (queue.enqueue(lane, call)) this.onQueued()
    else this.runner.refuseWaiting(call, 'shed-queue-full')
  }

  /**
   * Longest time that a call may wait in the queue, in µs: half of the caller's remaining time, if known. Under
   * overload every call waits this long, so with the whole timeout, neither replies nor refusals would arrive in time.
   */
  private maxWait(call: ServerCall, now: number): number {
    return this.auth.session === null ? this.settings.maxPlainWaitMs * 1_000 : (call.deadlineAt - now) / 2
  }

  /** Strips the header and returns the arguments in tightly fitting blocks. @param mp - consumed */
  private compactArguments(mp: Mblk, headerBytes: number): Mblk {
    adjmsg(mp, headerBytes)
    const rest = dropEmptyHead(mp)
    const size = messageBytes(rest)
    if (replyBytes(rest) <= size * LOOSE_RATIO) return rest
    const copy = allocb(this.runtime.arena, size)
    if (copy === null) return rest
    readMessage(rest, 0, copy.dblk.bytes, copy.wptr, size, 'stack')
    copy.wptr += size
    freemsg(rest)
    return copy
  }

  // ---- what is answered without being a call

  private replyToFault(from: CallChannel, envelope: Mblk | null, body: Mblk, fault: string): void {
    const { encoder } = this.runner
    const { xid } = this.header
    if (fault === 'call-credentials') return this.deny(from, envelope, body, AUTH_BADCRED)
    if (fault === 'call-verifier') return this.deny(from, envelope, body, AUTH_BADVERF)
    this.discard(body)
    if (fault === 'call-rpc-version') {
      this.counters['denied-rpc-version']++
      return this.reply(from, envelope, () => writeRpcMismatch(encoder, xid))
    }
    if (envelope !== null) freemsg(envelope)
  }

  private deny(from: CallChannel, envelope: Mblk | null, body: Mblk, status: number): void {
    this.discard(body)
    this.counters['denied-auth']++
    this.reply(from, envelope, () => writeAuthError(this.runner.encoder, this.header.xid, status))
  }

  private replyUnavailable(from: CallChannel, envelope: Mblk | null, body: Mblk): void {
    const { dispatch, counters, runner, auth } = this
    const { encoder } = runner
    const { xid } = this.header
    this.discard(body)
    if (dispatch.status === PROG_MISMATCH) {
      counters['prog-mismatch']++
      const { low, high } = dispatch
      return this.reply(from, envelope, () => writeProgramMismatch(encoder, xid, low, high, auth.verifier))
    }
    runner.countStatus(dispatch.status)
    this.reply(from, envelope, () => writeAccepted(encoder, xid, dispatch.status, auth.verifier))
  }

  /** @param envelope - consumed */
  private reply(from: CallChannel, envelope: Mblk | null, write: () => void): void {
    const reply = this.runner.write(write)
    if (reply !== null) return from.reply(envelope, reply)
    this.counters['no-buffers']++
    if (envelope !== null) freemsg(envelope)
    else from.abort()
  }

  private discard(body: Mblk): void {
    this.runner.decoder.abort()
    freemsg(body)
  }
}
