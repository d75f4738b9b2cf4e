// Made from store.x by putnext rpcgen. Edits are lost when it runs again.
import type { RpcCaller, RpcCallOptions } from '../../rpc/stub-types.ts'
import { storeV1Procedures } from './store-procedures.ts'
import type {
  Among,
  Change,
  ChangesAtOnce,
  ChangesReply,
  ChangesRequest,
  Decide,
  Grant,
  GrantReply,
  GrantRequest,
  Holder,
  LeaderTold,
  LeaseQuestion,
  LeaseSeen,
  LeasesTold,
  MemberRequest,
  MembersTold,
  OpenTxns,
  Outcome,
  OutcomeRequest,
  Prepare,
  Refusal,
  RepliesAtOnce,
  SiteMessage,
  StoreStatus,
  Together,
  TxnReply,
} from './store-types.ts'

/** Calls version 1 of STORE: each method is a procedure on the other side. */
export class StoreV1Client {
  readonly #caller: RpcCaller

  constructor(caller: RpcCaller) {
    this.#caller = caller
  }

  txn(argument: Change, options?: RpcCallOptions): Promise<TxnReply> {
    return this.#caller.call(storeV1Procedures.txn, argument, options)
  }

  grant(argument: GrantRequest, options?: RpcCallOptions): Promise<GrantReply> {
    return this.#caller.call(storeV1Procedures.grant, argument, options)
  }

  /** milliseconds left; 0: ended; -1: another member answers */
  renew(argument: Holder, options?: RpcCallOptions): Promise<number> {
    return this.#caller.call(storeV1Procedures.renew, argument, options)
  }

  /** finished: what was changed under it stays */
  release(argument: Holder, options?: RpcCallOptions): Promise<Refusal> {
    return this.#caller.call(storeV1Procedures.release, argument, options)
  }

  compact(argument: bigint, options?: RpcCallOptions): Promise<Refusal> {
    return this.#caller.call(storeV1Procedures.compact, argument, options)
  }

  changes(argument: ChangesRequest, options?: RpcCallOptions): Promise<ChangesReply> {
    return this.#caller.call(storeV1Procedures.changes, argument, options)
  }

  status(options?: RpcCallOptions): Promise<StoreStatus> {
    return this.#caller.call(storeV1Procedures.status, undefined, options)
  }

  /** coordinates a transaction over several stores */
  together(argument: Together, options?: RpcCallOptions): Promise<TxnReply> {
    return this.#caller.call(storeV1Procedures.together, argument, options)
  }

  /** empty: yes */
  prepare(argument: Prepare, options?: RpcCallOptions): Promise<Refusal> {
    return this.#caller.call(storeV1Procedures.prepare, argument, options)
  }

  /** whether a part that only reads still holds */
  check(argument: Prepare, options?: RpcCallOptions): Promise<Refusal> {
    return this.#caller.call(storeV1Procedures.check, argument, options)
  }

  decide(argument: Decide, options?: RpcCallOptions): Promise<Refusal> {
    return this.#caller.call(storeV1Procedures.decide, argument, options)
  }

  /** of what that store coordinates, or has heard */
  outcome(argument: OutcomeRequest, options?: RpcCallOptions): Promise<Outcome> {
    return this.#caller.call(storeV1Procedures.outcome, argument, options)
  }

  openTxns(options?: RpcCallOptions): Promise<OpenTxns> {
    return this.#caller.call(storeV1Procedures.openTxns, undefined, options)
  }

  leases(options?: RpcCallOptions): Promise<LeasesTold> {
    return this.#caller.call(storeV1Procedures.leases, undefined, options)
  }

  /** ends a lease whose holder has not finished */
  revoke(argument: bigint, options?: RpcCallOptions): Promise<Refusal> {
    return this.#caller.call(storeV1Procedures.revoke, argument, options)
  }

  /** empty: heard, and kept */
  site(argument: SiteMessage, options?: RpcCallOptions): Promise<Refusal> {
    return this.#caller.call(storeV1Procedures.site, argument, options)
  }

  /** empty: committed */
  among(argument: Among, options?: RpcCallOptions): Promise<Refusal> {
    return this.#caller.call(storeV1Procedures.among, argument, options)
  }

  leader(options?: RpcCallOptions): Promise<LeaderTold> {
    return this.#caller.call(storeV1Procedures.leader, undefined, options)
  }

  members(options?: RpcCallOptions): Promise<MembersTold> {
    return this.#caller.call(storeV1Procedures.members, undefined, options)
  }

  /** begins a new store, which has this member alone */
  found(options?: RpcCallOptions): Promise<Refusal> {
    return this.#caller.call(storeV1Procedures.found, undefined, options)
  }

  /** asks the leader */
  changeMembers(argument: MemberRequest, options?: RpcCallOptions): Promise<Refusal> {
    return this.#caller.call(storeV1Procedures.changeMembers, argument, options)
  }

  /** each by itself; "locked" without a pause */
  changeAll(argument: ChangesAtOnce, options?: RpcCallOptions): Promise<RepliesAtOnce> {
    return this.#caller.call(storeV1Procedures.changeAll, argument, options)
  }

  lease(argument: LeaseQuestion, options?: RpcCallOptions): Promise<LeaseSeen> {
    return this.#caller.call(storeV1Procedures.lease, argument, options)
  }

  /** its client chose the number, and the cookie by which a copy is known */
  grantAs(argument: Grant, options?: RpcCallOptions): Promise<GrantReply> {
    return this.#caller.call(storeV1Procedures.grantAs, argument, options)
  }

  /** goes on at this revision, as after a backup was loaded */
  jump(argument: bigint, options?: RpcCallOptions): Promise<Refusal> {
    return this.#caller.call(storeV1Procedures.jump, argument, options)
  }
}
