/**
 * Sends a client's changes to a remote store. An unanswered change is sent again but takes effect only once, even
 * across restarts: the store remembers its answers as long as the client's session lasts.
 */

import { StackError } from '../../../stack/base/errors.ts'
import { after, type Duration, type Instant, milliseconds } from '../../../stack/base/time.ts'
import type { SocketHost } from '../../rpc/index.ts'
import { RenewedLease } from '../lease/lease.ts'
import { encodeChangeBatch } from '../protocol/change-batch.ts'
import { type RefusalReason, StoreRefusal } from '../protocol/refusal.ts'
import type { Change, StoreV1Client, TxnReply } from '../protocol/store-types.ts'
import { isReadOnly } from '../state/execute.ts'
import { signalOptions, stopIfAborted, type WithSignal } from './abortable.ts'
import { batchingWith, hitLocks, type Replies } from './change-batcher.ts'
import type { StoreClient } from './client.ts'
import type { LeaderLink } from './leader-link.ts'
import { asNotRun, inStoreWording, isTemporary, type RequestKind, withCause } from './unanswered.ts'
import {
  isNotLeading,
  isOverLimit,
  isPermanent,
  isUnavailableReply,
  NOT_LEADER,
  throwIfTemporary,
} from './unavailable.ts'

/** How long the store keeps the answers for an idle client. */
const SESSION_MS = 60_000

/** A limit is thrown only for a repeated change, whose outcome a later attempt can still learn. */
const mayRepeatChange = (error: unknown): boolean => isTemporary(error) || isOverLimit(error)

const SESSION_LOST = 'session-lost' satisfies RefusalReason

/** One attempt of a call. @param isUnsure - an earlier attempt may have taken effect */
type Attempt<T> = (isUnsure: boolean) => Promise<T>

/** The changes of one call. They have consecutive numbers. */
interface SentBatch {
  /** The store that has the session. */
  readonly cluster: bigint
  readonly session: bigint
  readonly first: number
  readonly deadline: Instant
  /** The link's `moves` before the call. */
  readonly moves: number
  /** Whether the changes were refused in another session before. */
  readonly isRetry: boolean
}

const withRequestId = (
  { txn, holder }: Change,
  { session, first }: SentBatch,
  at: number,
  settled: number,
): Change => ({
  txn,
  holder,
  request: { session, number: first + at, settled },
})

/** Numbers the changes of a client, and sends them until they are answered. */
export class SentChanges {
  private readonly host: SocketHost
  private readonly link: LeaderLink
  private readonly timeout: Duration
  private readonly leases: () => StoreClient
  private session: Promise<RenewedLease> | null = null
  /** The session's lease, while it lasts. */
  private lease: RenewedLease | null = null
  private isClosed = false
  private readonly sendBatched = batchingWith(
    change => this.sendOne(change),
    changes => this.sendBatch(changes),
  )
  private next = 1
  /** The first number of each batch or single change that is not wholly answered, in order. */
  private readonly open = new Set<number>()

  /** @param leases - returns the client that holds the session's lease */
  constructor(host: SocketHost, link: LeaderLink, timeout: Duration, leases: () => StoreClient) {
    this.leases = leases
    this.host = host
    this.link = link
    this.timeout = timeout
  }

  /** @throws RpcError `unknown`: the change may have been done, and the store could not be asked in time */
  submit(change: Change): Promise<TxnReply> {
    // A read-only transaction is safe to repeat.
    if (change.holder === null && isReadOnly(change.txn)) return this.reads(() => this.send(change, change))
    return this.sendBatched(change)
  }

  private async sendOne(change: Change, isSecond = false): Promise<TxnReply> {
    const sending = this.assignNumbers(this.lease ?? (await this.ensureSession()), 1, isSecond)
    try {
      return this.retryIfSessionLost(await this.untilDone(change, sending, 0, null), change, sending)
    } finally {
      this.open.delete(sending.first)
    }
  }

