/** A store's service for other nodes: the same as for local programs, but with per-client limits. */
import { clientAddressOf } from '../../rpc/server/relays.ts'
import type { Awaitable, RpcContext } from '../../rpc/stub-types.ts'
import { markConstant } from '../../rpc/xdr/constant.ts'
import { StoreRefusal } from '../protocol/refusal.ts'
import {
  type Change,
  type ChangesReply,
  type ChangesRequest,
  type Grant,
  type GrantReply,
  type GrantRequest,
  type Holder,
  OperationKind,
  type Request,
  type Together,
  type Txn,
  type TxnReply,
} from '../protocol/store-types.ts'
import type { ClientLimits } from './client-limits.ts'
import type { ClientQuotas } from './client-quotas.ts'
import { StoreService } from './service.ts'

/** Bytes counted for an operation or a comparison, in addition to its key and value. */
const ITEM_BYTES = 100

interface PendingBatch {
  readonly changes: readonly Change[]
  readonly replies: Promise<readonly TxnReply[]>
}

const clientOf = (context: RpcContext | undefined): string =>
  context === undefined ? '' : clientAddressOf(context)

export class ServedStore extends StoreService {
  private readonly quotas: ClientQuotas
  /** Pending changes, by session and number. */
  private readonly inFlight = new Map<bigint, Map<number, Promise<TxnReply>>>()
  /** Pending batches of changes. */
  private readonly batches = new Set<PendingBatch>()

  constructor(quotas: ClientQuotas, ...more: ConstructorParameters<typeof StoreService>) {
    super(...more)
    this.quotas = quotas
  }

  /**
   * Runs a change. A duplicate shares the original's reply; refusing it would mislead, since the original may still
   * take effect.
   */
  override txn(change: Change, context?: RpcContext): Promise<TxnReply> {
    const { request, txn } = change
    const ofSession = request === null ? undefined : this.inFlight.get(request.session)
    const before =
      ofSession?.get(request!.number) ?? (request === null ? undefined : this.batchedReply(request))
    if (before !== undefined) return before
    const client = clientOf(context)
    const bytes = estimateBytes(txn)
    const refusal = this.quotas.acquireRequest(client, bytes)
    if (refusal !== null) return Promise.resolve({ isDone: false, refusal })
    const reply = super.txn(change, context)
    if (request !== null) {
      if (ofSession === undefined) this.inFlight.set(request.session, new Map([[request.number, reply]]))
      else ofSession.set(request.number, reply)
    }
    const end = (): void => {
      this.quotas.releaseRequest(client, bytes)
      if (request === null) return
      this.clearInFlight(request)
      this.announceTo(client)
    }
    reply.then(result => {
      end()
      markValues(result)
    }, end)
    return reply
  }

  /** Handles each change of a batch like {@link txn}. */
  protected override async changeEach(
    changes: readonly Change[],
    command: Uint8Array | null,
    context?: RpcContext,
  ): Promise<readonly TxnReply[]> {
    const client = clientOf(context)
    const taken: number[] = []
    const refusals = changes.map(({ txn }) => {
      const bytes = estimateBytes(txn)
      const refusal = this.quotas.acquireRequest(client, bytes)
      if (refusal === null) taken.push(bytes)
      return refusal
    })
    const areAll = taken.length === changes.length
    const accepted = areAll ? changes : changes.filter((_, i) => refusals[i] === null)
    const replies = super.changeEach(accepted, areAll ? command : null)
    const group = { changes: accepted, replies }
    this.batches.add(group)
    try {
      const replies = await group.replies
      if (accepted === changes) return replies
      let next = 0
      return refusals.map(refusal => (refusal === null ? replies[next++]! : { isDone: false, refusal }))
    } finally {
      this.batches.delete(group)
      for (const bytes of taken) this.quotas.releaseRequest(client, bytes)
      this.announceTo(client)
    }
  }

  /** The pending reply to a change that arrived earlier as part of a batch. */
  private batchedReply(request: Request): Promise<TxnReply> | undefined {
    for (const { changes, replies } of this.batches) {
      // Request numbers increase within a batch.
      if (request.number > (changes.at(-1)?.request?.number ?? 0)) continue
      const at = changes.findIndex(
        one => one.request?.number === request.number && one.request.session === request.session,
      )
      if (at !== -1) return replies.then(all => all[at]!)
    }
    return undefined
  }

