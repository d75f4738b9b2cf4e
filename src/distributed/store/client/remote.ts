/** A store on another node, or on several. */
import { backoff, delay } from '../../../stack/base/delay.ts'
import { after, milliseconds, requireTime } from '../../../stack/base/time.ts'
import type { SocketHost } from '../../rpc/index.ts'
import { STORE_PORT } from '../protocol/port.ts'
import { type RefusalReason, StoreRefusal } from '../protocol/refusal.ts'
import type {
  Among,
  AuthCommand,
  Change,
  ChangesRequest,
  GrantRequest,
  Holder,
  StoreStatus,
  StoreV1Client,
  Together,
} from '../protocol/store-types.ts'
import { abortable, signalOptions, stopIfAborted } from './abortable.ts'
import { checkOptions, requireArgument } from './arguments.ts'
import { StoreClient } from './client.ts'
import { AGREE_MS, mixedStores } from './identity.ts'
import { JointCalls } from './joint-calls.ts'
import { LeaderLink } from './leader-link.ts'
import { keyOfEndpoint, type MemberConnection } from './member-connection.ts'
import { SentChanges } from './sent-changes.ts'
import { ETCD_STORE, storeStatus } from './status.ts'
import type { RequestKind } from './unanswered.ts'
import { isUnavailable, throwIfTemporary } from './unavailable.ts'

/** Options of {@link connectStore}. */
export interface StoreConnectOptions {
  /** Address of any member of the store. The client learns the other members from it. */
  readonly address: string
  /** Addresses of further members, used if the first is down. */
  readonly others?: readonly string[]
  /** The store's port. Default: 7379. */
  readonly port?: number
  /** How long the client retries a call while the store is down, in ms. Default: 30 seconds. */
  readonly timeoutMs?: number
  /** Gives up connecting. It has no effect on later calls. */
  readonly signal?: AbortSignal | undefined
}

const TIMEOUT_MS = 30_000
/** Longest pause between attempts of a transaction, in ms. */
const PAUSE_MS_MAX = 256
/** Time added to a watch request's wait to get its call timeout, in ms. */
const REPLY_MARGIN_MS = 10_000

/**
 * Connects to a store that runs on one or more other nodes. The client finds the leader and fails over automatically:
 * see docs/distributed/cluster.md#clients-of-a-replicated-store.
 *
 * The client refreshes its list of members every 2 s, and remembers at most 128 addresses besides those that you gave.
 * While it finds no leader, it resolves names again. Its timeouts follow the round-trip time. After a partition has
 * ended, it works again within 20 s.
 *
 * The client checks the store's ID on every new connection:
 * - If `address` and `others` belong to different stores, connecting fails with `ERR_BAD_CONFIG`. However, if `address`
 *   and a majority of all the addresses belong to one store, the client uses that store, and logs `store.mixed`.
 * - If it can later reach only other stores, a call fails with `ERR_NOT_FOUND` and the reason `other-store`. If the
 *   other store is empty, the call first waits for `timeoutMs`, because a restore may follow.
 * - A store into which a backup is being loaded counts as down. When the client switches to a restored store, changes
 *   that were sent but not answered fail with `mayHaveRun`.
 * @throws RpcError if the store cannot be reached in time
 */
export const connectStore = async (host: SocketHost, options: StoreConnectOptions): Promise<StoreClient> =>
  (
    await abortable(
      options?.signal,
      false,
      () => connectToStore(host, options),
      late => late.abandon(),
    )
  ).client

/** A store client, plus direct access to the store's leader. */
export interface StoreConnection {
  readonly client: StoreClient
  /** Calls the current leader, and retries while there is none. Only for calls that are safe to repeat. */
  readonly callLeader: <T>(action: (api: StoreV1Client) => Promise<T>) => Promise<T>
  /** Disconnects at once. The store's state for this client expires a little later. */
  readonly abandon: () => void
}

