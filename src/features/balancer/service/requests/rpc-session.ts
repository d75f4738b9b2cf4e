/**
 * One client's ONC RPC connection. Its calls go to the backends in turn, and replies are returned as they arrive.
 * Session calls (`rpc/session-wire.ts`) stay with the server that granted the session, which runs each of them once.
 */

import { StreamChannel } from '../../../../distributed/rpc/channel/stream-channel.ts'
import { AUTH_TLS } from '../../../../distributed/rpc/channel/tls-probe.ts'
import type { ServerAccess } from '../../../../distributed/rpc/server/access.ts'
import { clientAt } from '../../../../stack/socket/caller-gate.ts'
import {
  CLIENTS_PROGRAM,
  CLIENTS_TEXT_MAX,
  formatClient,
  type SocketEnds,
} from '../../../../stack/socket/forwarded.ts'
import type { SocketHost } from '../../../../stack/socket/host.ts'
import type { TcpConnection } from '../../../../stack/socket/tcp/connection.ts'
import { dupmsg, freemsg } from '../../../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../../../stack/streams/mblk/mblk.ts'
import { messageBytes } from '../../../../stack/streams/mblk/message.ts'
import type { BackendTarget, BackendTargets } from './backend-targets.ts'
import type { FrontendSession } from './frontend.ts'
import { type ForwardedCall, freeRecord, type RpcReader } from './rpc-calls.ts'
import { RpcUpstream } from './rpc-upstream.ts'

/** Maximum pending calls per client. */
const CALLS_MAX = 1_024
/** Maximum backend connections per client. */
const UPSTREAMS_MAX = 16
/** Largest call that is kept so that it can be resent, in bytes. */
const HELD_BYTES_MAX = 64 * 1024
/** Maximum number of backends tried for one call. */
const TRIES_MAX = 5
/** A backend whose reply is pending for this long, in ms, may be dead and should be checked. */
const SUSPECT_MS = 100
/**
 * After a call is lost, the time that the client's other calls get to finish before its connection is closed, in ms.
 */
const DRAIN_MS = 1_000
const NULL_PROCEDURE = 0

/** State shared by the sessions of one farm. */
export interface RpcFarm {
  readonly host: SocketHost
  readonly targets: BackendTargets
  readonly reader: RpcReader
  readonly access: ServerAccess
  /** Maps each server incarnation to the backend that holds its sessions. */
  readonly incarnations: Map<string, BackendTarget>
  readonly idempotent: ReadonlySet<number>
  /** Current time, in ms. */
  readonly now: number
  learn(life: string, target: BackendTarget): void
  ended(session: RpcFrontendSession): void
}

export class RpcFrontendSession implements FrontendSession {
  private readonly farm: RpcFarm
  private readonly client: StreamChannel
  private readonly endpoints: SocketEnds
  /** Names the client to the backends, and its own clients if it is a balancer. */
  private clients: string
  private readonly upstreams = new Map<BackendTarget, RpcUpstream>()
  /** A reply that the client's connection has not accepted yet. */
  private pendingReply: Mblk | null = null
  /** Further replies, queued after `pendingReply`. */
  private readonly queuedReplies: Mblk[] = []
  /** When the session began to drain its pending calls; -1 while it accepts new ones. */
  private drainingSince = -1
  private isClosed = false

  /** @param client - owned by the session from now on */
  constructor(farm: RpcFarm, client: TcpConnection) {
    this.farm = farm
    this.endpoints = { remote: client.remote, local: client.local }
    this.clients = formatClient(clientAt(farm.host.runtime, client))
    client.set({ noDelay: true })
    this.client = StreamChannel.fromConnection(client)
    this.client.onReadable = this.client.onWritable = () => this.pump()
    this.client.onClosed = () => this.close()
  }

  private get callCount(): number {
    let count = 0
    for (const { calls } of this.upstreams.values()) count += calls.size
    return count
  }

  private pump(): void {
    for (const upstream of [...this.upstreams.values()]) this.passReplies(upstream)
    while (!this.isClosed && this.drainingSince < 0 && this.callCount < CALLS_MAX && this.canSend()) {
      const mp = this.client.receive()
      if (mp === null) break
      this.onCall(mp)
    }
    if (this.drainingSince >= 0 && this.callCount === 0 && this.flush()) this.close()
  }

  /** Whether more calls can be read. A blocked backend pauses the client, which bounds the queued calls. */
  private canSend(): boolean {
    let can = this.flush()
    for (const upstream of this.upstreams.values()) {
      if (!upstream.flush()) can = false
      if (upstream.channel.seal?.isStale !== true) continue
      // A certificate was renewed: let the connection's calls finish, then replace it.
      if (upstream.calls.size > 0) can = false
      else {
        this.upstreams.delete(upstream.target)
        upstream.close()
      }
    }
    return can
  }

