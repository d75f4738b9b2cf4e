/**
 * Leases on etcd. An etcd lease lasts whole seconds and has no cookie, so our cookie is kept in a key attached to the
 * lease. A change can then be made conditional on the cookie.
 */

import { make } from '../../../../distributed/protobuf/fields.ts'
import { refuseIf, StoreRefusal } from '../../../../distributed/store/protocol/refusal.ts'
import {
  COOKIE_BYTES,
  type Grant,
  type GrantRequest,
  type Holder,
  type LeaseSummary,
  type LeasesReply,
  LISTED_LEASES,
} from '../../../../distributed/store/protocol/store-types.ts'
import { reportedKeys } from '../../../../distributed/store/server/reported-keys.ts'
import type { Random } from '../../../../stack/base/prng.ts'
import { kvMethods, putRequest } from '../etcd/messages/kv.ts'
import {
  leaseGrantRequest,
  leaseKeepAliveRequest,
  leaseMethods,
  leaseRevokeRequest,
  leaseTimeToLiveRequest,
} from '../etcd/messages/lease.ts'
import type { EtcdLink } from './link.ts'
import { etcdRefusal } from './refusals.ts'
import { holderKey, toEtcdRange } from './reserved.ts'
import type { Transactions } from './transactions.ts'

const SECOND_MS = 1_000
const TTL_MS_MAX = 9_000_000_000_000
/** Maximum number of leases queried concurrently. */
const CONCURRENT_QUERIES = 32

export class EtcdLeases {
  private readonly link: EtcdLink
  private readonly transactions: Transactions
  private readonly random: Random

  /** @param random - must be unpredictable */
  constructor(link: EtcdLink, transactions: Transactions, random: Random) {
    this.link = link
    this.transactions = transactions
    this.random = random
  }

  /** Grants a lease. If etcd's response is lost, the unused lease expires by itself. @throws StoreRefusal */
  async grant({ ttlMs, savepoint }: GrantRequest): Promise<Grant> {
    refuseIf(savepoint, 'etcd-savepoint')
    refuseIf(!(ttlMs >= 1 && ttlMs <= TTL_MS_MAX), 'ttl-range')
    const wanted = make(leaseGrantRequest, { ttl: BigInt(Math.ceil(ttlMs / SECOND_MS)) })
    const { id: lease, ttl } = await this.link.call(leaseMethods.grant, wanted)
    const cookie = Uint8Array.from({ length: COOKIE_BYTES }, () => this.random.below(256))
    await this.link.call(kvMethods.put, make(putRequest, { key: holderKey(lease), value: cookie, lease }))
    return { lease, ttlMs: Number(ttl) * SECOND_MS, cookie, savepoint }
  }

  /** @returns the remaining time in ms; 0 if the lease has expired */
  async renew(holder: Holder): Promise<number> {
    if (!(await this.transactions.holds(holder))) return 0
    const { ttl } = await this.link.call(
      leaseMethods.keepAlive,
      make(leaseKeepAliveRequest, { id: holder.lease }),
    )
    return Number(ttl) * SECOND_MS
  }

  /** @throws StoreRefusal `lease-lost` */
  async release(holder: Holder): Promise<void> {
    refuseIf(!(await this.transactions.holds(holder)), 'lease-lost')
    await this.revoke(holder.lease)
  }

  /** @throws StoreRefusal `lease-missing` */
  async revoke(id: bigint): Promise<void> {
    const reply = await this.link.request(leaseMethods.revoke, () => make(leaseRevokeRequest, { id }))
    if (reply.isDone) return
    const refusal = etcdRefusal(reply.error)
    const isMissing = refusal instanceof StoreRefusal && refusal.reason === 'lease-missing'
    if (!(isMissing && reply.mayHaveRun)) throw refusal
  }

  async count(): Promise<number> {
    return (await this.link.call(leaseMethods.leases, {})).leases.length
  }

  /** The leases that have keys, for display. */
  async describe(): Promise<LeasesReply> {
    const { leases: all } = await this.link.call(leaseMethods.leases, {})
    const leases: LeaseSummary[] = []
    for (let at = 0; at < all.length && leases.length < LISTED_LEASES; at += CONCURRENT_QUERIES) {
      const some = await Promise.all(
        all.slice(at, at + CONCURRENT_QUERIES).map(({ id }) => this.timeToLive(id)),
      )
      leases.push(...some.filter(({ keyCount }) => keyCount > 0).slice(0, LISTED_LEASES - leases.length))
    }
    return { leases, others: all.length - leases.length }
  }

  async timeToLive(id: bigint): Promise<LeaseSummary> {
    const request = make(leaseTimeToLiveRequest, { id, keys: true })
    const { ttl, grantedTtl, keys } = await this.link.call(leaseMethods.timeToLive, request)
    return {
      lease: id,
      ttlMs: Number(grantedTtl) * SECOND_MS,
      leftMs: Math.max(0, Number(ttl)) * SECOND_MS,
      ...reportedKeys(new Set(keys.filter(key => key < toEtcdRange('\0', '\0').rangeEnd))),
    }
  }
}
