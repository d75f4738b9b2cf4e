/**
 * The connection to an etcd cluster. If a member does not answer, or reports that it is unavailable, the next member is
 * tried. A caller that resends a change must ensure that it takes effect only once.
 */

import { GrpcClient } from '../../../../distributed/grpc/client.ts'
import type { ClientCallHandlers, GrpcClientCall } from '../../../../distributed/grpc/client-call.ts'
import type { GrpcMethod } from '../../../../distributed/grpc/exchange.ts'
import { GrpcError } from '../../../../distributed/grpc/status.ts'
import { make } from '../../../../distributed/protobuf/fields.ts'
import { RpcError, type SocketHost } from '../../../../distributed/rpc/index.ts'
import { UsedStores } from '../../../../distributed/store/client/used-stores.ts'
import { StoreRefusal } from '../../../../distributed/store/protocol/refusal.ts'
import { delay } from '../../../../stack/base/delay.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { after, type Duration, milliseconds } from '../../../../stack/base/time.ts'
import { Timer } from '../../../../stack/base/timers.ts'
import { kvMethods, type ResponseHeader, rangeRequest, responseHeader } from '../etcd/messages/kv.ts'
import { predecessorsMethod } from '../etcd/messages/predecessors.ts'
import type { EtcdEndpoint } from './endpoints.ts'
import { etcdRefusal, isRetryable } from './refusals.ts'
import { holderKey } from './reserved.ts'

/**
 * Timeout of the first attempt, in ms. It doubles each time it passes, so that a slow cluster is not mistaken for a
 * dead one. Other failures leave it short: a follower silently loses what it forwards to a leader that has just died.
 */
const TIMEOUT_MS = 3_000
/** Time that a member has to accept a connection, in ms. It is twice what the last one took, within this range. */
const CONNECT_MS = 1_000
const CONNECT_MS_MAX = 8_000
/** Delay between attempts, in ms. */
const RETRY_MS = 50
/** Interval between checks that the member is still part of its cluster, in ms. Applies while watches are open. */
const POLL_MS = 2_000

/** The final response from etcd. */
export type EtcdReply<A> =
  | { readonly isDone: true; readonly answer: A }
  /** @property isUnsure - an earlier attempt may have had its effect */
  | { readonly isDone: false; readonly error: GrpcError; readonly mayHaveRun: boolean }

export class EtcdLink {
  readonly host: SocketHost
  private readonly endpoints: readonly EtcdEndpoint[]
  private readonly timeout: Duration
  /** The first cluster that answers is the one to use: an endpoint may belong to another one later. */
  readonly clusters = new UsedStores()
  private at = 0
  private current: Promise<GrpcClient> | null = null
  private connected: GrpcClient | null = null
  private readonly connectMs = new Map<EtcdEndpoint, number>()
  private watching = 0
  private isChecking = false
  isClosed = false

  /** @param timeout - maximum time to keep retrying a call */
  constructor(host: SocketHost, endpoints: readonly EtcdEndpoint[], timeout: Duration) {
    this.host = host
    this.endpoints = endpoints
    this.timeout = timeout
  }

  /** Retries a call until it is answered. @throws StackError if it was refused and had no effect; RpcError `unknown` */
  async call<Q, A extends object>(method: GrpcMethod<Q, A>, request: Partial<Q>): Promise<A> {
    const reply = await this.request(method, () => request)
    if (reply.isDone) return reply.answer
    throw etcdRefusal(reply.error)
  }

  /**
   * Retries a request until a member answers.
   * @param requestFor - builds the request; `isUnsure` is true if an earlier attempt may have taken effect
   * @throws RpcError if no member answered in time; `unknown` if a member may have executed the request
   */
  async request<Q, A extends object>(
    method: GrpcMethod<Q, A>,
    requestFor: (isUnsure: boolean) => Partial<Q>,
  ): Promise<EtcdReply<A>> {
    const { runtime } = this.host
    const { clock } = runtime
    const deadline = after(clock.now(), this.timeout)
    let mayHaveRun = false
    for (let timeoutMs = TIMEOUT_MS; ;) {
      let client: GrpcClient | null = null
      const request = requestFor(mayHaveRun)
      const leftMs = Math.max(1, (deadline - clock.now()) / 1_000)
      try {
        client = await this.client()
        return {
          isDone: true,
          answer: await this.once(client, method, request, Math.min(timeoutMs, leftMs)),
        }
      } catch (error) {
        if (error instanceof GrpcError && !isRetryable(error)) return { isDone: false, error, mayHaveRun }
        if (error instanceof StoreRefusal) throw mayHaveRun ? this.noReplyError(true, error) : error
        if (!(error instanceof GrpcError || error instanceof StackError)) throw error
        mayHaveRun ||= client !== null
        if (error instanceof GrpcError && error.status === 'DEADLINE_EXCEEDED') timeoutMs *= 2
        if (this.isClosed || runtime.gone !== null || clock.now() >= deadline)
          throw this.noReplyError(mayHaveRun, error)
        if (client !== null) this.failOver(client)
        await delay(this.host.runtime, RETRY_MS)
      }
    }
  }

  private noReplyError(isUnsure: boolean, cause: Error): RpcError {
    const reason = this.isClosed ? 'the connection to etcd was closed' : 'no member of etcd answered in time'
    const hint = isUnsure
      ? 'it may have been done: read what it changes before you do it again'
      : 'nothing was done: check the addresses, and whether etcd runs there'
    return new RpcError(isUnsure ? 'unknown' : 'refused', 'ERR_TIMED_OUT', `${reason}: ${cause.message}`, {
      hint,
      cause,
    })
  }

