/** Applies the permissions of users to the store's RPC interface, on a node whose `trust` identifies callers. */
import type { Awaitable, RpcContext } from '../../rpc/stub-types.ts'
import { Permit, type StoreCaller } from '../people/permit.ts'
import { ROOT } from '../people/records.ts'
import { type RefusalReason, StoreRefusal } from '../protocol/refusal.ts'
import { readSeveral } from '../protocol/several.ts'
import { Outcome, type StoreV1Service, type TxnReply } from '../protocol/store-types.ts'
import type { Store } from './store.ts'

const DENIED = 'denied' satisfies RefusalReason
const NOT_ADMINISTRATOR = 'not-administrator' satisfies RefusalReason

/** Returns the verified caller; null if it is anonymous. */
export type CallerOf = (context: RpcContext) => (StoreCaller & { readonly groups: readonly string[] }) | null

const plain = (refusal: string): string => refusal
const notDone = (refusal: string): TxnReply => ({ isDone: false, refusal })
const notGranted = (refusal: string) => ({ isGranted: false, refusal }) as const

/** @param current - returns the store if this member leads, since only then its users are certain to be current */
export function guarded(service: StoreV1Service, current: () => Store, callerOf: CallerOf): StoreV1Service {
  /** @returns a refusal if this member cannot decide */
  const permitOf = (context: RpcContext): Permit | string => {
    try {
      const { people, leasesById } = current()
      return new Permit(people, callerOf(context), lease => leasesById.logged(lease)?.keys ?? [])
    } catch (error) {
      if (error instanceof StoreRefusal) return error.told
      throw error
    }
  }
  const isNode = (context: RpcContext): boolean => callerOf(context)?.kind === 'node'
  const only =
    <A, R>(
      may: (permit: Permit, argument: A) => boolean,
      act: (argument: A, context: RpcContext) => Awaitable<R>,
      refused: (refusal: string, argument: A) => NoInfer<R>,
      reason: RefusalReason = DENIED,
    ) =>
    (argument: A, context: RpcContext): Awaitable<R> => {
      if (isNode(context)) return act.call(service, argument, context)
      const permit = permitOf(context)
      if (typeof permit === 'string') return refused(permit, argument)
      return may(permit, argument) ? act.call(service, argument, context) : refused(reason, argument)
    }
  const maintenance = <A>(act: (argument: A, context: RpcContext) => Awaitable<string>) =>
    only<A, string>(permit => permit.mayAll, act, plain, NOT_ADMINISTRATOR)
  const mayManage = (permit: Permit): boolean => permit.mayManage
  const mayCall = (permit: Permit): boolean => permit.mayCall
  /** A repeated request number gets the stored reply, which may be that of another caller's change. */
  const screened = (reply: TxnReply, permit: Permit | string): TxnReply =>
    !reply.isDone || (typeof permit !== 'string' && (permit.mayAll || permit.maySee(reply.done.result)))
      ? reply
      : notDone(DENIED)
  const txn: StoreV1Service['txn'] = async (change, context) => {
    const permit = permitOf(context)
    if (typeof permit === 'string') return notDone(permit)
    return permit.mayRun(change.txn) ? screened(await service.txn(change, context), permit) : notDone(DENIED)
  }
  const mayAll = (context: RpcContext): boolean => {
    if (isNode(context)) return true
    const permit = permitOf(context)
    return typeof permit !== 'string' && permit.mayAll
  }

  return {
    txn: (change, context) => (isNode(context) ? service.txn(change, context) : txn(change, context)),
    changeAll: (command, context) =>
      mayAll(context)
        ? service.changeAll(command, context)
        : Promise.all(readSeveral(command).map(change => txn(change, context))),
    changes: async (request, context) => {
      const check = only(
        permit => permit.mayRead(request),
        () => '',
        plain,
      )
      const before = await check(request, context)
      if (before !== '') return { isTold: false, refusal: before }
      const reply = await service.changes(request, context)
      // The permission may have been revoked while the call waited.
      const after = await check(request, context)
      return after === '' ? reply : { isTold: false, refusal: after }
    },
    grant: only(mayCall, service.grant, notGranted),
    grantAs: only(mayCall, service.grantAs, notGranted),
    // The cookie proves that the caller holds the lease.
    renew: only(mayCall, service.renew, refusal => (refusal === DENIED ? 0 : -1)),
    release: only(mayCall, service.release, plain),
    revoke: only((permit, lease) => permit.mayUseLease(lease), service.revoke, plain),
    lease: only(
      (permit, { lease, renews }) => (renews ? permit.mayUseLease(lease) : permit.mayCall),
      service.lease,
      refusal => ({ refusal, ttlMs: 0, leftMs: 0, revision: 0n }),
    ),
    leases: async context => {
      const permit = permitOf(context)
      const all = await service.leases(context)
      const leases = all.leases.filter(
        ({ lease }) => typeof permit !== 'string' && permit.mayListLease(lease),
      )
      return { leases, others: all.others + all.leases.length - leases.length }
    },
    compact: maintenance(service.compact),
    jump: maintenance(service.jump),
    changeMembers: maintenance(service.changeMembers),
    // A member that waits has no users, so the certificate decides. Its founder could make the first administrator.
    found: context =>
      isNode(context) || callerOf(context)?.groups.includes(ROOT)
        ? service.found(context)
        : NOT_ADMINISTRATOR,
    // The other stores see this node as the caller, and cannot apply the user's permissions.
    together: only(mayManage, service.together, notDone, NOT_ADMINISTRATOR),
    among: only(mayManage, service.among, plain, NOT_ADMINISTRATOR),
    prepare: maintenance(service.prepare),
    check: maintenance(service.check),
    decide: maintenance(service.decide),
    site: only(mayManage, service.site, plain, NOT_ADMINISTRATOR),
    outcome: only(mayCall, service.outcome, () => Outcome.ELSEWHERE),
    openTxns: context => (mayAll(context) ? service.openTxns(context) : []),
    people: only(
      mayManage,
      service.people,
      refusal => ({ refusal, revision: 0n, records: null }),
      NOT_ADMINISTRATOR,
    ),
    changePeople: only(permit => permit.mayChangeUsers, service.changePeople, plain, NOT_ADMINISTRATOR),
    // Clients need these to find the leader.
    status: context => service.status(context),
    leader: context => service.leader(context),
    members: context => service.members(context),
  }
}
