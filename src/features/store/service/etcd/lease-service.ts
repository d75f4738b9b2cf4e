/** etcd's Lease service. Times are in seconds. */

import { type MethodHandler, streamingHandler, unaryHandler } from '../../../../distributed/grpc/exchange.ts'
import type { TimedLease } from '../../../../distributed/store/server/leases-by-id.ts'
import { asEtcdError, failIf } from './errors.ts'
import type { EtcdStore } from './etcd-store.ts'
import { leaseMethods } from './messages/lease.ts'
import { headerOf } from './responses.ts'

/** Minimum TTL, as in etcd, so that a lease outlasts an election. */
const TTL_SECONDS_MIN = 2n
const TTL_SECONDS_MAX = 9_000_000_000n

const inSeconds = (ms: number): bigint => BigInt(Math.floor(ms / 1_000))

async function leaseTimeToLive(store: EtcdStore, id: bigint): Promise<TimedLease | null> {
  try {
    return await store.timeToLive(id)
  } catch (error) {
    throw asEtcdError(error)
  }
}

export function leaseService(store: EtcdStore): MethodHandler[] {
  return [
    unaryHandler(leaseMethods.grant, async ({ ttl: requestedTtl, id }) => {
      failIf(requestedTtl > TTL_SECONDS_MAX, 'ttl-too-large')
      const ttl = requestedTtl < TTL_SECONDS_MIN ? TTL_SECONDS_MIN : requestedTtl
      try {
        return { id: await store.grant(Number(ttl) * 1_000, id), ttl, header: headerOf(store) }
      } catch (error) {
        throw asEtcdError(error)
      }
    }),
    unaryHandler(leaseMethods.revoke, async ({ id }) => {
      try {
        await store.revoke(id)
      } catch (error) {
        throw asEtcdError(error)
      }
      return { header: headerOf(store) }
    }),
    streamingHandler(leaseMethods.keepAlive, exchange => {
      let inFlight = 0
      let hasAll = false
      const check = (): void => {
        if (hasAll && inFlight === 0) exchange.end(null)
      }
      exchange.onRequest = ({ id }) => {
        // A lease that has ended has a TTL of 0.
        const answer = (leftMs: number | null): void =>
          exchange.send({ header: headerOf(store), id, ttl: inSeconds(leftMs ?? 0) })
        const fail = (error: unknown): void => exchange.end(asEtcdError(error))
        try {
          const renewed = store.renew(id)
          if (!(renewed instanceof Promise)) return answer(renewed)
          inFlight++
          renewed
            .then(answer)
            .catch(fail)
            .finally(() => {
              inFlight--
              check()
            })
        } catch (error) {
          fail(error)
        }
      }
      exchange.onRequestsEnd = () => {
        hasAll = true
        check()
      }
    }),
    unaryHandler(leaseMethods.timeToLive, async ({ id, keys }) => {
      const seen = await leaseTimeToLive(store, id)
      const header = headerOf(store)
      if (seen === null) return { header, id, ttl: -1n }
      return {
        header,
        id,
        ttl: inSeconds(seen.leftMs),
        grantedTtl: inSeconds(seen.ttlMs),
        keys: keys ? [...seen.keys].sort() : [],
      }
    }),
    unaryHandler(leaseMethods.leases, () => ({
      header: headerOf(store),
      leases: store.leases.map(id => ({ id })),
    })),
  ]
}
