// Made from store.x by putnext rpcgen. Edits are lost when it runs again.
import { type Awaitable, type RpcContext, type RpcService, rpcHandler } from '../../rpc/stub-types.ts'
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

/** What a server of version 1 of STORE implements. */
export interface StoreV1Service {
  txn(argument: Change, context: RpcContext): Awaitable<TxnReply>
  grant(argument: GrantRequest, context: RpcContext): Awaitable<GrantReply>
  /** milliseconds left; 0: ended; -1: another member answers */
  renew(argument: Holder, context: RpcContext): Awaitable<number>
  /** finished: what was changed under it stays */
  release(argument: Holder, context: RpcContext): Awaitable<Refusal>
  compact(argument: bigint, context: RpcContext): Awaitable<Refusal>
  changes(argument: ChangesRequest, context: RpcContext): Awaitable<ChangesReply>
  status(context: RpcContext): Awaitable<StoreStatus>
  /** coordinates a transaction over several stores */
  together(argument: Together, context: RpcContext): Awaitable<TxnReply>
  /** empty: yes */
  prepare(argument: Prepare, context: RpcContext): Awaitable<Refusal>
  /** whether a part that only reads still holds */
  check(argument: Prepare, context: RpcContext): Awaitable<Refusal>
  decide(argument: Decide, context: RpcContext): Awaitable<Refusal>
  /** of what that store coordinates, or has heard */
  outcome(argument: OutcomeRequest, context: RpcContext): Awaitable<Outcome>
  openTxns(context: RpcContext): Awaitable<OpenTxns>
  leases(context: RpcContext): Awaitable<LeasesTold>
  /** ends a lease whose holder has not finished */
  revoke(argument: bigint, context: RpcContext): Awaitable<Refusal>
  /** empty: heard, and kept */
  site(argument: SiteMessage, context: RpcContext): Awaitable<Refusal>
  /** empty: committed */
  among(argument: Among, context: RpcContext): Awaitable<Refusal>
  leader(context: RpcContext): Awaitable<LeaderTold>
  members(context: RpcContext): Awaitable<MembersTold>
  /** begins a new store, which has this member alone */
  found(context: RpcContext): Awaitable<Refusal>
  /** asks the leader */
  changeMembers(argument: MemberRequest, context: RpcContext): Awaitable<Refusal>
  /** each by itself; "locked" without a pause */
  changeAll(argument: ChangesAtOnce, context: RpcContext): Awaitable<RepliesAtOnce>
  lease(argument: LeaseQuestion, context: RpcContext): Awaitable<LeaseSeen>
  /** its client chose the number, and the cookie by which a copy is known */
  grantAs(argument: Grant, context: RpcContext): Awaitable<GrantReply>
  /** goes on at this revision, as after a backup was loaded */
  jump(argument: bigint, context: RpcContext): Awaitable<Refusal>
}

/** The dispatch table of version 1 of STORE, to be registered with a server. */
export function storeV1Service(service: StoreV1Service): RpcService {
  return {
    name: 'STORE',
    program: 544239105,
    version: 1,
    handlers: [
      rpcHandler(storeV1Procedures.txn, (argument, context) => service.txn(argument, context)),
      rpcHandler(storeV1Procedures.grant, (argument, context) => service.grant(argument, context)),
      rpcHandler(storeV1Procedures.renew, (argument, context) => service.renew(argument, context)),
      rpcHandler(storeV1Procedures.release, (argument, context) => service.release(argument, context)),
      rpcHandler(storeV1Procedures.compact, (argument, context) => service.compact(argument, context)),
      rpcHandler(storeV1Procedures.changes, (argument, context) => service.changes(argument, context)),
      rpcHandler(storeV1Procedures.status, (_argument, context) => service.status(context)),
      rpcHandler(storeV1Procedures.together, (argument, context) => service.together(argument, context)),
      rpcHandler(storeV1Procedures.prepare, (argument, context) => service.prepare(argument, context)),
      rpcHandler(storeV1Procedures.check, (argument, context) => service.check(argument, context)),
      rpcHandler(storeV1Procedures.decide, (argument, context) => service.decide(argument, context)),
      rpcHandler(storeV1Procedures.outcome, (argument, context) => service.outcome(argument, context)),
      rpcHandler(storeV1Procedures.openTxns, (_argument, context) => service.openTxns(context)),
      rpcHandler(storeV1Procedures.leases, (_argument, context) => service.leases(context)),
      rpcHandler(storeV1Procedures.revoke, (argument, context) => service.revoke(argument, context)),
      rpcHandler(storeV1Procedures.site, (argument, context) => service.site(argument, context)),
      rpcHandler(storeV1Procedures.among, (argument, context) => service.among(argument, context)),
      rpcHandler(storeV1Procedures.leader, (_argument, context) => service.leader(context)),
      rpcHandler(storeV1Procedures.members, (_argument, context) => service.members(context)),
      rpcHandler(storeV1Procedures.found, (_argument, context) => service.found(context)),
      rpcHandler(storeV1Procedures.changeMembers, (argument, context) =>
        service.changeMembers(argument, context),
      ),
      rpcHandler(storeV1Procedures.changeAll, (argument, context) => service.changeAll(argument, context)),
      rpcHandler(storeV1Procedures.lease, (argument, context) => service.lease(argument, context)),
      rpcHandler(storeV1Procedures.grantAs, (argument, context) => service.grantAs(argument, context)),
      rpcHandler(storeV1Procedures.jump, (argument, context) => service.jump(argument, context)),
    ],
  }
}
