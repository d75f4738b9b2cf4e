/**
 * A server of remote procedures (RFC 5531). This file connects its parts, and starts and stops them.
 *
 * Theory of operation. A call passes four stages; if nothing is ahead of it, all in one turn and without a promise:
 *
 *   ServerChannel ---> CallIntake ---> ServiceQueue ---> CallRunner ---> ServerChannel
 *   reads a message    header, auth,   waits only if     decodes, runs   sends the reply, or keeps
 *                      duplicates      it may not run    and encodes     it until there is room
 *
 * At most once. A retransmission must not run a procedure again, unless that is idempotent. So the intake records each
 * call before it runs, in the client's session (SessionTable) or, for datagrams without one, in the DuplicateCache. A
 * duplicate gets the kept reply. A session's record outlives the connection: if the client returns on a new one, the
 * call's `channel` (where the reply goes) changes, while its `home` (where it is counted) may stay.
 *
 * Overload. Every queue has a bound, and kept replies share one budget. A call that finds its queue full, or waits past
 * its deadline, gets SYSTEM_ERR and has not run. A channel whose peer does not read its replies is not read either, so
 * TCP slows that peer alone. Connections with waiting calls take turns.
 *
 * Ownership. A ServerCall comes from a pool and owns its message, its envelope (a datagram's return address) and the
 * views in its arguments. It ends exactly once: in `CallRunner.complete`, or in `dropCall` if its channel ends while it
 * waits. A running handler cannot be stopped, only signalled, so its call stays out of the pool until it settles.
 */
import type { Counters } from '../../../stack/base/counters.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { after, type Instant, milliseconds, requireTime } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import { keepaliveOf, type SocketHost } from '../../../stack/socket/host.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { callTallies } from '../../../stack/transport/call-tally.ts'
import { serverAudits } from '../call-audit.ts'
import type { RpcChannel } from '../channel/channel.ts'
import { MetricsTable, type ProcedureMetrics } from '../procedure-metrics.ts'
import type { RpcService } from '../stub-types.ts'
import { ServerAccess } from './access.ts'
import { ServerAuth } from './auth.ts'
import { ReplyBudget } from './cached-reply.ts'
import type { CallChannel, ServerCall, ServerQueue } from './call.ts'
import { CallIntake } from './call-intake.ts'
import { CallRunner } from './call-runner.ts'
import { type ChannelOwner, ServerChannel } from './channel.ts'
import { ServerChannels } from './channels.ts'
import { Dispatch } from './dispatch.ts'
import { DuplicateCache } from './duplicate-cache.ts'
import { type OpenListener, openListening, type RpcListening, type RpcListenOptions } from './listening.ts'
import { restoredReply, type SavedSession } from './saved-sessions.ts'
import { type ServiceOptions, ServiceQueue } from './service-queue.ts'
import type { SessionRecord } from './session.ts'
import { SessionTable } from './session-table.ts'
import {
  PROCEDURE_COUNTERS,
  type ProcedureCounter,
  type ProcedureSummary,
  type RpcServerOptions,
  SERVER_COUNTERS,
  type ServerCounter,
  type ServerSettings,
  serverSettings,
} from './settings.ts'

/** Largest share of the arena that kept replies may hold, regardless of the settings. */
const CACHE_SHARE = 1 / 4
/** Longest delay before a call that waited too long is rejected while the queue does not move, in ms. */
const SWEEP_MS = 20

/**
 * An ONC RPC server on a stack. {@link add} the services that `rpcgen` generated, then call {@link listen}.
 * {@link close} stops the server.
 *
 * If a handler throws, the caller gets SYSTEM_ERR, or the status of an {@link RpcStatusError}. The exception itself
 * goes to the option `onError`, and is not sent to the caller.
 * @example
 * This example defines a procedure by hand. Normally, `putnext rpcgen` generates it.
 * ```js
 * import { kernelHost } from 'putnext/kernel'
 * import { RpcClient, RpcServer, rpcHandler } from 'putnext/rpc'
 * import { xdrInt } from 'putnext/xdr'
 *
 * const place = { program: 0x20000200, version: 1 }
 * const double = { ...place, name: 'DOUBLE', procedure: 1, isIdempotent: true, argument: xdrInt, result: xdrInt }
 *
 * const server = new RpcServer(kernelHost())
 * server.add({ ...place, name: 'MATHS', handlers: [rpcHandler(double, number => number * 2)] })
 * const [{ port }] = await server.listen({ address: '127.0.0.1', port: 0 })
 *
 * const client = await RpcClient.connect(kernelHost(), { address: '127.0.0.1', port, transport: 'tcp' })
 * console.log(await client.call(double, 21))
 * client.close()
 * await server.close()
 * ```
 * Output:
 * ```text
 * 42
 * ```
 */
