/** Applies the permissions of users to the store's RPC interface. */

import type { Awaitable, RpcContext } from '../../rpc/stub-types.ts'
import { decodeChangeBatch } from '../protocol/change-batch.ts'
import { type RefusalReason, StoreRefusal } from '../protocol/refusal.ts'
import {
  type Change,
  Outcome,
  type StoreV1Service,
  TXN_ID_BYTES,
  type TxnReply,
} from '../protocol/store-types.ts'
import { Permit, type StoreCaller } from '../users/permit.ts'
import { ROOT } from '../users/records.ts'
import type { KeySpan } from '../users/rights.ts'
import type { ServedStore } from './served.ts'
import type { Store } from './store.ts'

const DENIED = 'denied' satisfies RefusalReason
const NOT_ADMINISTRATOR = 'not-administrator' satisfies RefusalReason
const LOGIN_NEEDED = 'login-needed' satisfies RefusalReason
const CENTRE_KEYS = 'centre-keys' satisfies RefusalReason

/** Returns the verified caller; null if it is anonymous. */
export type CallerOf = (context: RpcContext) => StoreCaller | null

export interface StoreGuard {
  /** Returns the store if this member leads, since only then its users are certain to be current. */
  readonly current: () => Store
  readonly hasTrust: boolean
  readonly callerOf: CallerOf
  /** Whether a centre's keys are closed to the caller. */
  readonly isBarred: (context: RpcContext) => boolean
}

const plain = (refusal: string): string => refusal
const notDone = (refusal: string): TxnReply => ({ isDone: false, refusal })
const notGranted = (refusal: string) => ({ isGranted: false, refusal }) as const

