/**
 * Sends a command's calls to a store, or to its leader if it is replicated. Uses a node's stack or this machine's
 * sockets. The procedures for members can go to the group of a state machine instead.
 */

import { setTimeout as delay } from 'node:timers/promises'
import type { RpcCaller, RpcProcedure } from '../../../../distributed/rpc/stub-types.ts'
import { asOldPeerError } from '../../../../distributed/rpc/unknown-procedure.ts'
import type { LeaderCaller } from '../../../../distributed/store/client/group.ts'
import { asNotRun } from '../../../../distributed/store/client/unanswered.ts'
import { isNotLeading, isUnavailable } from '../../../../distributed/store/client/unavailable.ts'
import {
  type Change,
  type MemberInfo,
  StoreV1Client,
  storeV1Procedures,
} from '../../../../distributed/store/protocol/store-types.ts'
import { diskProcedures } from '../../../../distributed/store/replication/disk-report.ts'
import type { GroupApiOf } from '../../../../distributed/store/replication/group-api.ts'
import { isReadOnly } from '../../../../distributed/store/state/execute.ts'
import type { ControlClient } from '../../../../node/control/client.ts'
import { isLoopback, parseAddress } from '../../../../stack/base/address/address.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { PeerTooOldError } from '../../../../stack/base/too-old.ts'
import type { CommandHost } from '../../../../tools/cli/output.ts'
import { chooseEndpoint, STAGGER_MS } from './choose-endpoint.ts'
import { leaderCaller } from './leader-caller.ts'
import { CALL_MS, type NodeService, throughNode, UnansweredCall } from './node-calls.ts'
import { Misdirected, PinnedStore } from './pinned-store.ts'
import { type StoreAddress, throughKernel } from './store-address.ts'

/** Timeout in ms of a watch call. Longer than the time for which the store holds a watch open. */
const WATCH_MS = 45_000
/** Pause between two queries for the leader, and the total time for which they are repeated, in ms. */
const PAUSE_MS = 100
const LEADERLESS_MS = 5_000
/** Interval between queries for the leader while a watch waits for changes, and the timeout of each. */
const POLL_MS = 1_000
const POLL_TIMEOUT_MS = 3_000
/** Shorter timeout in ms for a renewal if other members are known, so that a ten-second lease survives the failover. */
const RENEWAL_TIMEOUT_MS = 1_000

/** What differs between the groups that a command can call. */
export interface CalledGroup extends Pick<NodeService, 'name' | 'hint' | 'timeoutMs'> {
  readonly leader: typeof storeV1Procedures.leader
  readonly apiOf: GroupApiOf
}

const STORE: CalledGroup = {
  leader: storeV1Procedures.leader,
  apiOf: rpc => new StoreV1Client(rpc),
  name: 'store',
  hint: 'a node has a store if its file has services: {store: {directory: DIRECTORY}}; with "replicated: true" there, several nodes replicate one',
  timeoutMs: (procedure: string) => (procedure === storeV1Procedures.changes.name ? WATCH_MS : undefined),
}

/** Where to reach the store: through a named node, or at member addresses, some of which may be down. */
export type StoreTarget = { readonly port: number; readonly group?: CalledGroup | undefined } & (
  | { readonly node: string; readonly hint?: string }
  | { readonly addresses: readonly (string | StoreAddress)[]; readonly hint: string }
)

export class NodeStoreCaller implements RpcCaller {
  private readonly control: ControlClient | null
  private readonly signal: AbortSignal
  private readonly env: CommandHost['env']
  private readonly endpoints: readonly NodeService[]
  /** The member that is asked first: the named node, or the first listed member that answered. */
  private seed: NodeService
  /** Whether one of several members has answered. */
  private hasSeed: boolean
  /** The leader as of the last query; null means `home`. */
  private leader: NodeService | null = null
  private readonly group: CalledGroup
  private readonly pinned = new PinnedStore()
  /** Duration of a call with its connection, in ms. One slow call at most doubles it. */
  private callMs = 0

  /**
   * @param control - control client of the node that makes the calls; null to use this machine's sockets
   * @param env - names the user's ticket, for calls from this machine's sockets
   */
  constructor(
    control: ControlClient | null,
    target: StoreTarget,
    signal: AbortSignal,
    env: CommandHost['env'] = {},
  ) {
    this.env = env
    this.control = control
    this.signal = signal
    this.group = target.group ?? STORE
    this.endpoints =
      'addresses' in target
        ? target.addresses.map(one => ({
            ...this.group,
            hint: target.group?.hint ?? target.hint,
            ...(typeof one === 'string' ? { address: one, port: target.port } : one),
          }))
        : [{ ...this.group, ...target }]
    this.seed = this.endpoints[0]!
    this.hasSeed = this.endpoints.length === 1
  }

