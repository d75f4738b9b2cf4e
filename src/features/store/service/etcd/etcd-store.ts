/** The operations that the etcd API needs from a store, whether single-node or replicated. */

import type { Awaitable } from '../../../../distributed/rpc/stub-types.ts'
import { batching } from '../../../../distributed/store/client/change-batcher.ts'
import type {
  AuthCommand,
  SavepointsSeen,
  Txn,
  TxnDone,
  Undo,
  UndoCounts,
} from '../../../../distributed/store/protocol/store-types.ts'
import type { LoggedLease, TimedLease } from '../../../../distributed/store/server/leases-by-id.ts'
import type { Store } from '../../../../distributed/store/server/store.ts'
import type { Watch } from '../../../../distributed/store/server/watches.ts'
import type { History } from '../../../../distributed/store/state/history.ts'
import { refusalReply, toTxnReply, unwrapTxnReply } from '../../../../distributed/store/state/replies.ts'
import type { AuthTable } from '../../../../distributed/store/users/auth-table.ts'
import { joinHostPort } from '../../../../stack/base/address/hosts.ts'
import type { SocketHost } from '../../../../stack/socket/host.ts'
import { trustOf } from '../../../../stack/transport/trust.ts'

export interface EtcdMember {
  readonly id: bigint
  readonly name: string
  /** URLs at which other members reach this member. */
  readonly peerUrls: readonly string[]
  /** URLs at which clients reach this member. */
  readonly clientUrls: readonly string[]
  readonly isLearner: boolean
}

export const urlOf = (address: string, port: number, scheme = 'http'): string =>
  `${scheme}://${joinHostPort(address, port)}`

/** Changes a store's members. Each method resolves when the change is done, and may throw `StoreRefusal`. */
export interface EtcdMembership {
  /** The members as the leader has them. */
  latest(): Promise<readonly EtcdMember[]>
  /** @param asLearner - does not wait for the member's vote @returns the member's ID */
  add(endpoint: { readonly address: string; readonly port: number }, asLearner: boolean): Promise<bigint>
  remove(id: bigint): Promise<void>
  lead(id: bigint): Promise<void>
}

export interface MemberRemoval {
  readonly isRemoved: boolean
  onRemoved: () => void
}

/**
 * The store behind the etcd API. Any method may throw `StoreRefusal`. Asynchronous results reflect the whole cluster's
 * state; synchronous ones, only this member's.
 */
export interface EtcdStore {
  readonly cluster: bigint
  /** Ids of the stores that this one succeeds. */
  readonly predecessors: readonly bigint[]
  /** Id of the member that answers. */
  readonly member: bigint
  /** Null if there is no leader. */
  readonly leader: bigint | null
  readonly members: readonly EtcdMember[]
  /** Null if one node has the store alone. */
  readonly membership: EtcdMembership | null
  /** Whether this member was taken out of its store. Null if one node has the store alone. */
  readonly removal: MemberRemoval | null
  /** Why this member of a replicated store does not do its job; null if it does. */
  memberFault(): string | null
  readonly revision: bigint
  readonly compactedRevision: bigint
  /** The last log command that this member has applied. */
  readonly applied: { readonly index: number; readonly term: number }
  /** The store's history; read-only. */
  readonly history: History
  readonly auth: AuthTable
  /** Whether {@link auth} is recent enough to permit a call that the leader will serve. */
  readonly hasFreshAuth: boolean
  /** Resolves when {@link auth} has all changes that were made before the call. */
  syncAuth(): Promise<void>
  changeAuth(command: AuthCommand): Promise<void>
  txn(txn: Txn): Promise<TxnDone>
  /** Reads from this member's local copy. */
  read(txn: Txn): TxnDone
  compact(revision: bigint): Promise<void>
  /** Compacts the store's files. */
  save(): Promise<void>
  /** @param id - chosen by the client; 0n for any */
  grant(ttlMs: number, id: bigint): Promise<bigint>
  revoke(lease: bigint): Promise<void>
  renew(lease: bigint): Awaitable<number | null>
  timeToLive(lease: bigint): Awaitable<TimedLease | null>
  logged(lease: bigint): LoggedLease | null
  readonly leases: readonly bigint[]
  savepoints(known: UndoCounts): SavepointsSeen
  /** The undo entries of all open savepoints. */
  readonly undoEntries: readonly Undo[]
  watch(watch: Watch): () => void
  changesFrom: Store['changesFrom']
  close(): void
}

