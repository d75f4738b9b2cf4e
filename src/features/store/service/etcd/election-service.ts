/** Elections and locks that the server runs for its clients: the owner of the first key in a queue leads, or has the lock. */

import {
  type Exchange,
  type MethodHandler,
  streamingHandler,
  unaryHandler,
} from '../../../../distributed/grpc/exchange.ts'
import { GrpcError } from '../../../../distributed/grpc/status.ts'
import { type KeyValue, OperationKind } from '../../../../distributed/store/protocol/store-types.ts'
import type { Permit } from '../../../../distributed/store/users/permit.ts'
import type { EtcdCallers } from './callers.ts'
import { asEtcdError, etcdError, failIf } from './errors.ts'
import type { EtcdStore } from './etcd-store.ts'
import { done } from './kv-service.ts'
import { changeIfSame, queueHead, removeIfSame, waitInQueue } from './lock-queue.ts'
import {
  electionMethods,
  type LeaderKey,
  type leaderRequest,
  type leaderResponse,
  lockMethods,
} from './messages/concurrency.ts'
import { queueOf } from './permissions.ts'
import { single } from './requests.ts'
import { headerOf, toKeyValueMessage } from './responses.ts'

export const electionService = (store: EtcdStore, callers: EtcdCallers): MethodHandler[] => [
  unaryHandler(electionMethods.campaign, async ({ name, lease: given, value }, context) => {
    const {
      key,
      revision: rev,
      lease,
      header,
    } = await waitInQueue(store, name, { lease: given, value }, context)
    return { header: headerOf(store, header), leader: { name, key, rev, lease } }
  }),
  unaryHandler(electionMethods.proclaim, async ({ leader, value }) => {
    const { key, rev, lease } = requireLeaderKey(leader)
    const { revision, result } = await done(store, changeIfSame(key, rev, value, lease))
    if (!result.succeeded) throw new GrpcError('UNKNOWN', 'election: not leader')
    return { header: headerOf(store, revision) }
  }),
  unaryHandler(electionMethods.leader, async ({ name }) => {
    const { value, revision } = await queueHead(store, `${name}/`)
    if (value === null) throw new GrpcError('UNKNOWN', 'election: no leader')
    return { header: headerOf(store, revision), kv: toKeyValueMessage(value) }
  }),
  streamingHandler(electionMethods.observe, exchange => {
    const permit = callers.follow(exchange)
    exchange.onRequest = ({ name }) => observe(store, name, exchange, permit)
  }),
  unaryHandler(electionMethods.resign, async ({ leader }) => {
    const { key, rev } = requireLeaderKey(leader)
    const { revision } = await done(store, removeIfSame(key, rev))
    return { header: headerOf(store, revision) }
  }),
]

function requireLeaderKey(leader: LeaderKey | null): LeaderKey {
  if (leader !== null) return leader
  throw new GrpcError('UNKNOWN', '"leader" field must be provided')
}

/** Reports the leader and the value it proclaims. */
function observe(
  store: EtcdStore,
  name: string,
  exchange: Exchange<typeof leaderRequest.none, typeof leaderResponse.none>,
  permit: () => Permit,
): void {
  const queue = queueOf(name)
  let reported: KeyValue | null = null
  let last: Promise<void> = Promise.resolve()
  const poll = async (): Promise<void> => {
    const { value, revision } = await queueHead(store, queue.key)
    failIf(!permit().mayRead(queue), 'denied')
    if (value === null || value.modRevision === reported?.modRevision) return
    reported = value
    exchange.send({ header: headerOf(store, revision), kv: toKeyValueMessage(value) })
  }
  const fail = (error: unknown): void => {
    stop()
    exchange.end(asEtcdError(error))
  }
  let isWaiting = false
  const pollSoon = (): void => {
    // One read covers all earlier changes; a client that is behind gets only the latest state.
    if (isWaiting || exchange.needsDrain) return
    isWaiting = true
    last = last.then(() => {
      isWaiting = false
      return poll()
    }, fail)
    last.catch(fail)
  }
  const stop = store.watch({
    ...queue,
    onChanges: pollSoon,
    onEnd: () => fail(etcdError('leader-changed')),
  })
  exchange.onDrain = pollSoon
  exchange.onCancel = stop
  pollSoon()
}

export const lockService = (store: EtcdStore): MethodHandler[] => [
  unaryHandler(lockMethods.lock, async ({ name, lease }, context) => {
    const { key, header } = await waitInQueue(store, name, { lease }, context)
    return { header: headerOf(store, header), key }
  }),
  unaryHandler(lockMethods.unlock, async ({ key }) => {
    const remove = { key, end: '', previous: false }
    const { revision } = await done(store, single({ kind: OperationKind.REMOVE, remove }))
    return { header: headerOf(store, revision) }
  }),
]
