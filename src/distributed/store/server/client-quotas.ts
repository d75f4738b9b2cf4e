/** Counts what each client of a store holds against its limits. */
import type { RefusalReason } from '../protocol/refusal.ts'
import type { ClientLimits } from './client-limits.ts'

const REFUSED = {
  requests: 'requests-limit',
  bytes: 'bytes-limit',
  transactions: 'transactions-limit',
  watches: 'watches-limit',
  leases: 'leases-limit',
} as const satisfies Record<keyof ClientLimits, RefusalReason>

type QuotaUsage = Record<keyof ClientLimits, number>

export class ClientQuotas {
  readonly limits: ClientLimits
  private readonly clients = new Map<string, QuotaUsage>()
  /** The client that holds each lease. */
  private readonly holders = new Map<bigint, string>()

  constructor(limits: ClientLimits) {
    this.limits = limits
  }

  /**
   * Reserves amounts under several limits, all or nothing.
   * @returns the refusal for the exceeded limit; null on success
   */
  acquire(client: string, wanted: Partial<QuotaUsage>): RefusalReason | null {
    const held = this.usageOf(client)
    const names = Object.keys(wanted) as (keyof QuotaUsage)[]
    const full = names.find(name => held[name] + wanted[name]! > this.limits[name])
    if (full !== undefined) return REFUSED[full]
    for (const name of names) held[name] += wanted[name]!
    this.clients.set(client, held)
    return null
  }

  release(client: string, taken: Partial<QuotaUsage>): void {
    const held = this.clients.get(client)!
    for (const name of Object.keys(taken) as (keyof QuotaUsage)[]) held[name] -= taken[name]!
    this.dropIfUnused(client, held)
  }

  /** Fast path of {@link acquire}, for one request. */
  acquireRequest(client: string, bytes: number): RefusalReason | null {
    const held = this.usageOf(client)
    const { limits } = this
    if (held.requests >= limits.requests) return REFUSED.requests
    if (held.bytes + bytes > limits.bytes) return REFUSED.bytes
    if (held.requests === 0) this.clients.set(client, held)
    held.requests++
    held.bytes += bytes
    return null
  }

  releaseRequest(client: string, bytes: number): void {
    const held = this.clients.get(client)!
    held.requests--
    held.bytes -= bytes
    if (held.requests === 0) this.dropIfUnused(client, held)
  }

  private dropIfUnused(client: string, held: QuotaUsage): void {
    if (Object.values(held).every(count => count === 0)) this.clients.delete(client)
  }

  /** Records which client holds a lease. Its quota was already reserved with `acquire`. */
  setHolder(client: string, lease: bigint): void {
    this.holders.set(lease, client)
  }

  /** Counts a renewed lease that was granted before the store started. It is never refused, even over the limit. */
  adopt(client: string, lease: bigint): void {
    const held = this.usageOf(client)
    held.leases++
    this.clients.set(client, held)
    this.setHolder(client, lease)
  }

  private usageOf(client: string): QuotaUsage {
    return this.clients.get(client) ?? { requests: 0, bytes: 0, transactions: 0, watches: 0, leases: 0 }
  }

  isHeld(lease: bigint): boolean {
    return this.holders.has(lease)
  }

  /** Releases the quota of a lease that has ended. */
  releaseLease(lease: bigint): void {
    const client = this.holders.get(lease)
    if (client === undefined) return
    this.holders.delete(lease)
    this.release(client, { leases: 1 })
  }
}
