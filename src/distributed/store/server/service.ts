/** A store's service for its clients, the same in this process and over RPC. */
import type { TimeSource } from '../../../stack/base/delay.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { Awaitable, RpcContext } from '../../rpc/stub-types.ts'
import type { Coordinator } from '../commit/coordinator.ts'
import { openTxns } from '../commit/open-txns.ts'
import type { Participant } from '../commit/participant.ts'
import type { CommitPeers } from '../commit/peers.ts'
import type { StoreSites } from '../commit/store-sites.ts'
import { decodeChangeBatch } from '../protocol/change-batch.ts'
import { type RefusalReason, refusalOr, StoreRefusal } from '../protocol/refusal.ts'
import {
  type Among,
  type AuthCommand,
  type Change,
  type ChangesReply,
  type ChangesRequest,
  type ConclusionRequest,
  type Decide,
  type Grant,
  type GrantReply,
  type GrantRequest,
  type Holder,
  type Introduction,
  type IntroductionReply,
  type Joint,
  type LeaderReply,
  type LeaseReply,
  type LeaseRequest,
  type LeasesReply,
  type MemberRequest,
  MemberStage,
  type MembersReply,
  type OpenTxns,
  Outcome,
  type OutcomeRequest,
  type PeopleSeen,
  type Prepare,
  type SavepointsSeen,
  type SiteMessage,
  type StorePlace,
  type StoreStatus,
  type StoreV1Service,
  type Together,
  TXN_ID_BYTES,
  type TxnReply,
  type UndoCounts,
} from '../protocol/store-types.ts'
import type { GroupService } from '../replication/group-service.ts'
import { NO_ENDPOINT } from '../replication/membership.ts'
import { refusalReply, sizeCheckedReply, toTxnReply } from '../state/replies.ts'
import { ChangeQueries } from './change-queries.ts'
import { leaseTime } from './leases-by-id.ts'
import type { Store } from './store.ts'

/** The roles that a store plays in transactions across several stores. */
export interface CommitParts {
  readonly coordinator: Coordinator
  readonly participant: Participant
  readonly sites: StoreSites
  readonly wallMs: () => number
  /** Takes the addresses of other stores. */
  readonly peers?: Pick<CommitPeers, 'learn' | 'keep'>
}

export class StoreService implements StoreV1Service {
  protected readonly current: () => Store
  private readonly name: string
  private readonly changeQueries: ChangeQueries
  private readonly parts: CommitParts | null
  private readonly membership: MembershipService

  /** @param current - returns the current store, which is reopened after a disk error */
  constructor(
    current: () => Store,
    name: string,
    time: TimeSource,
    parts: CommitParts | null = null,
    membership: MembershipService = standaloneMembership(current, name),
  ) {
    this.parts = parts
    this.membership = membership
    this.current = current
    this.name = name
    this.changeQueries = new ChangeQueries(time)
  }

  /** @param context - the call's context; omitted for the store's own program */
  txn(change: Change, context?: RpcContext): Promise<TxnReply> {
    try {
      return this.current()
        .change(change)
        .then(context === undefined ? toTxnReply : sizeCheckedReply, refusalReply)
    } catch (refusal) {
      return Promise.resolve(refusalReply(refusal))
    }
  }

  changeAll(command: Uint8Array, context?: RpcContext): Promise<readonly TxnReply[]> {
    return this.changeEach(decodeChangeBatch(command), command, context)
  }

  /** @param command - these changes as an encoded command; null if the original command has other changes too */
  protected async changeEach(
    changes: readonly Change[],
    command: Uint8Array | null,
    _context?: RpcContext,
  ): Promise<readonly TxnReply[]> {
    try {
      return await this.current().changeAll(changes, command)
    } catch (refusal) {
      const reply = refusalReply(refusal)
      return changes.map(() => reply)
    }
  }

  grant(request: GrantRequest, context?: RpcContext): Promise<GrantReply> {
    return this.toGrantReply(store => store.grant(request, undefined, context?.peer))
  }