/**
 * @param only - id of the only store to use
 * @throws RpcError if the store cannot be reached in time
 */
export async function connectToStore(
  host: SocketHost,
  options: StoreConnectOptions,
  only?: bigint,
): Promise<StoreConnection> {
  checkOptions('connectStore()', options, ['address', 'others', 'port', 'timeoutMs', 'signal'])
  const { address, others = [], port = STORE_PORT, timeoutMs = TIMEOUT_MS } = options
  requireTime('connectStore(): timeoutMs', timeoutMs, 'ms')
  requireArgument(
    typeof address === 'string',
    'connectStore() needs an address',
    'as in { address: "10.77.1.2" }',
  )
  const endpoints = [address, ...others].map(one => ({ address: one, port }))
  const link = await LeaderLink.connect(host, endpoints, only === undefined ? {} : { cluster: only })
  const changes: SentChanges = new SentChanges(host, link, milliseconds(timeoutMs), () => client)
  const { cluster, name } = await firstStatus(host, link, changes, only === undefined, options)
  const withRetries = <T>(
    action: (api: StoreV1Client) => Promise<T>,
    requestKind?: RequestKind,
  ): Promise<T> =>
    changes.retryUntilAvailable(async () => throwIfTemporary(await link.call('answer', action)), requestKind)
  const refusable = refusableCalls(link, changes)
  const calls = {
    txn: (change: Change) => changes.submit(change),
    // Retrying is safe: if a grant's reply was lost, that lease expires by itself.
    grant: (request: GrantRequest) =>
      changes.retryUntilAvailable(async isUnsure => {
        stopIfAborted(request)
        const reply = throwIfTemporary(await link.call('answer', api => api.grant(request)))
        if (isUnsure && !reply.isGranted) throw new StoreRefusal(reply.refusal)
        return reply
      }, 'lease'),
    renew: (holder: Holder) => withRetries(api => api.renew(holder), 'lease'),
    release: (holder: Holder) =>
      changes.retryUntilAvailable(async isUnsure => {
        const refusal = throwIfTemporary(await link.call('answer', api => api.release(holder)))
        // Unless the store knows the outcome, an earlier attempt may have been the end of the lease.
        const isOpen = isUnsure && refusal !== '' && refusal !== ('rolled-back' satisfies RefusalReason)
        return isOpen ? ('release-unknown' satisfies RefusalReason) : refusal
      }, 'lease'),
    revoke: (lease: bigint) => refusable(api => api.revoke(lease), 'lease', 'lease-missing'),
    compact: (revision: bigint) => refusable(api => api.compact(revision), 'compaction', 'compacted'),
    jump: (revision: bigint) => refusable(api => api.jump(revision), 'compaction'),
    predecessors: () => withRetries(api => api.predecessors(), 'read'),
    people: (known: bigint) => withRetries(api => api.people(known), 'read'),
    changePeople: (command: AuthCommand) => refusable(api => api.changePeople(command), 'change'),
    changes: (request: ChangesRequest) => {
      const { waitMs } = request
      const poll = (api: StoreV1Client) => {
        stopIfAborted(request)
        return api.changes(request, {
          timeoutMs: waitMs + REPLY_MARGIN_MS,
          stepsAside: true,
          ...signalOptions(request),
        })
      }
      return changes.reads(async () => throwIfTemporary(await link.call('change', poll)), waitMs)
    },
    status: () => changes.reads(async () => throwIfTemporary(await link.call('answer', api => api.status()))),
    together: (together: Together) => changes.retryUntilLeader(api => api.together(together, { timeoutMs })),
    among: (among: Among) => changes.retryUntilLeader(api => api.among(among, { timeoutMs })),
    joints: new JointCalls(host, link, changes, timeoutMs),
    pause: (attempt: number) => {
      const { runtime } = host
      return delay(runtime, 1 + runtime.random.below(backoff(1, PAUSE_MS_MAX, attempt)))
    },
    isAway: (error: unknown) => host.runtime.gone === null && isUnavailable(error),
    roundTripMs: () => link.roundTripMs,
    onReplaced: (listener: () => void) => {
      link.onReplaced.add(listener)
      return () => void link.onReplaced.delete(listener)
    },
    close: async () => {
      await changes.close()
      link.close()
    },
  }
  const endpoint = { cluster, name, ...link.endpoint }
  link.onReplaced.add(() => Object.assign(endpoint, { cluster: link.cluster, ...link.endpoint }))
  const client: StoreClient = new StoreClient(calls, endpoint)
  return { client, callLeader: withRetries, abandon: () => link.close() }
}

