/** The lock manager of a file server: answers fcntl(2) and flock(2) of programs on a mounted export. */

import { RpcClient } from '../../../../distributed/rpc/client/client.ts'
import { callOrigin } from '../../../../distributed/rpc/rpcbind/call-origin.ts'
import { rpcbindLookup } from '../../../../distributed/rpc/rpcbind/client.ts'
import type { RpcContext, RpcService } from '../../../../distributed/rpc/stub-types.ts'
import { formatAddress } from '../../../../stack/base/address/address.ts'
import { after, milliseconds } from '../../../../stack/base/time.ts'
import { Timer } from '../../../../stack/base/timers.ts'
import type { SocketHost } from '../../../../stack/socket/host.ts'
import { clientAddress } from '../former-clients.ts'
import { Nfsstat3 } from '../protocol/nfs3-types.ts'
import type { CallTarget, NfsSite } from '../site.ts'
import { HeldLocks, type LockOwner, ownerKey } from './held-locks.ts'
import type { LockingHosts } from './locking-hosts.ts'
import type * as nlm from './nlm-types.ts'
import {
  LockStatus,
  NLM_PROGRAM,
  NLM_V4,
  NlmV4Client,
  type NlmV4Service,
  nlmV4Service,
  STATUS_PROGRAM,
  STATUS_V1,
  StatusV1Client,
  type StatusV1Service,
  statusV1Service,
} from './nlm-types.ts'

/** Grace period after a restart, during which only reclaims are granted, in ms. */
export const GRACE_MS = 30_000
/** Retry interval for waiting requests, in ms. There is no notification when a local program releases a lock. */
const RETRY_MS = 500
/** Deadline of a call to a client, in ms. */
const CALL_MS = 5_000
const WAITING_MAX = 4_096

const STATUS_OF_FAILURE = new Map<Nfsstat3, LockStatus>([
  [Nfsstat3.NFS3ERR_STALE, LockStatus.STALE_FH],
  [Nfsstat3.NFS3ERR_BADHANDLE, LockStatus.STALE_FH],
  [Nfsstat3.NFS3ERR_ROFS, LockStatus.ROFS],
  [Nfsstat3.NFS3ERR_FBIG, LockStatus.FBIG],
  // This status makes clients retry later.
  [Nfsstat3.NFS3ERR_JUKEBOX, LockStatus.DENIED_GRACE_PERIOD],
])

/** A request that is waiting for its lock, or was granted it but whose client does not know yet. */
interface Waiter {
  readonly owner: LockOwner
  readonly request: nlm.TestArgs
  isGranted: boolean
}

export class LockManager implements NlmV4Service, StatusV1Service {
  readonly services: readonly RpcService[] = [nlmV4Service(this), statusV1Service(this)]
  private readonly host: SocketHost
  private readonly site: NfsSite
  private readonly hosts: LockingHosts
  private readonly held = new HeldLocks()
  /** Waiting requests by owner and range, in order of arrival. */
  private readonly waiters = new Map<string, Waiter>()
  private readonly calling = new Set<RpcClient>()
  private readonly retry = new Timer(() => this.grantWaiting())
  private readonly grace = new Timer(() => this.endGrace())
  private isInGrace: boolean
  private isClosed = false

  constructor(host: SocketHost, site: NfsSite, hosts: LockingHosts) {
    this.host = host
    this.site = site
    this.hosts = hosts
    this.isInGrace = hosts.former.length > 0
  }

  /** Notifies the hosts that held locks on the previous server. Call it once they can reach this server. */
  recover(graceMs = GRACE_MS): void {
    if (!this.isInGrace) return
    this.arm(this.grace, graceMs)
    this.hosts.write()
    for (const { address, server } of this.hosts.former)
      void this.call(address, STATUS_PROGRAM, STATUS_V1, client =>
        new StatusV1Client(client).statusNotify(
          { name: server, state: this.hosts.state },
          { timeoutMs: graceMs },
        ),
      )
  }