// biome-ignore lint/complexity/noExcessiveLinesPerFunction: a table of calls and their rights
export function guarded(
  service: ServedStore,
  { current, hasTrust, callerOf, isBarred }: StoreGuard,
): StoreV1Service {
  /** @returns a refusal if this member cannot decide */
  const permitOf = (context: RpcContext): Permit | string => {
    try {
      const { people, leasesById } = current()
      return new Permit(people, callerOf(context), lease => leasesById.logged(lease)?.keys ?? [], {
        hasTrust,
        isBarred: isBarred(context),
      })
    } catch (error) {
      if (error instanceof StoreRefusal) return error.told
      throw error
    }
  }
  /** Looks the method up at each call. */
  const method = <Name extends keyof StoreV1Service>(name: Name): StoreV1Service[Name] =>
    ((argument: never, context: RpcContext) =>
      (service[name] as (argument: never, context: RpcContext) => unknown)(
        argument,
        context,
      )) as StoreV1Service[Name]
  const isNode = (context: RpcContext): boolean => callerOf(context)?.kind === 'node'
  const isUnlimited = (context: RpcContext): boolean => isNode(context) && !isBarred(context)
  /** A caller whose permissions cover everything can only have been refused for the centre. */
  const reasonFor = (permit: Permit, reason: RefusalReason = DENIED): RefusalReason => {
    if (!hasTrust) return LOGIN_NEEDED
    return permit.isBarred && (reason === DENIED ? permit.isUnrestricted : permit.isAdministrator)
      ? CENTRE_KEYS
      : reason
  }
  const ifPermitted =
    <A, R>(
      may: (permit: Permit, argument: A) => boolean,
      action: (argument: A, context: RpcContext) => Awaitable<R>,
      refused: (refusal: string, argument: A) => NoInfer<R>,
      reason: RefusalReason = DENIED,
    ) =>
    (argument: A, context: RpcContext): Awaitable<R> => {
      if (isUnlimited(context)) return action(argument, context)
      const permit = permitOf(context)
      if (typeof permit === 'string') return refused(permit, argument)
      return may(permit, argument) ? action(argument, context) : refused(reasonFor(permit, reason), argument)
    }
  const maintenance = <A>(
    action: (argument: A, context: RpcContext) => Awaitable<string>,
    may: (permit: Permit, argument: A) => boolean = () => true,
  ) =>
    ifPermitted<A, string>(
      (permit, argument) => permit.isUnrestricted && may(permit, argument),
      action,
      plain,
      NOT_ADMINISTRATOR,
    )
  /** Checks the parts of a transaction over several stores, since any of them may be for this one. */
  const avoidsCentreKeys = (permit: Permit, parts: readonly { readonly change: Change | null }[]): boolean =>
    !permit.isBarred || parts.every(({ change }) => change === null || permit.mayRun(change.txn))
  const isAdministrator = (permit: Permit): boolean => permit.isAdministrator
  const mayCall = (permit: Permit): boolean => permit.mayCall
  /** A repeated request number gets the stored reply, which may be that of another caller's change. */
  const filterReply = (reply: TxnReply, permit: Permit | string): TxnReply =>
    !reply.isDone || (typeof permit !== 'string' && (permit.hasAllKeys || permit.maySee(reply.done.result)))
      ? reply
      : notDone(DENIED)
  const txn: StoreV1Service['txn'] = async (change, context) => {
    const permit = permitOf(context)
    if (typeof permit === 'string') return notDone(permit)
    return permit.mayRun(change.txn)
      ? filterReply(await service.txn(change, context), permit)
      : notDone(reasonFor(permit))
  }
  const changeEach: StoreV1Service['changeAll'] = async (command, context) => {
    const [permit, changes] = [permitOf(context), decodeChangeBatch(command)]
    if (
      typeof permit === 'string' ||
      !permit.isUnrestricted ||
      !changes.every(({ txn }) => permit.mayRun(txn))
    )
      return Promise.all(changes.map(change => txn(change, context)))
    return (await service.changeAll(command, context)).map(reply => filterReply(reply, permit))
  }
  const refusalToRead = (span: KeySpan, context: RpcContext): string => {
    if (isUnlimited(context)) return ''
    const permit = permitOf(context)
    if (typeof permit === 'string') return permit
    return permit.mayRead(span) ? '' : reasonFor(permit)
  }
  const isUnrestricted = (context: RpcContext): boolean => {
    if (isNode(context)) return true
    const permit = permitOf(context)
    return typeof permit !== 'string' && permit.isUnrestricted
  }

  return {
    txn: (change, context) => (isUnlimited(context) ? service.txn(change, context) : txn(change, context)),
    changeAll: (command, context) =>
      isUnrestricted(context) && !isBarred(context)
        ? service.changeAll(command, context)
        : changeEach(command, context),
    changes: async (request, context) => {
      const before = refusalToRead(request, context)
      if (before !== '') return { isTold: false, refusal: before }
      const reply = await service.changes(request, context)
      // The permission may have been revoked while the call waited.
      const after = refusalToRead(request, context)
      return after === '' ? reply : { isTold: false, refusal: after }
    },
    grant: ifPermitted(mayCall, method('grant'), notGranted),
    grantAs: ifPermitted((permit, { lease }) => permit.mayGrant(lease), method('grantAs'), notGranted),
    // The cookie proves that the caller holds the lease.
    renew: ifPermitted(mayCall, method('renew'), refusal =>
      refusal === DENIED || refusal === LOGIN_NEEDED ? 0 : -1,
    ),
    release: ifPermitted(mayCall, method('release'), plain),
    revoke: ifPermitted((permit, lease) => permit.mayUseLease(lease), method('revoke'), plain),
    lease: ifPermitted(
      (permit, { lease, renews }) => (renews ? permit.mayUseLease(lease) : permit.mayCall),
      method('lease'),
      refusal => ({ refusal, ttlMs: 0, leftMs: 0, revision: 0n }),
    ),
    leases: async context => {
      if (isUnlimited(context)) return service.leases()
      const permit = permitOf(context)
      const all = await service.leases()
      const leases = all.leases.filter(
        ({ lease }) => typeof permit !== 'string' && permit.mayListLease(lease),
      )
      return { leases, others: all.others + all.leases.length - leases.length }
    },
    savepoints: ifPermitted(
      permit => permit.mayRead({ key: '', end: '\0' }),
      method('savepoints'),
      refusal => ({ refusal, revision: 0n, savepoints: [], more: false }),
    ),
    compact: maintenance(method('compact')),
    jump: maintenance(method('jump')),
    succeed: maintenance(method('succeed'), permit => !permit.isBarred),
    changeMembers: maintenance(method('changeMembers'), permit => !permit.isBarred),
    // A member that waits has no users, so the certificate decides. Its founder could make the first administrator.
    found: context =>
      isNode(context) || callerOf(context)?.groups?.includes(ROOT) ? service.found() : NOT_ADMINISTRATOR,
    // The other stores see this node as the caller, and cannot apply the user's permissions.
    together: ifPermitted(
      (permit, { own, parts }) =>
        permit.isAdministrator && avoidsCentreKeys(permit, [{ change: own }, ...parts]),
      method('together'),
      notDone,
      NOT_ADMINISTRATOR,
    ),
    among: ifPermitted(
      (permit, { parts }) => permit.isAdministrator && avoidsCentreKeys(permit, parts),
      method('among'),
      plain,
      NOT_ADMINISTRATOR,
    ),
    joint: ifPermitted(
      (permit, { commit }) =>
        permit.isAdministrator &&
        avoidsCentreKeys(
          permit,
          commit.hasCoordinator
            ? [{ change: commit.together.own }, ...commit.together.parts]
            : commit.among.parts,
        ),
      method('joint'),
      plain,
      NOT_ADMINISTRATOR,
    ),
    introduce: ifPermitted(
      isAdministrator,
      method('introduce'),
      refusal => ({ refusal, latest: new Uint8Array(TXN_ID_BYTES) }),
      NOT_ADMINISTRATOR,
    ),
    conclude: ifPermitted(isAdministrator, method('conclude'), () => Outcome.OTHER_MEMBER),
    prepare: maintenance(method('prepare'), (permit, part) => avoidsCentreKeys(permit, [part])),
    check: maintenance(method('check'), (permit, part) => avoidsCentreKeys(permit, [part])),
    decide: maintenance(method('decide')),
    site: ifPermitted(
      (permit, part) => permit.isAdministrator && avoidsCentreKeys(permit, [part]),
      method('site'),
      plain,
      NOT_ADMINISTRATOR,
    ),
    outcome: ifPermitted(mayCall, method('outcome'), () => Outcome.OTHER_MEMBER),
    openTxns: context => (isUnrestricted(context) ? service.openTxns() : []),
    people: ifPermitted(
      isAdministrator,
      method('people'),
      refusal => ({ refusal, revision: 0n, records: null }),
      NOT_ADMINISTRATOR,
    ),
    changePeople: ifPermitted(
      permit => permit.mayChangeUsers,
      method('changePeople'),
      plain,
      NOT_ADMINISTRATOR,
    ),
    // Clients need these to find the leader.
    status: () => service.status(),
    leader: () => service.leader(),
    members: () => service.members(),
    predecessors: () => service.predecessors(),
  }
}