/** XORed with the cluster ID to give the only member's ID, since clients need the two IDs to differ. */
const ONLY_MEMBER = 1n

/** Adapts a single-node store to the etcd API. */
export class SingleStore implements EtcdStore {
  readonly membership: EtcdMembership | null = null
  readonly removal: MemberRemoval | null = null
  protected readonly current: () => Store
  private readonly name: string
  private readonly clientUrls: () => readonly string[]
  /** Applies a change. Changes made in the same event-loop turn share one log entry. */
  private readonly change = batching(
    change => this.current().change(change).then(toTxnReply, refusalReply),
    async changes => this.current().changeAll(changes),
  )

  /** @param current - returns the current store, which is reopened after a disk error */
  constructor(current: () => Store, name: string, clientUrls: () => readonly string[]) {
    this.current = current
    this.name = name
    this.clientUrls = clientUrls
  }

  get cluster(): bigint {
    return this.current().cluster
  }

  get predecessors(): readonly bigint[] {
    return this.current().predecessors
  }

  get member(): bigint {
    return this.cluster ^ ONLY_MEMBER
  }

  get leader(): bigint | null {
    return this.member
  }

  get members(): readonly EtcdMember[] {
    const clientUrls = this.clientUrls()
    return [{ id: this.member, name: this.name, peerUrls: clientUrls, clientUrls, isLearner: false }]
  }

  get revision(): bigint {
    return this.current().revision
  }

  get compactedRevision(): bigint {
    return this.current().compactedRevision
  }

  get applied(): Store['applied'] {
    return this.current().applied
  }

  get history(): Store['history'] {
    return this.current().history
  }

  get auth(): AuthTable {
    return this.current().people
  }

  get hasFreshAuth(): boolean {
    return true
  }

  async syncAuth(): Promise<void> {}

  changeAuth(command: AuthCommand): Promise<void> {
    return this.current().changeAuth(command)
  }

  async txn(txn: Txn): Promise<TxnDone> {
    return unwrapTxnReply(await this.change({ txn, holder: null, request: null }))
  }

  read(txn: Txn): TxnDone {
    return this.current().read(txn)
  }

  compact(revision: bigint): Promise<void> {
    return this.current().compact(revision)
  }

  save(): Promise<void> {
    return this.current().save()
  }

  async grant(ttlMs: number, id: bigint): Promise<bigint> {
    const request = { ttlMs, savepoint: false }
    const store = this.current()
    return (id === 0n ? await store.grant(request) : await store.grant(request, id)).lease
  }

  revoke(lease: bigint): Promise<void> {
    return this.current().revoke(lease)
  }

  renew(lease: bigint): Awaitable<number | null> {
    return this.current().leasesById.renew(lease)
  }

  timeToLive(lease: bigint): Awaitable<TimedLease | null> {
    return this.current().leasesById.timeToLive(lease)
  }

  logged(lease: bigint): LoggedLease | null {
    return this.current().leasesById.logged(lease)
  }

  get leases(): readonly bigint[] {
    return this.current().leasesById.ids
  }

  memberFault(): string | null {
    return null
  }

  savepoints(known: UndoCounts): SavepointsSeen {
    return this.current().savepoints(known)
  }

  get undoEntries(): readonly Undo[] {
    return this.current()
      .savepoints([], Number.POSITIVE_INFINITY)
      .savepoints.flatMap(({ undo }) => undo)
  }

  watch(watch: Watch): () => void {
    return this.current().watch({ ...watch, isOfMember: true })
  }

  changesFrom(cursor: Parameters<Store['changesFrom']>[0]): ReturnType<Store['changesFrom']> {
    return this.current().changesFrom(cursor)
  }

  close(): void {}
}

/** The scheme of the URLs at which clients reach the members. */
export const schemeOf = ({ runtime }: SocketHost): string => (trustOf(runtime) === null ? 'http' : 'https')