  /** @param isReplaced - another server has taken over the exports and their list of hosts */
  async close(isReplaced: boolean): Promise<void> {
    this.isClosed = true
    for (const timer of [this.retry, this.grace]) this.host.runtime.timers.cancel(timer)
    for (const client of this.calling) client.close()
    const stored = this.isInGrace || isReplaced ? this.hosts.written : this.forgetIdleHosts()
    for (const owner of this.held.owners.values()) this.held.close(owner)
    await stored
  }

  async test({ cookie, exclusive, lock }: nlm.TestArgs, context: RpcContext): Promise<nlm.TestResult> {
    let holder: nlm.LockHolder | null = null
    const status = await this.withTarget(lock, context, false, target => {
      holder = this.held.test(target, clientAddress(context.peer), lock, exclusive)
      return LockStatus.GRANTED
    })
    const outcome = holder === null ? { status } : { status: LockStatus.DENIED, holder }
    return { cookie, outcome: outcome as nlm.TestOutcome }
  }

  async lock(args: nlm.LockArgs, context: RpcContext): Promise<nlm.LockResult> {
    const { cookie, block, exclusive, lock, reclaim, state } = args
    const address = clientAddress(context.peer)
    const { local } = callOrigin(context)
    const status = await this.withTarget(lock, context, reclaim, async target => {
      const server = local === null ? '' : formatAddress(local).replace(/^::ffff:/, '')
      if (!(await this.hosts.add({ address, server })) || this.isClosed) return LockStatus.DENIED_NOLOCKS
      this.dropEarlierIncarnations(address, lock.callerName, state)
      const owner = this.held.open(target, address, lock, exclusive, state)
      if (owner === null) return LockStatus.DENIED_NOLOCKS
      owner.requests++
      const key = waiterKey(address, lock)
      try {
        if (this.held.set(owner, exclusive ? 'exclusive' : 'shared', lock)) {
          this.stopWaiting(key)
          // An exclusive lock may have become a shared one.
          if (!exclusive) this.grantWaiting()
          return LockStatus.GRANTED
        }
        if (!block) return LockStatus.DENIED
        if (!this.waiters.has(key)) {
          if (this.waiters.size >= WAITING_MAX) return LockStatus.DENIED_NOLOCKS
          owner.waiting++
        }
        this.waiters.set(key, { owner, request: { cookie, exclusive, lock }, isGranted: false })
        this.arm(this.retry, RETRY_MS)
        return LockStatus.BLOCKED
      } finally {
        this.held.closeIfIdle(owner)
      }
    })
    return { cookie, status }
  }

  cancel({ cookie, lock }: nlm.CancelArgs, context: RpcContext): nlm.LockResult {
    if (!this.site.serves(context, lock.handle)) return { cookie, status: LockStatus.FAILED }
    const key = waiterKey(clientAddress(context.peer), lock)
    const waiter = this.waiters.get(key)
    this.stopWaiting(key)
    if (waiter?.isGranted) this.release(waiter.owner, lock)
    return { cookie, status: LockStatus.GRANTED }
  }

  /** Releases a lock without opening the file, which may be gone by now. */
  unlock({ cookie, lock }: nlm.UnlockArgs, context: RpcContext): nlm.LockResult {
    if (!this.site.serves(context, lock.handle)) return { cookie, status: LockStatus.FAILED }
    const address = clientAddress(context.peer)
    this.stopWaiting(waiterKey(address, lock))
    const owner = this.held.owners.get(ownerKey(address, lock))
    if (owner !== undefined && lock.offset < 2n ** 63n) this.release(owner, lock)
    return { cookie, status: LockStatus.GRANTED }
  }

  /** Always denied: a server never waits for a lock. */
  granted({ cookie }: nlm.TestArgs): nlm.LockResult {
    return { cookie, status: LockStatus.DENIED }
  }

  statusNotify({ name, state }: nlm.Restart, context: RpcContext): void {
    if (this.site.serves(context)) this.dropEarlierIncarnations(clientAddress(context.peer), name, state)
  }