/**
 * For calls that answer with a refusal, or with none. After an attempt that may have taken effect, the refusal
 * `ifRepeated` means that the call is done, and any other leaves its outcome unknown.
 */
const refusableCalls =
  (link: LeaderLink, changes: SentChanges) =>
  (
    action: (api: StoreV1Client) => Promise<string>,
    requestKind: RequestKind,
    ifRepeated?: RefusalReason,
  ): Promise<string> =>
    changes.retryUntilAvailable(async isUnsure => {
      const reply = throwIfTemporary(await link.call('answer', action))
      if (reply === '' || !isUnsure) return reply
      const refusal = new StoreRefusal(reply)
      if (refusal.reason === ifRepeated) return ''
      throw refusal
    }, requestKind)

/**
 * @param comparesGiven - whether the given addresses must name one store
 * @throws RpcError if there is no store; no connection stays open then
 */
async function firstStatus(
  host: SocketHost,
  link: LeaderLink,
  changes: SentChanges,
  comparesGiven: boolean,
  options: StoreConnectOptions,
): Promise<StoreStatus> {
  try {
    const first = await changes.reads(async () => {
      stopIfAborted(options)
      const status = await link.call('answer', storeStatus)
      if (status.cluster === 0n) throw new StoreRefusal(link.isWaiting ? 'waiting' : 'not-leader')
      link.pinCluster(status.cluster)
      // A node in front of etcd that is too old to have this procedure could apply a repeated change twice.
      if (status.name === ETCD_STORE) await link.call('answer', api => api.predecessors())
      return status
    })
    if (comparesGiven) await checkGivenAddresses(host, link)
    return first
  } catch (error) {
    link.close()
    throw error
  }
}

/** Interval between queries to the addresses that have not answered, in ms. */
const RETRY_MS = 4

/**
 * Checks that the addresses which a program gives name one store. An address that serves another store is only logged
 * if it is not the first one, and most of the addresses are those of the link's store.
 * @throws StackError `ERR_BAD_CONFIG`
 */
async function checkGivenAddresses({ runtime }: SocketHost, link: LeaderLink): Promise<void> {
  const { seeds: given } = link
  const isOwn = (connection: MemberConnection): boolean =>
    connection.foreign === null &&
    (connection.isMember ||
      link.endpoints.some(endpoint => keyOfEndpoint(endpoint) === keyOfEndpoint(connection.endpoint)))
  const isMajorityOwn = (): boolean => 2 * given.filter(isOwn).length > given.length
  const isSettled = (): boolean =>
    given.every(connection => isOwn(connection) || connection.isRefused || connection.missedAt !== null) ||
    (isOwn(given[0]!) && isMajorityOwn())
  const deadline = after(runtime.clock.now(), milliseconds(Math.max(AGREE_MS, 6 * link.roundTripMs)))
  while (!isSettled() && runtime.clock.now() < deadline) {
    for (const connection of given) if (!isOwn(connection)) void connection.poll()
    await delay(runtime, RETRY_MS)
  }
  const other = given.find(connection => connection.foreign !== null)
  if (other === undefined) return
  const error = mixedStores(link.endpoint, other.endpoint)
  if (other === given[0] || !isMajorityOwn()) throw error
  runtime.event('warn', 'store.mixed', `${error.message}: the first is used`)
}
