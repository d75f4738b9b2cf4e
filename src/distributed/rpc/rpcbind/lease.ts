/**
 * Encodes an entry's lease in the owner field of SET. Other rpcbind servers ignore that field and fill it in themselves
 * (RFC 1833 §2.2.1). Ours reads `lease=60` from it, in seconds.
 */

const LEASE_SECONDS_MIN = 5
const LEASE_SECONDS_MAX = 3_600

const PATTERN = /^putnext lease=([1-9][0-9]{0,3})$/

export function formatLease(leaseSeconds: number): string {
  return `putnext lease=${Math.min(LEASE_SECONDS_MAX, Math.max(LEASE_SECONDS_MIN, Math.ceil(leaseSeconds)))}`
}

/** @returns seconds, or null for an entry that stays until it is unset */
export function parseLease(owner: string): number | null {
  const match = PATTERN.exec(owner)
  if (match === null) return null
  return Math.min(LEASE_SECONDS_MAX, Math.max(LEASE_SECONDS_MIN, Number(match[1])))
}