  grantAs(grant: Grant): Promise<GrantReply> {
    return this.toGrantReply(store => store.grantAs(grant))
  }

  private async toGrantReply(action: (store: Store) => Promise<Grant>): Promise<GrantReply> {
    const outcome = await refusalOr(() => action(this.current()))
    return typeof outcome === 'string'
      ? { isGranted: false, refusal: outcome }
      : { isGranted: true, grant: outcome }
  }

  /** @returns 0 if the lease has ended; -1 if another member is the leader */
  async renew(holder: Holder, context?: RpcContext): Promise<number> {
    try {
      const store = this.current()
      const leftMs = store.renew(holder) ?? 0
      if (leftMs > 0) store.leasesById.noteHolder(holder.lease, context?.peer)
      if (store.isCertain) return leftMs
      await store.confirm()
      return store.renew(holder) ?? 0
    } catch (error) {
      if (error instanceof StoreRefusal) return -1
      throw error
    }
  }

  async lease({ lease, renews }: LeaseRequest): Promise<LeaseReply> {
    const outcome = await refusalOr(() => leaseTime(this.current(), lease, renews))
    return typeof outcome === 'string'
      ? { refusal: outcome, ttlMs: 0, leftMs: 0, revision: 0n }
      : { refusal: '', ...outcome }
  }

  async release(holder: Holder): Promise<string> {
    return (await refusalOr(() => this.current().release(holder))) ?? ''
  }

  leases(): LeasesReply {
    return this.current().leases()
  }

  async savepoints(known: UndoCounts): Promise<SavepointsSeen> {
    const seen = await refusalOr(async () => {
      await this.current().confirm()
      return this.current().savepoints(known)
    })
    return typeof seen === 'string' ? { refusal: seen, revision: 0n, savepoints: [], more: false } : seen
  }

  async revoke(lease: bigint): Promise<string> {
    return (await refusalOr(() => this.current().revoke(lease))) ?? ''
  }

  async compact(revision: bigint): Promise<string> {
    return (await refusalOr(() => this.current().compact(revision))) ?? ''
  }

  async jump(revision: bigint): Promise<string> {
    return (await refusalOr(() => this.current().jump(revision))) ?? ''
  }

  predecessors(): readonly bigint[] {
    return this.membership.predecessors()
  }

  async succeed(predecessors: readonly bigint[]): Promise<string> {
    return (await refusalOr(() => this.current().succeed(predecessors))) ?? ''
  }

  /** @param known - the revision of users and roles that the caller has */
  async people(known: bigint): Promise<PeopleSeen> {
    const auth = await refusalOr(async () => {
      await this.current().confirm()
      return this.current().people
    })
    if (typeof auth === 'string') return { refusal: auth, revision: 0n, records: null }
    const { revision, records } = auth.saved
    return { refusal: '', revision, records: revision === known ? null : records }
  }

  async changePeople(command: AuthCommand): Promise<string> {
    return (await refusalOr(() => this.current().changeAuth(command))) ?? ''
  }

  /** @param id - the transaction's id, if the client has generated it */
  together(request: Together, _context?: RpcContext, id?: Uint8Array): Promise<TxnReply> {
    return this.commitParts().coordinator.together(request, id)
  }

  async joint({ id, commit }: Joint, context?: RpcContext): Promise<string> {
    if (!commit.hasCoordinator) return this.commitParts().sites.among(commit.among, id)
    const reply = await this.together(commit.together, context, id)
    return reply.isDone ? '' : reply.refusal
  }

  conclude(request: ConclusionRequest): Promise<Outcome> {
    return this.asLeader(({ sites, coordinator }) =>
      sites.isUndecided(request.id) ? Outcome.UNDECIDED : coordinator.conclude(request),
    )
  }

  async introduce(introduction: Introduction): Promise<IntroductionReply> {
    const latest = await refusalOr(async () => {
      await this.commitParts().peers?.keep(introduction)
      return this.current().joint.latestDecided
    })
    return typeof latest === 'string'
      ? { refusal: latest, latest: new Uint8Array(TXN_ID_BYTES) }
      : { refusal: '', latest }
  }

