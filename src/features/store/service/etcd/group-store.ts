/**
 * A replicated store, as seen by the etcd API on one member. Each member reads and watches its own copy. Requests that
 * need the leader are forwarded by RPC; their effect is visible on this member before the client gets the response.
 */

import type { SocketHost } from '../../../../distributed/rpc/index.ts'
import { type RefusalReason, StoreRefusal } from '../../../../distributed/store/protocol/refusal.ts'
import {
  type AuthCommand,
  COOKIE_BYTES,
  type MembersReply,
  type Txn,
  type TxnDone,
} from '../../../../distributed/store/protocol/store-types.ts'
import { leaseTime, type TimedLease } from '../../../../distributed/store/server/leases-by-id.ts'
import type { StoreServer } from '../../../../distributed/store/server/server.ts'
import type { Store } from '../../../../distributed/store/server/store.ts'
import { isReadOnly } from '../../../../distributed/store/state/execute.ts'
import { after, type Instant, milliseconds } from '../../../../stack/base/time.ts'
import { CatchUpWaiters, holds } from './catch-up-waiters.ts'
import { etcdError } from './errors.ts'
import { type EtcdMember, type EtcdMembership, SingleStore, schemeOf, urlOf } from './etcd-store.ts'
import { GroupMembership } from './group-membership.ts'
import { LeaderForwarder } from './leader-forwarder.ts'
import { RemovalCheck } from './removal.ts'

export interface GroupStoreOptions {
  readonly host: SocketHost
  readonly server: StoreServer
  readonly name: string
  /** Where clients reach this node. */
  readonly clientUrls: readonly string[]
  /** Port of this interface; the other nodes use the same one. */
  readonly port: number
}

/** Refusals meaning that nothing was done here, and the request should go to the leader. */
const FORWARD_REFUSALS: ReadonlySet<string> = new Set<RefusalReason>(['not-leader', 'reopening'])
const NO_TXN: Txn = { compares: [], success: [], failure: [] }
/** Longest time for which a follower uses its users and roles without asking the leader, in ms. */
const AUTH_FRESH_MS = 1_000

export class GroupStore extends SingleStore {
  override readonly membership: EtcdMembership
  override readonly removal: RemovalCheck
  private readonly options: GroupStoreOptions
  private readonly link: LeaderForwarder
  private readonly waiters: CatchUpWaiters
  /** Asks the leader for the current revision. */
  private readonly latest = singleFlight(
    async () => (await this.link.forward(({ client }) => client.txn(NO_TXN))).revision,
  )
  private readonly refreshAuth = singleFlight(() => this.catchUpAuth())
  private authFreshness: { readonly store: Store; readonly until: Instant } | null = null

  constructor(options: GroupStoreOptions) {
    const { host, server, name, clientUrls } = options
    super(
      () => server.own(),
      name,
      () => clientUrls,
    )
    this.options = options
    this.link = new LeaderForwarder(host, () => {
      const { cluster, address, port, members } = this.memberState
      return {
        cluster,
        address,
        port,
        others: members.map(one => one.address).filter(one => one !== address),
      }
    })
    this.removal = new RemovalCheck(host, () => this.memberState)
    this.waiters = new CatchUpWaiters(host.runtime, check => {
      try {
        server.own().onApplied = check
      } catch (error) {
        // The store is being reopened.
        if (!(error instanceof StoreRefusal)) throw error
      }
    })
    this.membership = new GroupMembership(
      host,
      this.link,
      is => this.waiters.until(() => is(this.members, this.member)),
      members => this.toEtcdMembers(members),
    )
  }

  private get memberState(): MembersReply {
    return this.options.server.members()!
  }

  override memberFault(): string | null {
    return this.options.server.health()
  }

  override get member(): bigint {
    return this.options.server.memberId
  }

  override get leader(): bigint | null {
    return this.memberState.members.find(({ leads }) => leads)?.id ?? null
  }

  override get members(): readonly EtcdMember[] {
    return this.toEtcdMembers(this.memberState.members)
  }

  private toEtcdMembers(members: MembersReply['members']): readonly EtcdMember[] {
    const { clientUrls, host, port } = this.options
    const self = this.member
    return members.map(({ id, name, address, port: peerPort, votes }) => ({
      id,
      name,
      isLearner: !votes,
      peerUrls: [urlOf(address, peerPort)],
      clientUrls: id === self ? clientUrls : [urlOf(address, port, schemeOf(host))],
    }))
  }

  /** Runs `here` if this member is the leader, otherwise `there`, which forwards to the leader. */
  private async onLeader<T>(here: (store: Store) => T | Promise<T>, there: () => Promise<T>): Promise<T> {
    try {
      const store = this.current()
      if (store.isLeading) return await here(store)
    } catch (error) {
      if (!(error instanceof StoreRefusal && FORWARD_REFUSALS.has(error.reason))) throw error
    }
    return there()
  }

  override txn(txn: Txn): Promise<TxnDone> {
    if (isReadOnly(txn)) return this.readAsLeader(txn)
    return this.onLeader(
      async store => {
        const done = await super.txn(txn)
        // Announce the commit now: clients may be watching on the followers.
        store.announceCommit()
        return done
      },
      async () => {
        const done = await this.link.forward(({ client }) => client.txn(txn))
        await this.waitForRevision(done.revision)
        return done
      },
    )
  }