  async call<A, R>(procedure: RpcProcedure<A, R>, value: A): Promise<R> {
    try {
      return await this.atLeader(procedure, value)
    } catch (cause) {
      const { name, address, node = 'this node' } = this.leader ?? this.seed
      const error = asOldPeerError(cause, `the ${name} at ${address ?? node}`)
      if (error instanceof PeerTooOldError) throw error
      if (!changesStore(procedure, value)) throw asNotRun(error)
      if (!(error instanceof UnansweredCall && error.mayHaveRun)) throw error
      const hint = `the change may have been done: read what it changes before you repeat it${error.hint ? `; ${error.hint}` : ''}`
      throw new UnansweredCall(error.code, error.message, { cause: error, hint })
    }
  }

  private async atLeader<A, R>(procedure: RpcProcedure<A, R>, value: A): Promise<R> {
    for (let end: number | null = null, left = this.endpoints.length; ; left--) {
      try {
        const reply = await this.once(procedure, value)
        end ??= performance.now() + LEADERLESS_MS
        if (!isNotLeading(reply) || performance.now() >= end) return reply
      } catch (error) {
        this.resume(error, isRepeatable(procedure), left > 0)
      }
      await this.backOff()
    }
  }

  /**
   * Prepares a retry after a failed call: forgets an unreachable leader, since another member may lead by now.
   * @param mayRepeat - also retry a call that was already sent
   * @param mayMove - another member may replace `home`
   * @throws `error` if the call cannot be retried
   */
  private resume(error: unknown, mayRepeat: boolean, mayMove: boolean): void {
    const isFinal = error instanceof UnansweredCall && !mayRepeat
    if (isFinal || !isUnavailable(error) || this.signal.aborted) throw error
    if (this.leader === null) {
      if (!mayMove || this.endpoints.length === 1) throw error
      this.hasSeed = false
    }
    this.leader = null
  }

  /** For callers that follow the leader themselves. */
  get link(): LeaderCaller {
    return this.linkWith(this.group.apiOf)
  }

  /** Like {@link link}, with another client of the group's RPC program. */
  linkWith<Api>(apiOf: (rpc: RpcCaller) => Api) {
    const api = apiOf({ call: this.once.bind(this) })
    return {
      call: <T>(_waitsFor: string, action: (api: Api) => Promise<T>) => action(api),
      backOff: () => this.backOff(),
      nowMs: () => performance.now(),
      close: () => {},
    }
  }

  /**
   * True if a member replies, also with a denial. It gets only {@link POLL_TIMEOUT_MS} if the member that listed it, which knows
   * their round trip, finds it silent.
   */
  isReachable({ address, port, silent }: MemberInfo): Promise<boolean> {
    return this.at({ ...this.group, address, port }, this.timeoutSignal(silent ? POLL_TIMEOUT_MS : CALL_MS))
      .call(this.group.leader, undefined)
      .then(
        () => true,
        error => error instanceof StackError && error.code === 'ERR_ACCESS',
      )
  }

  /** False too if the member does not answer soon, or is too old to tell. */
  hasHungDisk({ address, port }: MemberInfo): Promise<boolean> {
    return this.at({ ...this.group, address, port }, this.timeoutSignal(POLL_MS))
      .call(diskProcedures.hangs, undefined)
      .catch(() => false)
  }

  private async backOff(): Promise<void> {
    const leader = () => this.once(this.group.leader, undefined)
    const { address, port } = await leader().catch(error => {
      this.resume(error, true, true)
      return leader()
    })
    if (address !== '' && address !== this.leader?.address) {
      const named = { ...this.group, address, port }
      this.leader = this.isIndirect(address) ? await this.routeTo(named) : named
      if (this.leader !== null) return
    }
    // Forget the cached leader and ask `home` next: a member that was removed never learns the new leader.
    if (address === '') this.leader = null
    await delay(PAUSE_MS)
  }

  /** Whether `home` is not a member's own address, but may be a published port or a tunnel. */
  private isIndirect(leader: string): boolean {
    const { address, port } = this.seed
    if (this.control !== null || address === undefined) return false
    if (isOnLoopback(address)) return !isOnLoopback(leader)
    return parseAddress(address) !== null && this.pinned.lacks({ address, port })
  }

  private routeTo(leader: NodeService): Promise<NodeService | null> {
    return leaderCaller({
      ...{ leader, endpoints: this.endpoints, preferred: this.seed, signal: this.signal },
      limitMs: Math.max(LEADERLESS_MS, 2 * this.callMs),
      members: (endpoint, signal) => this.group.apiOf(this.at(endpoint, signal)).members(),
    })
  }

  /** Aborts after `ms`, or later if the store is so far away that calls take about as long. */
  private timeoutSignal(ms: number): AbortSignal {
    return AbortSignal.timeout(Math.ceil(Math.max(ms, 2 * this.callMs)))
  }

  private at(endpoint: NodeService, until: AbortSignal): RpcCaller {
    return this.through(this.group === STORE ? this.pinned.withStoreCheck(endpoint) : endpoint, until)
  }

  private through(endpoint: NodeService, until: AbortSignal): RpcCaller {
    const signal = AbortSignal.any([this.signal, until])
    return this.control === null
      ? throughKernel(endpoint, signal, this.env)
      : throughNode(this.control, endpoint, signal)
  }