  /** Notes the addresses in a request from another store: a transaction in doubt may need them. */
  private learnAddresses(stores: readonly StorePlace[]): CommitParts {
    const parts = this.commitParts()
    parts.peers?.learn(stores)
    return parts
  }

  async prepare(prepare: Prepare): Promise<string> {
    const stores = [prepare.coordinator, ...prepare.others]
    return (await refusalOr(() => this.learnAddresses(stores).participant.prepare(prepare))) ?? ''
  }

  async check(prepare: Prepare): Promise<string> {
    const stores = [prepare.coordinator, ...prepare.others]
    return (await refusalOr(() => this.learnAddresses(stores).participant.check(prepare))) ?? ''
  }

  async decide(decide: Decide): Promise<string> {
    return (await refusalOr(() => this.commitParts().participant.decide(decide))) ?? ''
  }

  outcome(request: OutcomeRequest): Promise<Outcome> {
    return this.asLeader(({ coordinator }) => coordinator.outcome(request))
  }

  private async asLeader(action: (parts: CommitParts) => Awaitable<Outcome>): Promise<Outcome> {
    try {
      await this.current().confirm()
      return await action(this.commitParts())
    } catch (error) {
      if (error instanceof StoreRefusal) return Outcome.OTHER_MEMBER
      throw error
    }
  }

  async site(message: SiteMessage): Promise<string> {
    return (await refusalOr(() => this.learnAddresses(message.sites).sites.receive(message))) ?? ''
  }

  among(among: Among): Promise<string> {
    return this.commitParts().sites.among(among)
  }

  openTxns(): OpenTxns {
    const { wallMs, ...parts } = this.commitParts()
    return openTxns({ ...parts, store: this.current(), nowMs: wallMs() })
  }

  private commitParts(): CommitParts {
    if (this.parts !== null) return this.parts
    throw new StackError(
      'ERR_NOT_SUPPORTED',
      'a store of one program takes no part in transactions over several',
    )
  }

  leader(): LeaderReply {
    return this.membership.leader()
  }

  members(): Awaitable<MembersReply> {
    return this.membership.members()
  }

  found(): Promise<string> {
    return this.membership.found()
  }

  changeMembers(request: MemberRequest): Promise<string> {
    return this.membership.changeMembers(request)
  }

  /** Returns changes from a revision on: immediately if there are any, otherwise as soon as one occurs. */
  async changes(request: ChangesRequest, context?: RpcContext): Promise<ChangesReply> {
    const reported = await refusalOr(() =>
      this.changeQueries.answer(this.current(), request, context ?? null),
    )
    return typeof reported === 'string'
      ? { isTold: false, refusal: reported }
      : { isTold: true, told: reported }
  }

  /** A member that does not lead reports only its name. */
  status(): StoreStatus {
    const { name } = this
    try {
      const { cluster, revision, compactedRevision: compacted, keyCount, leaseCount } = this.current()
      return { cluster, name, revision, compacted, keys: BigInt(keyCount), leases: BigInt(leaseCount) }
    } catch (error) {
      if (error instanceof StoreRefusal)
        return { cluster: 0n, name, revision: 0n, compacted: 0n, keys: 0n, leases: 0n }
      throw error
    }
  }
}

interface MembershipService extends GroupService {
  /** Ids of the stores that this one succeeds. Followers know them too. */
  predecessors(): readonly bigint[]
}

/** The membership service of a store that is not replicated. */
function standaloneMembership(store: () => Store, name: string): MembershipService {
  const none = {
    self: 0n,
    address: '',
    port: 0,
    stage: MemberStage.ALONE,
    term: 0,
    members: [],
    witness: '',
    witnessSilent: false,
  }
  return {
    leader: () => NO_ENDPOINT,
    members: () => ({ cluster: store().cluster, name, ...none }),
    predecessors: () => store().predecessors,
    found: async () => 'one-node' satisfies RefusalReason,
    changeMembers: async () => 'one-node' satisfies RefusalReason,
  }
}