  // ---- calls

  /** @param mp - consumed */
  private onCall(mp: Mblk): void {
    const { idempotent, reader } = this.farm
    if (!reader.readCall(mp)) return freemsg(mp)
    if (reader.call.program === CLIENTS_PROGRAM) return this.onClientNames(mp)
    if (!this.admits()) return freemsg(mp)
    const { procedure, xid } = reader.call
    const { incarnation } = reader
    const isIdempotent = incarnation === null && (procedure === NULL_PROCEDURE || idempotent.has(procedure))
    // Keep even a non-idempotent call: if the backend never connects, the call has not run and may go to another.
    const record = messageBytes(mp) <= HELD_BYTES_MAX ? dupmsg(mp) : null
    this.send({ xid, incarnation, isIdempotent, record, resends: 0, tried: [] }, mp)
  }

  /** @param mp - consumed */
  private onClientNames(mp: Mblk): void {
    this.clients += ` ${this.farm.reader.readClients(mp)}`
    freemsg(mp)
    if (this.clients.length > CLIENTS_TEXT_MAX) this.beginDrain()
  }

  /** Under `trust` the backends see only the balancer's identity, so it checks each call. @returns false if it has answered */
  private admits(): boolean {
    const { access, reader } = this.farm
    const { trust } = access
    if (trust === null) return true
    const { client } = this
    const { credentials, program, xid } = reader.call
    try {
      if (credentials.flavor !== AUTH_TLS) {
        const refusal = access.checkAccess(trust, client.seal, this.endpoints.local.port, program)
        if (refusal === null) return true
        this.sendToClient(reader.refusalReply(xid, refusal))
      } else if (client.seal !== null || this.callCount > 0) this.beginDrain()
      else {
        this.sendToClient(reader.startTlsReply(xid))
        if (this.pendingReply === null) client.acceptTls(trust)
        else this.beginDrain()
      }
    } catch {
      this.beginDrain()
    }
    return false
  }

  /** @param mp - consumed */
  private send(call: ForwardedCall, mp: Mblk): void {
    const target = call.tried.length < TRIES_MAX || call.incarnation !== null ? this.selectTarget(call) : null
    const upstream = target === null ? null : this.ensureUpstream(target, call.xid)
    if (upstream === null) {
      freemsg(mp)
      return this.refuse(call)
    }
    upstream.send(call, mp, this.farm.now)
    if (upstream.wasOpen && !call.isIdempotent && call.incarnation === null) freeRecord(call)
  }

  private selectTarget({ incarnation, tried }: ForwardedCall): BackendTarget | null {
    const { incarnations, targets } = this.farm
    const known = incarnation === null ? undefined : incarnations.get(incarnation)
    if (known !== undefined) return known.isDead || tried.includes(known) ? null : known
    // Trying any live backend is safe: one that does not know the session rejects the call without running it.
    if (incarnation !== null) return targets.anyAlive(each => !tried.includes(each))
    const isFull = this.upstreams.size >= UPSTREAMS_MAX
    return targets.next(each => !tried.includes(each) && (!isFull || this.upstreams.has(each)))
  }

  private ensureUpstream(target: BackendTarget, xid: number): RpcUpstream | null {
    const known = this.upstreams.get(target)
    if (known !== undefined) return known
    let naming: Mblk | null = null
    try {
      // Another system's server answers it, so its xid lies far from those of the client.
      naming = this.farm.reader.clientsCall(xid ^ 0x8000_0000, this.clients)
      const upstream = new RpcUpstream(
        this.farm.host,
        target,
        this.endpoints,
        () => this.pump(),
        one => this.onUpstreamLost(one),
      )
      upstream.begin(naming)
      this.upstreams.set(target, upstream)
      return upstream
    } catch {
      if (naming !== null) freemsg(naming)
      return null
    }
  }

  /** Refuses a call that is not pending at any backend and has not run. */
  private refuse(call: ForwardedCall): void {
    const { targets, reader } = this.farm
    targets.requests.failed++
    freeRecord(call)
    try {
      this.sendToClient(
        call.incarnation === null ? reader.noBackendReply(call.xid) : reader.sessionUnknownReply(call.xid),
      )
    } catch {
      this.beginDrain()
    }
  }

  // ---- answers

  private passReplies(upstream: RpcUpstream): void {
    while (!this.isClosed && this.flush()) {
      const mp = upstream.channel.receive()
      if (mp === null) return
      this.onReply(upstream, mp)
    }
  }

