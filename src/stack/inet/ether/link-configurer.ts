import type { Mblk } from '../../streams/mblk/mblk.ts'
import type { DhcpReply } from '../wire/dhcp.ts'

/** The DNS configuration that a link has learned. */
export interface NameServers {
  readonly servers: readonly string[]
  /** Domains that short names are looked up in. */
  readonly search: readonly string[]
}

/** The part of a link's configuration that comes from its network. */
export interface LearnedConfiguration {
  readonly names: NameServers
  /** Derives the configuration again, and applies the difference. @param why - the reason, if a lease has changed */
  update(why?: string): void
  /** Whether an address of the link was learned. */
  has(address: string): boolean
  /** Adds an address again that was lost as a duplicate, if it is still derived. */
  retry(address: string): void
  /** Discards state without cleanup, because IP has already removed the link. */
  forget(): void
}

/** Keeps a link's DHCP lease from one start of its node to the next. */
export interface DhcpLeaseStore {
  /** @returns null if there is no lease, or it has ended */
  read(): { readonly lease: DhcpReply; readonly leftMs: number } | null
  /** @param lease - granted at this moment; null if the link has lost its lease */
  write(lease: DhcpReply | null): void
}

/** A link's DHCP client. */
export interface AddressSource {
  /** Set it before the link is below IP. */
  store: DhcpLeaseStore | null
  /** A state of RFC 2131 §4.4, such as `bound`. */
  readonly state: string
  /** The lease that a server has granted. */
  readonly activeLease: DhcpReply | null
  /** The same, if IP has accepted its address. */
  readonly lease: DhcpReply | null
  /** Called when the link has been linked below IP. */
  start(): void
  /** Called when the carrier is back. */
  linkUp(now: number): void
  /** Discards all state. */
  clear(): void
  /** Runs due actions. @returns when to call again, or -1 */
  expire(now: number): number
  /** Called when another host turns out to use the leased address. */
  onAddressLost(): void
  /** @param mp - consumed: a packet from the address server */
  input(mp: Mblk): void
  describe(): Record<string, unknown>
}