  private async sendBatch(changes: readonly WithSignal<Change>[]): Promise<Replies> {
    const lease = this.lease ?? (await this.ensureSession())
    // The wait for a session lasts as long as the store is down.
    if (changes.some(({ signal }) => signal?.aborted)) return changes.map(change => this.sendOne(change))
    const sending = this.assignNumbers(lease, changes.length, false)
    const retries: Promise<TxnReply>[] = []
    const last = (reply: TxnReply, at: number) => this.retryIfSessionLost(reply, changes[at]!, sending)
    const retry = (at: number, failure: unknown): Promise<TxnReply> => {
      retries.push(this.untilDone(changes[at]!, sending, at, failure))
      return retries.at(-1)!.then(reply => last(reply, at))
    }
    try {
      const { oldest } = this
      const command = encodeChangeBatch(
        changes.map((change, at) => withRequestId(change, sending, at, oldest)),
      )
      const replies = await this.link.call('answer', api => api.changeAll(command))
      return replies.map((reply, at) => {
        if (reply.isDone) return reply
        if (hitLocks(reply)) return retry(at, null)
        return isUnavailableReply(reply) ? retry(at, new StoreRefusal(reply.refusal)) : last(reply, at)
      })
    } catch (error) {
      return changes.map((_, at) => retry(at, error))
    } finally {
      if (retries.length === 0) this.open.delete(sending.first)
      else void Promise.allSettled(retries).then(() => this.open.delete(sending.first))
    }
  }

  /** Gives `count` changes their numbers. */
  private assignNumbers(lease: RenewedLease, count: number, isRetry: boolean): SentBatch {
    const first = this.next
    this.next += count
    this.open.add(first)
    const { cluster, moves } = this.link
    return {
      cluster,
      session: lease.grant.lease,
      first,
      deadline: this.newDeadline,
      moves,
      isRetry,
    }
  }

  /** Sends the change at this place of a call by itself. @param failure - see {@link resume} */
  private untilDone(change: Change, sending: SentBatch, at: number, failure: unknown): Promise<TxnReply> {
    const send: Attempt<TxnReply> = isUnsure => {
      // A restored store does not know the session. `resume` comes here then only if no attempt can have run.
      if (this.link.cluster !== sending.cluster)
        return Promise.resolve({ isDone: false, refusal: SESSION_LOST })
      const sent = this.send(withRequestId(change, sending, at, this.oldest), change)
      return isUnsure ? sent.then(reply => this.requireConclusive(reply, sending)) : sent
    }
    return this.resume(
      send,
      sending.deadline,
      mayRepeatChange,
      failure,
      sending.moves,
      'change',
      sending.cluster,
    )
  }

  /** @throws StoreRefusal if the reply to a repeated change does not show what became of the earlier attempts */
  private requireConclusive(reply: TxnReply, sending: SentBatch): TxnReply {
    if (reply.isDone || isPermanent(reply.refusal)) return reply
    if (reply.refusal === SESSION_LOST) this.endSession(sending)
    throw new StoreRefusal(reply.refusal)
  }

  /** Repeats a change in a new session, if it had no effect because its own had ended. */
  private retryIfSessionLost(
    reply: TxnReply,
    change: Change,
    sending: SentBatch,
  ): TxnReply | Promise<TxnReply> {
    return reply.isDone || reply.refusal !== SESSION_LOST ? reply : this.inNewSession(change, sending)
  }

  private async inNewSession(change: Change, sending: SentBatch): Promise<TxnReply> {
    this.endSession(sending)
    if (sending.isRetry || this.isClosed) throw new StoreRefusal(SESSION_LOST, false)
    return this.sendOne(change, true)
  }

  private endSession({ session }: SentBatch): void {
    if (this.lease?.grant.lease === session) this.lease.lose()
  }

  private get oldest(): number {
    return this.open.values().next().value!
  }

  /** @param original - the change as its caller gave it */
  private send(change: Change, original: WithSignal<Change>): Promise<TxnReply> {
    stopIfAborted(original)
    return this.link.call('answer', api => api.txn(change, signalOptions(original))).then(throwIfTemporary)
  }

