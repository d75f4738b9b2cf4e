/**
 * The permission that each of etcd's calls needs. A call that is not listed needs the role root.
 *
 * A call on a lease checks the keys that are attached to the lease when the call arrives, or later. A follower asks the
 * leader for them, unless the user is `root`.
 */

import type { Exchange, GrpcMethod, MethodHandler } from '../../../../distributed/grpc/exchange.ts'
import { prefixEnd } from '../../../../distributed/store/protocol/bytes.ts'
import type { Permit } from '../../../../distributed/store/users/permit.ts'
import type { KeySpan } from '../../../../distributed/store/users/rights.ts'
import type { EtcdCallers } from './callers.ts'
import { asEtcdError, etcdError, failIf } from './errors.ts'
import type { EtcdStore } from './etcd-store.ts'
import { authMethods } from './messages/auth.ts'
import { clusterMethods, maintenanceMethods } from './messages/cluster.ts'
import { electionMethods, type LeaderKey, lockMethods } from './messages/concurrency.ts'
import { kvMethods } from './messages/kv.ts'
import { leaseMethods } from './messages/lease.ts'
import { savepointsMethod } from './messages/savepoints.ts'
import { watchMethods } from './messages/watch.ts'
import { parseTxn, putOperation, single } from './requests.ts'

/** Most keep-alives of one stream that wait for the leader. A client may renew all its leases at once. */
const QUEUED_REQUESTS_MAX = 65_536

type CallRule<Q> = (permit: Permit, request: Q) => boolean

const rule = <Q>({ path }: GrpcMethod<Q, unknown>, may: CallRule<Q>) =>
  [path, may as CallRule<unknown>] as const
const oneKey = (key: string): KeySpan => ({ key, end: '' })
export const queueOf = (name: string): KeySpan => ({ key: `${name}/`, end: prefixEnd(`${name}/`) })

const mayQueue: CallRule<{ readonly name: string; readonly lease: bigint }> = (permit, { name, lease }) =>
  permit.mayWrite(queueOf(name), true) && permit.mayUseLease(lease)
const mayLead: CallRule<{ readonly leader: LeaderKey | null }> = (permit, { leader }) =>
  leader === null || (permit.mayWrite(oneKey(leader.key), true) && permit.mayUseLease(leader.lease))

const RULES = new Map([
  rule(kvMethods.range, (permit, { key, rangeEnd }) => permit.mayRead({ key, end: rangeEnd })),
  rule(kvMethods.put, (permit, request) => permit.mayRun(single(putOperation(request)))),
  rule(kvMethods.deleteRange, (permit, { key, rangeEnd, prevKv }) =>
    permit.mayWrite({ key, end: rangeEnd }, prevKv),
  ),
  rule(kvMethods.txn, (permit, request) => permit.mayRun(parseTxn(request, Number.MAX_SAFE_INTEGER))),
  rule(leaseMethods.grant, (permit, { id }) => permit.mayGrant(id)),
  rule(leaseMethods.revoke, (permit, { id }) => permit.mayUseLease(id)),
  rule(leaseMethods.keepAlive, (permit, { id }) => permit.mayUseLease(id)),
  rule(leaseMethods.timeToLive, (permit, { id, keys }) => (keys ? permit.mayListLease(id) : permit.mayCall)),
  rule(leaseMethods.leases, permit => permit.mayCall),
  rule(lockMethods.lock, mayQueue),
  rule(lockMethods.unlock, (permit, { key }) => permit.mayWrite(oneKey(key))),
  rule(electionMethods.campaign, mayQueue),
  rule(electionMethods.proclaim, mayLead),
  rule(electionMethods.resign, mayLead),
  rule(electionMethods.leader, (permit, { name }) => permit.mayRead(queueOf(name))),
  rule(savepointsMethod, permit => permit.mayRead({ key: '', end: '\0' })),
  rule(maintenanceMethods.alarm, (permit, { action }) => action === 0 && permit.mayCall),
])

const pathsOf = (...methods: { readonly path: string }[]): ReadonlySet<string> =>
  new Set(methods.map(({ path }) => path))

/** Calls that clients make before they log in, and calls whose services check for themselves. */
const UNCHECKED = pathsOf(
  ...[clusterMethods.list, maintenanceMethods.status],
  ...[watchMethods.watch, electionMethods.observe, ...Object.values(authMethods)],
)
/** Calls that this member answers from its own copy, which is as old as its permissions. They need no leader. */
const LOCAL = pathsOf(
  ...[leaseMethods.leases, maintenanceMethods.alarm, maintenanceMethods.defragment],
  ...[maintenanceMethods.hash, maintenanceMethods.hashKv, maintenanceMethods.moveLeader],
)
/** Maintenance that neither shows nor changes a centre's keys. */
const HARMLESS = pathsOf(
  ...[kvMethods.compact, maintenanceMethods.defragment, maintenanceMethods.alarm],
  ...[maintenanceMethods.hash, maintenanceMethods.hashKv],
)