  /** @param mp - consumed */
  private onReply(upstream: RpcUpstream, mp: Mblk): void {
    const { farm } = this
    const { reader } = farm
    const call = reader.readReply(mp) ? upstream.calls.get(reader.reply.xid) : undefined
    // Drop a late reply: the call was already resent to another backend.
    if (call === undefined) return freemsg(mp)
    upstream.removeCall(call)
    upstream.waitingSince = farm.now
    upstream.wasReported = false
    const { target } = upstream
    const { newIncarnation } = reader
    if (newIncarnation !== null) farm.learn(newIncarnation, target)
    if (call.incarnation !== null && !farm.incarnations.has(call.incarnation)) {
      if (!reader.isSessionUnknown) farm.learn(call.incarnation, target)
      else if (this.tryNextBackend(call, target)) return freemsg(mp)
    }
    target.answered++
    farm.targets.requests.answered++
    freeRecord(call)
    this.sendToClient(mp)
  }

  /** @returns false if there is no other backend */
  private tryNextBackend(call: ForwardedCall, target: BackendTarget): boolean {
    call.tried.push(target)
    const mp = call.record === null || this.selectTarget(call) === null ? null : dupmsg(call.record)
    if (mp !== null) this.send(call, mp)
    return mp !== null
  }

  /** @param mp - consumed; a reply for the client */
  private sendToClient(mp: Mblk): void {
    // A reply generated by the balancer may have to queue behind another. The queue holds at most one reply per call.
    if (this.pendingReply !== null) this.queuedReplies.push(mp)
    else this.pendingReply = mp
    this.flush()
  }

  /** @returns whether the client can accept more */
  private flush(): boolean {
    while (this.pendingReply !== null) {
      const mp = this.pendingReply
      this.pendingReply = null
      try {
        if (!this.client.send(mp)) {
          this.pendingReply = mp
          return false
        }
      } catch {
        return false
      }
      this.pendingReply = this.queuedReplies.shift() ?? null
    }
    return true
  }

  // ---- failures

  private onUpstreamLost(upstream: RpcUpstream): void {
    const { target, wasOpen } = upstream
    this.upstreams.delete(target)
    const calls = [...upstream.calls.values()]
    for (const call of calls) upstream.removeCall(call)
    upstream.close()
    if (!wasOpen) this.farm.targets.onSilent(target.address, target.port)
    for (const call of calls) this.retry(call, target, wasOpen)
    this.pump()
  }

  /** Handles a call that a backend will not answer, retrying it if possible. */
  private retry(call: ForwardedCall, target: BackendTarget, mayHaveRun: boolean): void {
    target.unanswered++
    const isSameServer = call.incarnation !== null && !target.isDead && call.resends++ < TRIES_MAX
    const mp = call.record === null ? null : dupmsg(call.record)
    if (isSameServer && mp !== null) {
      // Retry on the same server: it holds the session and knows whether it ran the call.
      const upstream = this.ensureUpstream(target, call.xid)
      if (upstream !== null) return upstream.send(call, mp, this.farm.now)
    }
    if (mp !== null && call.incarnation === null && (call.isIdempotent || !mayHaveRun)) {
      call.tried.push(target)
      return this.send(call, mp)
    }
    if (mp !== null) freemsg(mp)
    this.farm.targets.requests.failed++
    freeRecord(call)
    this.beginDrain()
  }

  /**
   * Starts closing the connection, which is how the client learns that a call's outcome is unknown. Other calls may
   * finish first.
   */
  private beginDrain(): void {
    if (this.drainingSince < 0) this.drainingSince = this.farm.now
  }

  /** Called when a backend is dead, or did not answer another client. */
  onUnhealthy(target: BackendTarget): void {
    const upstream = this.upstreams.get(target)
    if (upstream === undefined) return
    if (target.isDead || !upstream.wasOpen) return this.onUpstreamLost(upstream)
    for (const call of [...upstream.calls.values()]) {
      if (!call.isIdempotent || !this.farm.targets.hasNext(each => each !== target)) continue
      upstream.removeCall(call)
      this.retry(call, target, true)
    }
  }

  tick(now: number): void {
    if (this.drainingSince >= 0 && now - this.drainingSince > DRAIN_MS) return this.close()
    for (const upstream of this.upstreams.values()) {
      if (upstream.calls.size === 0 || upstream.wasReported || now - upstream.waitingSince <= SUSPECT_MS)
        continue
      upstream.wasReported = true
      this.farm.targets.onSilent(upstream.target.address, upstream.target.port)
    }
  }

  cut(): void {
    this.client.abort()
    this.close()
  }

  close(): void {
    if (this.isClosed) return
    if (this.callCount > 0 || this.pendingReply !== null) this.client.abort()
    this.isClosed = true
    for (const upstream of this.upstreams.values()) upstream.close()
    this.upstreams.clear()
    if (this.pendingReply !== null) this.queuedReplies.push(this.pendingReply)
    for (const mp of this.queuedReplies.splice(0)) freemsg(mp)
    this.pendingReply = null
    this.client.close()
    this.farm.ended(this)
  }
}