  /** Does a linearizable read. It needs only the current revision from the leader. */
  private readAsLeader(txn: Txn): Promise<TxnDone> {
    return this.onLeader(
      () => super.txn(txn),
      async () => {
        if (!(await this.waitForRevision(await this.latest()))) throw etcdError('timed-out')
        return this.read(txn)
      },
    )
  }

  private waitForRevision(revision: bigint): Promise<boolean> | true {
    return this.waiters.until(() => this.hasReached(revision))
  }

  private hasReached(revision: bigint): boolean {
    return this.holds(store => store.revision >= revision)
  }

  /** Tests this member's copy. @returns false while the store is being reopened */
  private holds(test: (store: Store) => boolean): boolean {
    return holds(() => test(this.current()))
  }

  /** The leader trusts what a follower forwards, so a follower that is new or far behind must not decide alone. */
  override get hasFreshAuth(): boolean {
    const recent = this.authFreshness
    return this.holds(
      store =>
        store.isLeading || (recent?.store === store && this.options.host.runtime.clock.now() < recent.until),
    )
  }

  override syncAuth(): Promise<void> {
    return this.onLeader(async store => void (await store.confirm()), this.refreshAuth)
  }

  private async catchUpAuth(): Promise<void> {
    const revision = await this.link.forward(({ callLeader: ask }) =>
      ask(api => api.people(this.auth.revision)).then(seen => {
        if (seen.refusal !== '') throw new StoreRefusal(seen.refusal)
        return seen.revision
      }),
    )
    const until = after(this.options.host.runtime.clock.now(), milliseconds(AUTH_FRESH_MS))
    if (!(await this.waiters.until(() => this.holds(({ people }) => people.revision >= revision))))
      throw etcdError('timed-out')
    this.authFreshness = { store: this.current(), until }
  }

  override changeAuth(command: AuthCommand): Promise<void> {
    return this.onLeader(
      store => store.changeAuth(command),
      async () => {
        const refusal = await this.link.forward(async ({ client }) => client.api.changePeople!(command))
        if (refusal !== '') throw new StoreRefusal(refusal)
        await this.refreshAuth()
      },
    )
  }

  override compact(revision: bigint): Promise<void> {
    return this.onLeader(
      store => store.compact(revision),
      async () => {
        const refusal = await this.link.forward(async ({ client }) => client.api.compact(revision))
        if (refusal !== '') throw new StoreRefusal(refusal)
        await this.waiters.until(() => this.compactedRevision >= revision)
      },
    )
  }

  override grant(ttlMs: number, id: bigint): Promise<bigint> {
    return this.onLeader(
      () => super.grant(ttlMs, id),
      async () => {
        const { identity: random } = this.options.host.runtime
        const bytes = (length: number): Buffer => Buffer.from(Array.from({ length }, () => random.below(256)))
        const cookie = bytes(COOKIE_BYTES)
        const lease = id === 0n ? bytes(8).readBigInt64BE() & MAX_ID || 1n : id
        const grant = { lease, ttlMs, cookie, savepoint: false }
        const reply = await this.link.forward(({ callLeader: ask }) => ask(api => api.grantAs(grant)))
        if (!reply.isGranted) throw new StoreRefusal(reply.refusal)
        await this.waiters.until(() => this.logged(lease) !== null)
        return lease
      },
    )
  }

  override revoke(lease: bigint): Promise<void> {
    return this.onLeader(
      store => store.revoke(lease),
      async () => {
        const refusal = await this.link.forward(async ({ client }) => client.api.revoke!(lease))
        if (refusal !== '') throw new StoreRefusal(refusal)
        await this.waiters.until(() => this.logged(lease) === null)
      },
    )
  }

  override async renew(lease: bigint): Promise<number | null> {
    return (await this.queryLease(lease, true))?.ttlMs ?? null
  }

  override async timeToLive(lease: bigint): Promise<TimedLease | null> {
    const seen = await this.queryLease(lease, false)
    if (seen === null) return null
    if (!(await this.waitForRevision(seen.revision))) throw etcdError('timed-out')
    return { ...seen, keys: this.logged(lease)?.keys ?? new Set() }
  }

  /** Queries or renews a lease. Only the leader knows a lease's remaining time. */
  private async queryLease(
    lease: bigint,
    renews: boolean,
  ): Promise<{ readonly ttlMs: number; readonly leftMs: number; readonly revision: bigint } | null> {
    const seen = await this.onLeader(
      store => leaseTime(store, lease, renews),
      async () => {
        const { refusal, ...time } = await this.link.forward(({ callLeader: ask }) =>
          ask(api => api.lease({ lease, renews })),
        )
        if (refusal !== '') throw new StoreRefusal(refusal)
        return time
      },
    )
    return seen.ttlMs === 0 ? null : seen
  }

  override close(): void {
    this.removal.close()
    this.link.close()
    this.waiters.close()
  }
}

/** Runs one query at a time. All callers that arrive before a query is sent share it. */
function singleFlight<T>(query: () => Promise<T>): () => Promise<T> {
  let inFlight: Promise<T> | null = null
  let next: Promise<T> | null = null
  const run = async (): Promise<T> => {
    await inFlight?.catch(() => {})
    inFlight = next
    next = null
    return query()
  }
  return () => (next ??= run())
}

/** Largest ID: clients expect IDs to be positive. */
const MAX_ID = 2n ** 63n - 1n
