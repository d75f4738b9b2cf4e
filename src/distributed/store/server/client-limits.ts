/**
 * Limits on what one client may ask of a store at a time, so that no client uses up the memory and calls that others
 * need. Clients are identified by address, since connections are cheap. A lease granted before a restart is counted
 * again at its first renewal.
 */

export interface ClientLimits {
  /** Maximum pending transactions and reads. */
  readonly requests: number
  /** Maximum total size of the pending requests, in bytes. */
  readonly bytes: number
  /** Maximum undecided cross-store transactions. */
  readonly transactions: number
  /** Maximum waiting queries for changes. */
  readonly watches: number
  /** Maximum concurrent leases. */
  readonly leases: number
}

/** Default limits. The reasons are in docs/reference/services.md. */
export const CLIENT_LIMITS: ClientLimits = {
  requests: 1_024,
  bytes: 16 * 1024 * 1024,
  transactions: 64,
  watches: 1_024,
  leases: 1_000_000,
}