export class RpcServer {
  /** The server's limits; times in milliseconds. */
  readonly settings: ServerSettings
  /** Counters across all procedures; see {@link describe} for each procedure. */
  readonly counters: Counters<ServerCounter>
  /** Called when a listener goes down without having been closed. */
  onDown: ((error: StackError | null) => void) | null = null
  private readonly host: SocketHost
  private readonly runtime: Runtime
  private readonly options: RpcServerOptions
  private readonly metricsTable = new MetricsTable<ProcedureCounter>(PROCEDURE_COUNTERS)
  private readonly dispatch = new Dispatch<ServerQueue, ProcedureCounter>(procedure =>
    this.metricsTable.of(procedure),
  )
  private readonly queue: ServerQueue
  private readonly sessions: SessionTable
  private readonly cache: DuplicateCache
  private readonly auth: ServerAuth
  private readonly runner: CallRunner
  private readonly access: ServerAccess
  private readonly intake: CallIntake
  private readonly owner: ChannelOwner<ServerCall>
  private readonly channels: ServerChannels
  private readonly listeners: OpenListener[] = []
  private readonly sweepTimer = new Timer(now => this.sweep(now))
  private readonly expiryTimer = new Timer(now => this.expire(now))
  private stopping: Promise<void> | null = null
  private onStopped: (() => void) | null = null
  private graceTimer: Timer | null = null
  /** This server's sessions, saved for its successor, if there is one. */
  private handedOver: readonly SavedSession[] | null = null

  /** @throws StackError `ERR_BAD_CONFIG` */
  constructor(host: SocketHost, options: RpcServerOptions = {}) {
    const settings = serverSettings(options)
    const { runtime } = host
    this.host = host
    this.runtime = runtime
    this.counters = runtime.drops.counters(SERVER_COUNTERS, 'rpc')
    this.options = options
    this.settings = settings
    callTallies.get(runtime)?.add(this.counters, () =>
      this.services.map(({ program, handlers }) => ({
        name: `RPC program ${program}`,
        calls: handlers.reduce((sum, one) => sum + this.metricsTable.of(one.procedure).counters.calls, 0),
      })),
    )
    this.channels = new ServerChannels(runtime, settings.maxConnections, this.counters)
    this.queue = new ServiceQueue(options.service)
    const cacheBytes = Math.min(settings.maxKeptBytes, runtime.arena.bytes.length * CACHE_SHARE)
    const budget = new ReplyBudget(cacheBytes, settings.maxSessions)
    this.sessions = new SessionTable(
      {
        maxSessions: settings.maxSessions,
        windowCalls: settings.windowCalls,
        maxReplyBytes: settings.maxSessionBytes,
        idleUs: settings.sessionIdleMs * 1_000,
        secretWord: options.secretWord ?? (() => runtime.identity.int32()),
      },
      budget,
    )
    this.sessions.onAbandoned = record => this.onAbandoned(record)
    this.cache = new DuplicateCache(
      { maxCalls: settings.maxCalls, retentionUs: settings.retentionMs * 1_000 },
      budget,
    )
    this.runner = new CallRunner(runtime, settings, this.counters, options, this.cache)
    this.runner.onLowMemory = () => this.channels.reclaimMemory()
    this.auth = new ServerAuth(this.sessions, options.authenticate ?? null, error =>
      this.runner.reportError(error, 'authenticate'),
    )
    this.access = new ServerAccess(host, options)
    this.intake = new CallIntake(
      runtime,
      settings,
      this.counters,
      this.runner,
      this.auth,
      this.cache,
      this.dispatch,
      this.access,
    )
    this.intake.onQueued = () => this.sweepLater()
    this.owner = {
      settings,
      counters: this.counters,
      onMessage: (from, mp) => this.intake.receive(from, mp),
      onFirstMessage: channel => this.channels.markUsed(channel),
      onClosed: channel => this.onChannelClosed(channel),
      onLowMemory: () => this.channels.reclaimMemory(),
      onResumed: channel => {
        for (const [queue] of channel.queues) this.runner.pumpLater(queue)
      },
    }
  }

  /**
   * Serves one version of a program.
   * @param options - if given, the service gets its own call queue; otherwise it shares the server's
   * @throws StackError `ERR_ALREADY` if the version is already served, `ERR_BAD_ARGUMENT`, `ERR_BAD_CONFIG`
   */
  add(service: RpcService, options?: ServiceOptions): this {
    const queue = options === undefined ? this.queue : new ServiceQueue<ServerCall>(options)
    this.dispatch.add(serverAudits.get(this.runtime)?.wrap(service) ?? service, queue)
    return this
  }

  /** The services that have been added. */
  get services(): readonly RpcService[] {
    return this.dispatch.services
  }

  /** The metrics of each procedure that is served. */
  get metrics(): Iterable<ProcedureMetrics<ProcedureCounter>> {
    return this.metricsTable
  }