  private withTarget(
    { handle }: nlm.RangeLock,
    context: RpcContext,
    isReclaim: boolean,
    action: (target: CallTarget) => Promise<LockStatus> | LockStatus,
  ): Promise<LockStatus> | LockStatus {
    // Accept reclaims only during the grace period: afterwards another client may have held the lock.
    if (isReclaim !== this.isInGrace) return LockStatus.DENIED_GRACE_PERIOD
    return this.site.answer(
      { data: handle },
      context,
      action,
      status => STATUS_OF_FAILURE.get(status) ?? LockStatus.FAILED,
    )
  }

  private release(owner: LockOwner, lock: nlm.RangeLock): void {
    if (this.held.owners.get(owner.key) !== owner) return
    this.held.set(owner, 'none', lock)
    this.held.closeIfIdle(owner)
    this.grantWaiting()
  }

  private stopWaiting(key: string): void {
    const waiter = this.waiters.get(key)
    if (waiter === undefined) return
    this.waiters.delete(key)
    waiter.owner.waiting--
    this.held.closeIfIdle(waiter.owner)
  }

  /** Releases the locks that a host held before it restarted. Its name may come with or without the domain. */
  private dropEarlierIncarnations(address: string, name: string, state: number): void {
    const short = (text: string): string | undefined => text.toLowerCase().split('.')[0]
    const isEarlier = (owner: LockOwner): boolean =>
      owner.state !== state && owner.address === address && short(owner.hostName) === short(name)
    const earlier = [...this.held.owners.values()].filter(isEarlier)
    if (earlier.length === 0) return
    for (const owner of earlier) this.held.close(owner)
    for (const [key, { owner }] of this.waiters) if (isEarlier(owner)) this.waiters.delete(key)
    this.grantWaiting()
  }

  private grantWaiting(): void {
    for (const [key, waiter] of this.waiters) {
      const { owner, request } = waiter
      if (waiter.isGranted) continue
      try {
        waiter.isGranted = this.held.set(owner, request.exclusive ? 'exclusive' : 'shared', request.lock)
      } catch {
        // The client repeats its request after a while, and gets the error then.
        this.stopWaiting(key)
      }
      if (waiter.isGranted) void this.reportGrant(key, waiter)
      else this.arm(this.retry, RETRY_MS)
    }
  }

  /** Notifies a client of its lock. An unreachable client finds out when it repeats its request. */
  private async reportGrant(key: string, waiter: Waiter): Promise<void> {
    const { owner, request } = waiter
    const { requests } = owner
    const reply = await this.call(owner.address, NLM_PROGRAM, NLM_V4, client =>
      new NlmV4Client(client).granted(request),
    )
    if (reply === null || this.isClosed || this.waiters.get(key) !== waiter) return
    this.stopWaiting(key)
    if (reply.status !== LockStatus.GRANTED && owner.requests === requests) this.release(owner, request.lock)
  }

  /** Calls a program on a client, found through the client's rpcbind. @returns null on failure */
  private async call<R>(
    address: string,
    program: number,
    version: number,
    action: (client: RpcClient) => Promise<R>,
  ): Promise<R | null> {
    const lookup = rpcbindLookup(this.host, { address, timeoutMs: CALL_MS })
    const options = { address, program, version, lookup, timeoutMs: CALL_MS }
    const client = await RpcClient.connect(this.host, { ...options, transport: 'udp' }).catch(() => null)
    if (client === null) return null
    this.calling.add(client)
    try {
      return this.isClosed ? null : await action(client)
    } catch {
      return null
    } finally {
      this.calling.delete(client)
      client.close()
    }
  }

  private endGrace(): void {
    this.isInGrace = false
    void this.forgetIdleHosts()
  }

  private forgetIdleHosts(): Promise<void> {
    return this.hosts.retainOnly(new Set([...this.held.owners.values()].map(({ address }) => address)))
  }

  private arm(timer: Timer, ms: number): void {
    const { clock, timers } = this.host.runtime
    if (!this.isClosed) timers.arm(timer, after(clock.now(), milliseconds(ms)))
  }
}

const waiterKey = (address: string, lock: nlm.RangeLock): string =>
  `${lock.offset} ${lock.length} ${ownerKey(address, lock)}`
