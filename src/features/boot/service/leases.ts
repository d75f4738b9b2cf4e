/** The addresses of one subnet, and their leases (RFC 2131 §4.3). A core without I/O; times are in ms since 1970. */
import {
  isHostIn,
  parseAddressWord,
  parsePoolRange,
  parseWordPrefix,
  type SubnetConfig,
  type WordPrefix,
} from './settings.ts'

/** Time for which an offered address is reserved, in ms. */
const OFFER_MS = 60_000
/** Time for which a declined address is not offered, in ms. */
const DECLINED_MS = 600_000

export interface AddressLease {
  readonly address: number
  /** The holder, or the client that declined the address. */
  readonly mac: string
  readonly state: 'offered' | 'bound' | 'declined'
  /** A lease stays in the table after its end, so that its holder gets the same address again. */
  readonly untilMs: number
  readonly hostName: string
}

/**
 * A client is known by its hardware address alone: firmware, iPXE and the kernel of one machine send different client
 * identifiers. The table has at most one entry for each address of the pool and each fixed address.
 */
export class SubnetLeases {
  readonly config: SubnetConfig
  readonly prefix: WordPrefix
  readonly byAddress = new Map<number, AddressLease>()
  /** Number of changes that must be saved. */
  changes = 0
  private readonly byMac = new Map<string, AddressLease>()
  readonly fixed: ReadonlyMap<string, number>
  /** Addresses that the pool skips. */
  private readonly reserved: Set<number>
  private readonly pool: ReturnType<typeof parsePoolRange>

  /** @param fixed - addresses by MAC @param saved - of all subnets, as `fixed` */
  constructor(config: SubnetConfig, fixed: ReadonlyMap<string, number>, saved: readonly AddressLease[]) {
    this.config = config
    this.prefix = parseWordPrefix(config.subnet)!
    this.pool = parsePoolRange(config.pool)
    this.fixed = new Map([...fixed].filter(([, address]) => isHostIn(this.prefix, address)))
    this.reserved = new Set([
      ...this.fixed.values(),
      ...[config.router, ...config.dns].map(one => parseAddressWord(one)),
    ])
    for (const lease of saved) if (isHostIn(this.prefix, lease.address)) this.insert(lease)
  }

  /** Keeps an address of the server or of a relay out of the pool. */
  reserve(address: number): void {
    if (this.isInRange(address)) this.reserved.add(address)
  }

  isInRange(address: number): boolean {
    return (address - this.pool.first) >>> 0 < this.pool.count
  }

  hasClient(mac: string): boolean {
    return this.byMac.has(mac) || this.fixed.has(mac)
  }

  /** True if the client has a fixed address that no other client holds. Otherwise it gets one from a pool. */
  hasFixedAddress(mac: string, nowMs: number): boolean {
    return this.fixed.has(mac) && this.isFreeFor(mac, this.fixed.get(mac)!, nowMs)
  }

  mayLease(mac: string, address: number, nowMs: number): boolean {
    if (this.hasFixedAddress(mac, nowMs)) return address === this.fixed.get(mac)
    return this.isInRange(address) && !this.reserved.has(address) && this.isFreeFor(mac, address, nowMs)
  }

  private isFreeFor(mac: string, address: number, nowMs: number): boolean {
    const lease = this.byAddress.get(address)
    return lease === undefined || lease.untilMs <= nowMs || lease === this.byMac.get(mac)
  }

  /** Reserves an address for a client. @returns 0 if none is free */
  offer(mac: string, requested: number, nowMs: number): number {
    const own = this.byMac.get(mac)
    const preferred = [
      this.fixed.get(mac),
      own?.address,
      this.byAddress.has(requested) ? undefined : requested,
    ]
    const address =
      preferred.find(one => one !== undefined && this.mayLease(mac, one, nowMs)) ??
      this.longestFree(mac, nowMs)
    if (address === 0 || (own?.address === address && own.untilMs >= nowMs + OFFER_MS)) return address
    const state = own?.address === address ? own.state : 'offered'
    this.insert({ address, mac, state, untilMs: nowMs + OFFER_MS, hostName: own?.hostName ?? '' })
    return address
  }

  /** Prefers an address that no client has had, so that absent machines keep theirs for as long as possible. */
  private longestFree(mac: string, nowMs: number): number {
    let oldest: AddressLease | null = null
    for (let i = 0; i < this.pool.count; i++) {
      const address = (this.pool.first + i) | 0
      if (!this.mayLease(mac, address, nowMs)) continue
      const lease = this.byAddress.get(address)
      if (lease === undefined || lease.state === 'offered') return address
      if (oldest === null || lease.untilMs < oldest.untilMs) oldest = lease
    }
    return oldest?.address ?? 0
  }

  /** The caller has checked {@link mayLease}. */
  bind(mac: string, address: number, hostName: string, nowMs: number): void {
    this.insert({ address, mac, state: 'bound', untilMs: nowMs + this.config.lease, hostName })
    this.changes++
  }

  /** Frees the offer to a client that chose another server. */
  withdraw(mac: string): void {
    const own = this.byMac.get(mac)
    if (own?.state === 'offered') this.remove(own)
  }

  /** Ends a lease at its holder's request. @returns false if the client does not have this address */
  end(mac: string, address: number, reason: 'released' | 'declined', nowMs: number): boolean {
    const own = this.byMac.get(mac)
    if (own?.address !== address) return false
    this.insert(
      reason === 'released'
        ? { ...own, untilMs: nowMs }
        : { ...own, state: reason, untilMs: nowMs + DECLINED_MS },
    )
    this.changes++
    return true
  }

  /**
   * Follows a step of the clock, so that each lease keeps the time that it had left. A lease that was loaded under the
   * wrong clock keeps no more than it can have been given.
   */
  onClockStep(stepMs: number, nowMs: number): void {
    for (const lease of [...this.byAddress.values()]) {
      const longestMs = { offered: OFFER_MS, bound: this.config.lease, declined: DECLINED_MS }[lease.state]
      this.insert({ ...lease, untilMs: Math.min(lease.untilMs + stepMs, nowMs + longestMs) })
    }
    this.changes++
  }

  private insert(lease: AddressLease): void {
    const isHeld = lease.state !== 'declined'
    this.remove(this.byAddress.get(lease.address))
    if (isHeld) this.remove(this.byMac.get(lease.mac))
    if (isHeld) this.byMac.set(lease.mac, lease)
    this.byAddress.set(lease.address, lease)
  }

  private remove(lease: AddressLease | undefined): void {
    if (lease === undefined) return
    this.byAddress.delete(lease.address)
    if (this.byMac.get(lease.mac) === lease) this.byMac.delete(lease.mac)
  }
}