  // ---- where it is reached

  /**
   * Accepts calls at a port, over TCP and UDP by default. May be called for several ports. A listening server keeps the
   * program running until it is stopped.
   * @returns the addresses it listens on
   * @throws StackError `ERR_STREAM_CLOSED` if it was stopped, or the stack's error
   */
  async listen(options: RpcListenOptions): Promise<readonly RpcListening[]> {
    this.checkOpen()
    // Node exits if a program is only waiting for a promise.
    const keepalive = keepaliveOf(this.host)
    keepalive?.ref()
    try {
      const doors = await openListening(
        this.host,
        { ...options, rules: this.access.rulesOfListener(options.port), gate: this.access.gate },
        this.options.records ?? {},
        {
          channel: channel => this.accept(channel, options.port),
          down: error => this.onDown?.(error),
        },
      )
      if (this.stopping !== null) {
        for (const handle of doors) handle.close()
        this.checkOpen()
      }
      if (this.listeners.length === 0) keepalive?.ref()
      this.listeners.push(...doors)
      return doors.map(handle => handle.endpoint)
    } finally {
      keepalive?.unref()
    }
  }

  /**
   * Serves a channel. At the connection limit, it displaces the oldest connection that has sent no call, or else
   * one that has long been idle. The new channel is reset if there is no such connection, or if the server is stopping.
   * @param channel - owned by the server from now on
   * @param port - the listener's port, which selects the rule under `trust`
   * @internal
   */
  accept(channel: RpcChannel, port = -1): void {
    if (this.stopping !== null || (channel.isStream && !this.channels.makeRoom())) {
      this.counters['connections-refused']++
      return channel.abort()
    }
    const served = new ServerChannel(channel, this.owner)
    served.port = port
    this.channels.add(served)
    if (channel.isStream) this.counters.connections++
    if (!this.expiryTimer.armed) this.expire(this.runtime.clock.now())
  }

  /** Channels that are open. */
  get channelCount(): number {
    return this.channels.size
  }

  // ---- the end

  /**
   * Stops the server: no more calls are read; those already read are run and answered, then their channels end. When
   * the grace period is over, unanswered calls have their `signal` aborted, waiting calls are refused with SYSTEM_ERR,
   * and all channels end.
   * @param options - `graceMs` 0 by default
   * @returns a promise that resolves when the last channel has ended
   */
  close(options: { readonly graceMs?: number } = {}): Promise<void> {
    const graceMs = options.graceMs ?? 0
    requireTime('close(): graceMs', graceMs, 'ms')
    if (this.stopping !== null) {
      if (graceMs === 0) this.endNow()
      return this.stopping
    }
    this.stopping = new Promise(done => {
      this.onStopped = () => {
        this.runtime.drops.release(this.counters)
        done()
      }
    })
    for (const handle of this.listeners) handle.close()
    for (const channel of this.channels) channel.stop()
    if (graceMs <= 0) this.endNow()
    else {
      this.graceTimer = new Timer(() => this.endNow())
      this.runtime.timers.arm(this.graceTimer, after(this.runtime.clock.now(), milliseconds(graceMs)))
    }
    this.endIfDone()
    return this.stopping
  }

  /**
   * Stops like {@link close}, so that another server can continue with the same clients.
   * @returns the input for that server's {@link takeOver}: the session calls that ran here, and their replies
   */
  async handOver(options: { readonly graceMs?: number } = {}): Promise<readonly SavedSession[]> {
    requireTime('handOver(): graceMs', options.graceMs ?? 0, 'ms')
    this.handedOver ??= []
    await this.close(options)
    return this.handedOver
  }

  /**
   * Resumes another server's sessions. Call it before {@link listen}.
   * @param sessions - the result of {@link handOver}
   */
  takeOver(sessions: readonly SavedSession[]): void {
    this.checkOpen()
    const { runtime } = this
    this.sessions.restore(sessions, runtime.clock.now(), ({ reply }) =>
      reply === null ? null : restoredReply(runtime.arena, reply),
    )
  }

  private endNow(): void {
    for (const channel of this.channels) {
      for (const [queue, lane] of channel.queues) {
        for (let call = queue.remove(lane); call !== null; call = queue.remove(lane))
          this.runner.refuseWaiting(call, 'shed-stopping')
      }
      for (let call = channel.firstRunning; call !== null; call = call.nextRunning) call.cancel()
      if (channel.unsent > 0) channel.abort()
      else channel.close()
    }
    this.endIfDone()
  }

  private endIfDone(): void {
    const { onStopped: stopped, runtime } = this
    if (stopped === null || this.channels.size > 0) return
    this.onStopped = null
    const { timers } = runtime
    if (this.graceTimer !== null) timers.cancel(this.graceTimer)
    timers.cancel(this.expiryTimer)
    this.runner.close()
    callTallies.get(runtime)?.end(this.counters)
    timers.cancel(this.sweepTimer)
    if (this.handedOver !== null) this.handedOver = this.sessions.save()
    this.sessions.close()
    this.cache.close()
    if (this.listeners.length > 0) keepaliveOf(this.host)?.unref()
    stopped()
  }

