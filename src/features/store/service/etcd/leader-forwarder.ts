/**
 * Forwards to the leader the requests that this member cannot answer. While there is no leader, callers wait for one.
 * If the leader dies, a pending change is resent to the new leader, and takes effect once.
 */

import type { SocketHost } from '../../../../distributed/rpc/index.ts'
import {
  connectToStore,
  type StoreConnection,
  type StoreConnectOptions,
} from '../../../../distributed/store/client/remote.ts'
import { isTemporary } from '../../../../distributed/store/client/unanswered.ts'
import { type RefusalReason, StoreRefusal } from '../../../../distributed/store/protocol/refusal.ts'
import { retryUntilSuccess } from '../../../../stack/base/delay.ts'
import { after, milliseconds } from '../../../../stack/base/time.ts'
import { etcdError, failIf } from './errors.ts'

/** Timeout in ms; equal to etcdctl's. */
export const TIMEOUT_MS = 5_000
/** Maximum concurrent requests. The leader accepts no more from one member; see `CLIENT_LIMITS`. */
const IN_FLIGHT_MAX = 1_000
const WAITING_MAX = 50_000
/** Delay before retrying when the leader is too busy for this member, in ms. */
const BUSY_MS = 10

const BUSY: ReadonlySet<string> = new Set<RefusalReason>(['requests-limit', 'bytes-limit'])

/** The members' addresses, and the id of their store; 0 while this member does not know it. */
type OwnMembers = Omit<StoreConnectOptions, 'timeoutMs'> & { readonly cluster: bigint }

export class LeaderForwarder {
  private readonly host: SocketHost
  private readonly ownMembers: () => OwnMembers
  private link: Promise<StoreConnection> | null = null
  private inFlight = 0
  private readonly waiting: (() => void)[] = []
  private isClosed = false

  /** @param places - returns the members' addresses; throws StoreRefusal while they are unknown */
  constructor(host: SocketHost, ownMembers: () => OwnMembers) {
    this.host = host
    this.ownMembers = ownMembers
  }

  /** @throws StoreRefusal if the leader refuses; GrpcError if no leader was found in time */
  async forward<T>(action: (link: StoreConnection) => Promise<T>): Promise<T> {
    failIf(this.waiting.length >= WAITING_MAX, 'too-many-requests')
    if (this.inFlight < IN_FLIGHT_MAX) this.inFlight++
    else await new Promise<void>(resolve => this.waiting.push(resolve))
    try {
      return await this.retrying(action)
    } catch (error) {
      throw isTemporary(error) ? etcdError('timed-out') : error
    } finally {
      const next = this.waiting.shift()
      if (next === undefined) this.inFlight--
      else next()
    }
  }

  private async retrying<T>(action: (link: StoreConnection) => Promise<T>): Promise<T> {
    const { runtime } = this.host
    const deadline = after(runtime.clock.now(), milliseconds(TIMEOUT_MS))
    const isBusy = (error: unknown): boolean =>
      error instanceof StoreRefusal && BUSY.has(error.reason) && runtime.clock.now() < deadline
    return retryUntilSuccess(runtime, BUSY_MS, async () => action(await this.connected()), isBusy)
  }

  private connected(): Promise<StoreConnection> {
    if (this.link !== null) return this.link
    const { cluster, ...endpoints } = this.ownMembers()
    const link = connectToStore(this.host, { ...endpoints, timeoutMs: TIMEOUT_MS }, cluster || undefined)
    this.link = link
    link.then(
      connection => {
        if (this.isClosed) connection.abandon()
      },
      () => {
        this.link = null
      },
    )
    return link
  }

  close(): void {
    this.isClosed = true
    this.link?.then(link => link.abandon()).catch(() => {})
  }
}