  /** One attempt. @throws GrpcError */
  once<Q, A extends object>(
    client: GrpcClient,
    method: GrpcMethod<Q, A>,
    request: Partial<Q>,
    timeoutMs = TIMEOUT_MS,
  ): Promise<A> {
    return new Promise((resolve, reject) => {
      const { clock, timers } = this.host.runtime
      let response: A | null = null
      const call = client.open(method, {
        onAnswer: given => {
          response = given
        },
        onEnd: error => {
          timers.cancel(timer)
          if (error === null && response !== null) resolve(response)
          else reject(error ?? new GrpcError('INTERNAL', 'etcd gave no answer'))
        },
      })
      const timer = new Timer(() => {
        call.cancel()
        reject(new GrpcError('DEADLINE_EXCEEDED', 'a member of etcd does not answer'))
      })
      timers.arm(timer, after(clock.now(), milliseconds(timeoutMs)))
      call.send(request, true)
    })
  }

  /** Starts a call that waits for changes. The call ends if its connection does. */
  watch<Q, A extends object>(
    client: GrpcClient,
    method: GrpcMethod<Q, A>,
    program: ClientCallHandlers<A>,
  ): { readonly call: GrpcClientCall<Q, A>; readonly end: () => void } {
    const call = client.open(method, program)
    this.watching++
    void this.checkMember()
    let isOpen = true
    const end = (): void => {
      if (!isOpen) return
      isOpen = false
      this.watching--
      call.cancel()
    }
    return { call, end }
  }

  /**
   * Checks the member while watches are open: one that is cut off from its cluster would leave them waiting forever.
   */
  private async checkMember(): Promise<void> {
    if (this.isChecking) return
    this.isChecking = true
    while (this.watching > 0 && !this.isClosed) {
      await delay(this.host.runtime, POLL_MS)
      if (this.watching > 0 && !this.isClosed) await this.revision().catch(() => {})
    }
    this.isChecking = false
  }

  /** Returns the cluster's ID and current revision. */
  async header(): Promise<ResponseHeader> {
    return (await this.call(kvMethods.range, PROBE_REQUEST)).header ?? responseHeader.none
  }

  async revision(): Promise<bigint> {
    return (await this.header()).revision
  }

  /** Returns a connection to a member. @throws StackError if no member is reachable */
  client(): Promise<GrpcClient> {
    if (this.isClosed) throw new StackError('ERR_CONN_ABORTED', 'the connection to etcd was closed')
    this.current ??= this.connect()
    return this.current
  }

  /** @param mayMove - whether to use a restored store, if no member of this cluster answers */
  private async connect(mayMove = true): Promise<GrpcClient> {
    let failure: unknown = null
    let successor: bigint | null = null
    for (let attempts = 0; attempts < this.endpoints.length; attempts++, this.at++) {
      let client: GrpcClient | null = null
      try {
        const connection = (client = await this.connectTo(this.endpoints[this.at % this.endpoints.length]!))
        const id = await this.clusterAt(connection)
        if (this.clusters.current === null && id !== null) this.clusters.use(id)
        if (id === this.clusters.current && !this.isClosed) {
          connection.onEnd = () => this.failOver(connection)
          return (this.connected = connection)
        }
        if (this.clusters.isSucceededBy(await this.predecessorsAt(connection))) successor = id
      } catch (error) {
        failure = error
      }
      client?.close()
    }
    if (successor !== null && mayMove) {
      this.clusters.use(successor)
      return this.connect(false)
    }
    this.current = null
    throw failure ?? new StoreRefusal('etcd-other')
  }

  /** @returns null if no cluster is known yet, and this one refuses the read: each call then gets its own error */
  private async clusterAt(client: GrpcClient): Promise<bigint | null> {
    try {
      const { header } = await this.once(client, kvMethods.range, { ...PROBE_REQUEST, serializable: true })
      if (header?.clusterId) return BigInt.asIntN(64, header.clusterId)
    } catch (error) {
      if (this.clusters.current === null && error instanceof GrpcError && !isRetryable(error)) return null
      throw error
    }
    throw new GrpcError('UNAVAILABLE', 'the member does not know its cluster yet')
  }

  /** Only a store of Putnext has this method. */
  private predecessorsAt(client: GrpcClient): Promise<readonly bigint[]> {
    return this.once(client, predecessorsMethod, {}).then(
      ({ ids }) => ids,
      () => [],
    )
  }

  private connectTo(endpoint: EtcdEndpoint): Promise<GrpcClient> {
    return new Promise((resolve, reject) => {
      const { clock, timers } = this.host.runtime
      let isLate = false
      const timer = new Timer(() => {
        isLate = true
        reject(new StackError('ERR_TIMED_OUT', `${endpoint.address} port ${endpoint.port} does not answer`))
      })
      const startedAt = clock.now()
      timers.arm(timer, after(startedAt, milliseconds(this.connectMs.get(endpoint) ?? CONNECT_MS)))
      GrpcClient.connect(this.host, endpoint).then(
        client => {
          timers.cancel(timer)
          const elapsedMs = (clock.now() - startedAt) / 1_000
          this.connectMs.set(endpoint, Math.max(CONNECT_MS, Math.min(CONNECT_MS_MAX, 2 * elapsedMs)))
          if (isLate || this.isClosed) client.close()
          resolve(client)
        },
        error => {
          timers.cancel(timer)
          reject(error)
        },
      )
    })
  }

  /** Switches to the next member, unless another caller already has. */
  failOver(client: GrpcClient): void {
    if (this.connected !== client) return
    this.connected = this.current = null
    this.at++
    client.close()
  }

  close(): void {
    this.isClosed = true
    this.connected?.close()
  }
}

/** A read of a key that never exists, used to get the revision from the response. */
const PROBE_REQUEST = make(rangeRequest, { key: holderKey(0n), keysOnly: true })