  private clearInFlight({ session, number }: Request): void {
    const ofSession = this.inFlight.get(session)!
    ofSession.delete(number)
    if (ofSession.size === 0) this.inFlight.delete(session)
  }

  override together(request: Together, context?: RpcContext, id?: Uint8Array): Promise<TxnReply> {
    const bytes = [request.own, ...request.parts.map(({ change }) => change)].reduce(
      (sum, { txn }) => sum + estimateBytes(txn),
      0,
    )
    return this.withQuota(
      context,
      { transactions: 1, bytes },
      () => super.together(request, context, id),
      refusal => ({ isDone: false, refusal }),
    )
  }

  override changes(request: ChangesRequest, context?: RpcContext): Promise<ChangesReply> {
    return this.withQuota(
      context,
      { watches: 1 },
      () => super.changes(request, context),
      refusal => ({ isTold: false, refusal }),
    )
  }

  override grant(request: GrantRequest, context?: RpcContext): Promise<GrantReply> {
    return this.withLeaseQuota(context, () => super.grant(request, context))
  }

  override grantAs(grant: Grant, context?: RpcContext): Promise<GrantReply> {
    return this.withLeaseQuota(context, () => super.grantAs(grant))
  }

  private async withLeaseQuota(
    context: RpcContext | undefined,
    action: () => Promise<GrantReply>,
  ): Promise<GrantReply> {
    const client = clientOf(context)
    const refusal = this.quotas.acquire(client, { leases: 1 })
    if (refusal !== null) return { isGranted: false, refusal }
    let reply: GrantReply | null = null
    try {
      reply = await action()
      return reply
    } finally {
      // A duplicate gets the original's lease, which is already counted.
      if (reply?.isGranted === true && !this.quotas.isHeld(reply.grant.lease))
        this.quotas.setHolder(client, reply.grant.lease)
      else this.quotas.release(client, { leases: 1 })
      this.announceTo(client)
    }
  }

  override revoke(lease: bigint, context?: RpcContext): Promise<string> {
    const client = clientOf(context)
    return super.revoke(lease).finally(() => this.announceTo(client))
  }

  override compact(revision: bigint, context?: RpcContext): Promise<string> {
    const client = clientOf(context)
    return super.compact(revision).finally(() => this.announceTo(client))
  }

  /**
   * Sends the commit index early to a follower that forwarded a change, since the follower must apply the change before
   * it can answer its client.
   */
  private announceTo(client: string): void {
    try {
      this.current().announceCommit(client)
    } catch (error) {
      // This member no longer leads.
      if (!(error instanceof StoreRefusal)) throw error
    }
  }

  override async renew(holder: Holder, context?: RpcContext): Promise<number> {
    const leftMs = await super.renew(holder, context)
    if (leftMs > 0 && !this.quotas.isHeld(holder.lease)) this.quotas.adopt(clientOf(context), holder.lease)
    return leftMs
  }

  private async withQuota<T>(
    context: RpcContext | undefined,
    wanted: Partial<ClientLimits>,
    action: () => Awaitable<T>,
    refused: (refusal: string) => T,
  ): Promise<T> {
    const client = clientOf(context)
    const refusal = this.quotas.acquire(client, wanted)
    if (refusal !== null) return refused(refusal)
    try {
      return await action()
    } finally {
      this.quotas.release(client, wanted)
    }
  }
}

/** Estimates a transaction's memory use. */
function estimateBytes({ compares, success, failure }: Txn): number {
  let bytes = 0
  for (const { key, value } of compares) bytes += ITEM_BYTES + key.length + value.length
  for (const operations of [success, failure])
    for (const operation of operations)
      if (operation.kind === OperationKind.PUT)
        bytes += ITEM_BYTES + operation.put.key.length + operation.put.value.length
      else bytes += operation.kind === OperationKind.TXN ? estimateBytes(operation.txn) : ITEM_BYTES
  return bytes
}

/** The values that were read are copies, which only the reply's encoder gets. */
function markValues(reply: TxnReply): void {
  if (!reply.isDone) return
  for (const result of reply.done.result.results)
    if (result.kind === OperationKind.RANGE) for (const { value } of result.range.values) markConstant(value)
}