  private checkOpen(): void {
    if (this.stopping !== null) throw new StackError('ERR_STREAM_CLOSED', 'the server was stopped')
  }

  // ---- for its parts

  /** A channel ended: drops its calls that have not started, and cancels the running ones. */
  private onChannelClosed(channel: CallChannel): void {
    this.channels.delete(channel)
    for (const [queue, lane] of channel.queues) {
      for (let call = queue.remove(lane); call !== null; call = queue.remove(lane)) {
        if (call.channel !== channel && !call.channel!.isClosed) this.move(call, queue)
        else this.dropCall(call)
      }
      // This channel's queued calls are gone, so other calls may be able to run.
      this.runner.pumpLater(queue)
    }
    for (let call = channel.firstRunning; call !== null; call = call.nextRunning) {
      // Let a session call keep running: its client may reconnect for the reply.
      if (call.session === null || this.stopping !== null) call.cancel()
      // Free the envelope now: the handler may never finish, and no reply can be sent on that channel.
      if (call.envelope !== null && call.channel!.isClosed) {
        freemsg(call.envelope)
        call.envelope = null
      }
    }
    this.endIfDone()
  }

  /**
   * Moves a queued call to its client's new connection, if the client reconnected before the old one was seen to close.
   */
  private move(call: ServerCall, queue: ServerQueue): void {
    const to = call.channel!
    const lane = to.laneOf(queue)
    call.originChannel!.callEnded()
    to.calls++
    call.originChannel = to
    call.lane = lane
    if (!queue.enqueue(lane, call)) this.runner.refuseWaiting(call, 'shed-queue-full')
  }

  /** @param call - a waiting call for which no reply was sent */
  private dropCall(call: ServerCall): void {
    this.counters['connection-gone']++
    freemsg(call.mp!)
    if (call.envelope !== null) freemsg(call.envelope)
    if (call.session !== null) call.session.session.discard(call.session)
    if (call.cached !== null) this.cache.discard(call.cached)
    call.originChannel!.callEnded()
    this.runner.pool.release(call)
  }

  private onAbandoned(record: SessionRecord): void {
    const call = record.holder as ServerCall | null
    if (call === null) return
    this.counters['given-up']++
    // If the call is queued, never start it: its caller has given up.
    call.waitUntil = 0
    call.cancel()
  }

  /** Rejects calls that have waited too long, without waiting for their turn. */
  private sweep(now: Instant): void {
    let isMore = false
    for (const channel of this.channels) {
      for (const [queue, lane] of channel.queues) {
        if (lane.waiting === 0) continue
        const expired: ServerCall[] = []
        queue.sweep(lane, call => Math.min(call.waitUntil, call.deadlineAt) <= now, expired)
        for (const call of expired) this.runner.refuseWaiting(call, 'shed-deadline')
        isMore ||= lane.waiting > 0
      }
    }
    if (isMore) this.sweepLater()
  }

  private sweepLater(): void {
    const { timers, clock } = this.runtime
    if (!this.sweepTimer.armed) timers.arm(this.sweepTimer, after(clock.now(), milliseconds(SWEEP_MS)))
  }

  private expire(now: Instant): void {
    if (this.channels.size === 0 && this.sessions.size === 0 && this.cache.size === 0) return
    const times = [this.sessions.expire(now), this.cache.expire(now)].filter(at => at !== null)
    const nextCheckAt = now + Math.min(this.settings.sessionIdleMs, this.settings.retentionMs) * 1_000
    const at = Math.max(now + 1_000, Math.min(nextCheckAt, ...times))
    this.runtime.timers.arm(this.expiryTimer, at as Instant)
  }

  // ---- for users

  /** Call statistics for each procedure. */
  describe(): ProcedureSummary[] {
    return [...this.metricsTable].map(({ name, counters, latency }) => ({
      name,
      counters: { ...counters },
      latency: latency.describe(),
    }))
  }

  /** Session counts: currently open, granted, and refused. */
  get sessionCounts(): {
    readonly open: number
    readonly opened: number
    readonly refused: number
    readonly expired: number
  } {
    const { sessionsOpened, sessionsRefused } = this.auth
    return {
      open: this.sessions.size,
      opened: sessionsOpened,
      refused: sessionsRefused,
      expired: this.sessions.expired,
    }
  }

  /** Memory held by cached replies, and the number of calls cached without a session. */
  get remembered(): { readonly calls: number; readonly bytes: number } {
    return { calls: this.cache.size, bytes: this.cache.heldBytes }
  }
}