/** Wraps a handler so that it serves only requests that their caller may make. */
export function withPermissions(
  served: MethodHandler,
  store: EtcdStore,
  callers: EtcdCallers,
): MethodHandler {
  const { path } = served.method
  if (UNCHECKED.has(path)) return served
  const may = RULES.get(path)
  /** @returns false if the decision rests on the keys of a lease, which may be old in a member's copy */
  const check = (permitOf: () => Permit, request: unknown): boolean => {
    try {
      // A snapshot has the users, with the hashes of their passwords.
      if (path === maintenanceMethods.snapshot.path && callers.hasTrust)
        failIf(!permitOf().isAdministrator, 'denied')
      if (callers.areUnchecked) return true
      const permit = permitOf()
      const { leaseReads } = permit
      const isFree = HARMLESS.has(path) ? permit.isUnrestricted : permit.hasAllKeys
      failIf(!isFree && may?.(permit, request) !== true, 'denied')
      return permit.leaseReads === leaseReads || store.membership === null
    } catch (error) {
      throw asEtcdError(error)
    }
  }
  if (served.kind === 'many')
    return {
      ...served,
      begin: exchange => {
        served.begin(exchange)
        const permitOf = callers.follow(exchange)
        const { onRequest } = exchange
        // A handler may replace `onRequest` later, but only after a request has passed.
        exchange.onRequest = request => {
          try {
            check(permitOf, request)
          } catch (error) {
            return fail(exchange, error)
          }
          onRequest(request)
        }
        if (path === leaseMethods.keepAlive.path)
          awaitLeader(exchange, store, request => passes(() => check(permitOf, request)))
      },
    }
  const isLocal = (request: unknown): boolean =>
    LOCAL.has(path) || (request as { readonly serializable?: boolean }).serializable === true
  return {
    ...served,
    answer: (request, context) => {
      const checkCall = (): boolean => check(() => callers.permitOf(context), request)
      // A lease may gain keys while the call waits for its remaining time.
      const serve = (): unknown =>
        path === leaseMethods.timeToLive.path
          ? Promise.resolve(served.answer(request, context)).then(seen => {
              checkCall()
              return seen
            })
          : served.answer(request, context)
      const answer = (): unknown => {
        checkCall()
        return serve()
      }
      if (isLocal(request)) return answer()
      // Ask the leader before a refusal too: the permission may have been granted a moment ago.
      if (store.hasFreshAuth && passes(checkCall)) return serve()
      return catchUp(store, () => passes(checkCall)).then(answer, error => Promise.reject(asEtcdError(error)))
    },
  }
}

function fail(exchange: Exchange<unknown, unknown>, error: unknown): void {
  if (exchange.isClosed) return
  exchange.onCancel()
  exchange.end(asEtcdError(error))
}

/** Brings this member's users up to date, and its keys too unless the users alone permit the request. */
async function catchUp(store: EtcdStore, isPermitted: () => boolean): Promise<void> {
  await store.syncAuth()
  if (!isPermitted()) await store.txn({ compares: [], success: [], failure: [] })
}

/** Holds back the requests of a stream that the leader serves, until this member's copy is recent enough to decide. */
function awaitLeader(
  exchange: Exchange<unknown, unknown>,
  store: EtcdStore,
  isPermitted: (request: unknown) => boolean,
): void {
  const { onRequest, onRequestsEnd } = exchange
  const held: unknown[] = []
  let hasAll = false
  const release = async (): Promise<void> => {
    while (held.length > 0 && !exchange.isClosed) {
      // Requests that arrive meanwhile need a later answer of the leader.
      const requests = held.slice()
      await catchUp(store, () => requests.every(isPermitted))
      for (const request of held.splice(0, requests.length)) if (!exchange.isClosed) onRequest(request)
    }
    if (hasAll && !exchange.isClosed) onRequestsEnd()
  }
  exchange.onRequest = request => {
    if (held.length === 0 && store.hasFreshAuth && isPermitted(request)) return onRequest(request)
    if (held.length >= QUEUED_REQUESTS_MAX) return fail(exchange, etcdError('too-many-requests'))
    if (held.push(request) === 1) release().catch(error => fail(exchange, error))
  }
  exchange.onRequestsEnd = () => {
    hasAll = true
    if (held.length === 0) onRequestsEnd()
  }
}

function passes(check: () => boolean): boolean {
  try {
    return check()
  } catch {
    return false
  }
}