  /** Makes a call that must not run twice. Retries only if the contacted member is not the leader. */
  async retryUntilLeader<T>(action: (api: StoreV1Client) => Promise<T>): Promise<T> {
    return this.retryUntilAvailable(
      async () => {
        const reply = await this.link.call('answer', action)
        if (isNotLeading(reply)) throw new StoreRefusal(NOT_LEADER)
        return reply
      },
      'change',
      error => error instanceof StoreRefusal && error.reason === NOT_LEADER,
    )
  }

  private ensureSession(): Promise<RenewedLease> {
    this.session ??= this.grant().catch(error => {
      // The change that waits for the session was not sent.
      throw asNotRun(error)
    })
    this.session.catch(() => {
      this.session = null
    })
    return this.session
  }

  /**
   * Retries while the store is temporarily unavailable, or it is unknown whether the store received the call.
   * @throws the error of an attempt that may have taken effect, if there was one, since a later refusal does not rule
   * that out
   */
  retryUntilAvailable<T>(
    action: Attempt<T>,
    requestKind: RequestKind = 'change',
    mayRepeat = isTemporary,
  ): Promise<T> {
    return this.resume(action, this.newDeadline, mayRepeat, null, this.link.moves, requestKind)
  }

  /** Like {@link retryUntilAvailable}, for read-only calls. */
  reads<T>(action: () => Promise<T>, waitMs = 0): Promise<T> {
    return this.resume(
      action,
      after(this.newDeadline, milliseconds(waitMs)),
      isTemporary,
      null,
      this.link.moves,
      'read',
    )
  }

  /** The deadline for a change that starts now. */
  private get newDeadline(): Instant {
    return after(this.host.runtime.clock.now(), this.timeout)
  }

  /**
   * @param failure - error of the attempt just made; null if there was no attempt
   * @param movesBefore - the link's `moves` when that attempt began
   */
  private async resume<T>(
    action: Attempt<T>,
    deadline: Instant,
    mayRepeat: (error: unknown) => boolean,
    failure: unknown,
    movesBefore = this.link.moves,
    requestKind: RequestKind = 'change',
    cluster = this.link.cluster,
  ): Promise<T> {
    const startedAt = this.host.runtime.clock.now()
    let [unsure, last]: [StackError | null, unknown] = [null, failure]
    for (let moves = movesBefore; ; moves = this.link.moves, last = null)
      try {
        if (last !== null) throw last
        return await action(unsure !== null)
      } catch (error) {
        if (error instanceof StackError && error.mayHaveRun) unsure = error
        const { gone, clock } = this.host.runtime
        const other = isTemporary(error)
          ? this.link.otherStore(
              startedAt,
              clock.now() >= deadline,
              unsure !== null && requestKind !== 'read',
            )
          : null
        if (other !== null) throw other
        if (!mayRepeat(error) || this.link.isClosed || gone !== null || clock.now() >= deadline)
          throw inStoreWording(
            this.link.isClosed || gone !== null
              ? (unsure ?? error)
              : withCause(unsure ?? error, this.link.leaderlessReason),
            requestKind,
          )
        await this.link.backOff(moves)
        // The backup may have the change, and a restored store cannot tell.
        if (unsure !== null && requestKind === 'change' && this.link.cluster !== cluster)
          throw inStoreWording(unsure, requestKind)
      }
  }

  private async grant(): Promise<RenewedLease> {
    const { runtime } = this.host
    const sentAt = runtime.clock.now()
    const client = this.leases()
    const grant = await client.grant({ ttlMs: SESSION_MS, savepoint: false })
    const lease = new RenewedLease(client, runtime, grant, sentAt)
    this.lease = lease
    lease.signal.addEventListener('abort', () => {
      this.session = this.lease = null
    })
    return lease
  }

  async close(): Promise<void> {
    this.isClosed = true
    const session = await this.session?.catch(() => null)
    await session?.release().catch(() => {})
  }
}