  /** Selects the store, and its first member that answers. */
  private async choose(): Promise<void> {
    const chosen = new AbortController()
    try {
      const { endpoint, found } = await chooseEndpoint(
        this.endpoints.map(endpoint => ({ ...endpoint, address: endpoint.address! })),
        (endpoint, onFound) =>
          this.through({ ...endpoint, store: { cluster: 0n, onFound } }, chosen.signal).call(
            storeV1Procedures.leader,
            undefined,
          ),
      )
      if (found !== null) this.pinned.withStoreCheck(endpoint).store!.onFound(found)
      this.seed = endpoint
      this.hasSeed = true
    } finally {
      chosen.abort()
    }
  }

  /** Selects the first member that answers, so that later calls do not wait for one that is down. */
  private async find(): Promise<void> {
    const found = new AbortController()
    const replies = this.endpoints.map(async (endpoint, index) => {
      await delay(index * STAGGER_MS, undefined, { signal: found.signal })
      await this.at(endpoint, found.signal).call(this.group.leader, undefined)
      return endpoint
    })
    try {
      this.seed = await Promise.any(replies)
      this.hasSeed = true
    } catch (error) {
      const { errors } = error as AggregateError
      throw errors.find(one => one instanceof Misdirected) ?? errors[0]
    } finally {
      found.abort()
    }
  }

  /** Sends a call at most once. If it meets another store, it is not sent there, and the own one is searched. */
  private async once<A, R>(procedure: RpcProcedure<A, R>, value: A): Promise<R> {
    const startedAt = performance.now()
    try {
      const reply = await this.send(procedure, value)
      this.callMs = Math.min(performance.now() - startedAt, 2 * this.callMs || CALL_MS)
      return reply
    } catch (error) {
      if (!(error instanceof Misdirected)) throw error
    }
    const searched = new AbortController()
    try {
      this.seed = await this.pinned.search(this.endpoints, endpoint =>
        this.through(endpoint, searched.signal),
      )
    } finally {
      searched.abort()
    }
    this.hasSeed = true
    this.leader = null
    return this.send(procedure, value)
  }

  private async send<A, R>(procedure: RpcProcedure<A, R>, value: A): Promise<R> {
    if (!this.hasSeed) await (this.pinned.isKnown || this.group !== STORE ? this.find() : this.choose())
    const endpoint = this.leader ?? this.seed
    const leave = new AbortController()
    const caller = this.at(endpoint, leave.signal)
    if (!isRepeatable(procedure) || endpoint.address === undefined) return caller.call(procedure, value)
    const isRenewal = procedure.name === storeV1Procedures.renew.name
    const pollTimer = setInterval(() => void this.pollLeader(endpoint, leave, isRenewal), POLL_MS)
    try {
      return await caller.call(procedure, value)
    } catch (error) {
      throw leave.signal.aborted ? leave.signal.reason : error
    } finally {
      clearInterval(pollTimer)
    }
  }

  /**
   * Asks `home` whether another member leads. To a waiting call, a dead or disconnected leader looks the same as a
   * leader with nothing to report.
   */
  private async pollLeader(endpoint: NodeService, leave: AbortController, isRenewal: boolean): Promise<void> {
    const { seed: home } = this
    const isOnlyEndpoint = this.endpoints.length === 1
    const reported = await this.at(
      home,
      this.timeoutSignal(isRenewal && !isOnlyEndpoint ? RENEWAL_TIMEOUT_MS : POLL_TIMEOUT_MS),
    )
      .call(storeV1Procedures.leader, undefined)
      .catch(error => {
        if (home === endpoint && isOnlyEndpoint && error instanceof StackError && error.code === 'ERR_ACCESS')
          leave.abort(error)
        return null
      })
    if (reported === null && !isOnlyEndpoint) this.hasSeed = false
    if (reported === null && (home === endpoint || !isOnlyEndpoint))
      leave.abort(
        new StackError('ERR_CONN_ABORTED', `the ${this.group.name} does not answer`, { hint: home.hint }),
      )
    else if (reported !== null && home !== endpoint && reported.address !== endpoint.address)
      leave.abort(new StackError('ERR_CONN_ABORTED', 'another member leads'))
  }
}

function isOnLoopback(host: string): boolean {
  const address = parseAddress(host)
  return address === null ? host === 'localhost' : isLoopback(address)
}

const READS: ReadonlySet<string> = new Set(
  (
    [
      'changes',
      'status',
      'leader',
      'members',
      'leases',
      'openTxns',
      'people',
      'predecessors',
      'savepoints',
    ] as const
  ).map(name => storeV1Procedures[name].name),
)

export const changesStore = ({ name }: { readonly name: string }, value: unknown): boolean =>
  name === storeV1Procedures.txn.name ? !isReadOnly((value as Change).txn) : !READS.has(name)

/** Whether a call may be retried on the next member if this one is unresponsive or no longer leads. */
const isRepeatable = ({ name }: { readonly name: string }): boolean =>
  name === storeV1Procedures.changes.name || name === storeV1Procedures.renew.name
