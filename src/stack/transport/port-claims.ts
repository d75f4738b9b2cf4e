/**
 * Keeps programs on different processors of a node from using one port. Each processor has its own TCP and UDP, which
 * know only their own sockets. A stack with one processor has no claims.
 */
import { sharedTable } from '../base/shared-table.ts'
import type { Runtime } from '../streams/runtime.ts'

/** A program or service. Its instances on several processors share their ports. */
export interface PortOwner {
  readonly name: string
  /** True for a program of another process. */
  readonly isAttached?: boolean
  /** True if it has no other instances. */
  readonly isAlone?: boolean
  /** Shares the port with any program of another process that has it. */
  readonly joins?: boolean
}

export interface PortClaim {
  readonly protocol: 'tcp' | 'udp'
  /** Undefined or a wildcard for all addresses. */
  readonly address: string | undefined
  /** 0 for any. All instances of the owner then get the same port. */
  readonly port: number
  readonly owner: PortOwner
  /** UDP: other sockets that say so too may have the port. */
  readonly reuses?: boolean
  /** Other sockets with `reusePort` may have the port. */
  readonly reusePort?: boolean
  /** No socket has the port yet, so the claim also counts on its own processor. */
  readonly onlyHolds?: boolean
}

export interface PortClaims {
  /** The owner of the sockets that open now; see {@link openAs}. */
  opener: PortOwner
  /**
   * @param open - opens the socket on a port, and returns the port that it got
   * @returns a function that gives up the claim
   * @throws StackError `ERR_ADDR_IN_USE`, `ERR_NO_BUFFERS`, and the errors of `open`
   */
  take(claim: PortClaim, open: (port: number) => number): () => void
  /** True if any processor has a claim to this port, on any address. */
  has(protocol: PortClaim['protocol'], port: number): boolean
  /**
   * Keeps an ephemeral UDP port of this processor's share from the others. It does not count as a claim.
   * @returns a function that gives it up; null if the port is claimed
   */
  takeEphemeral(port: number): (() => void) | null
}

const all = sharedTable<Runtime, PortClaims>('portClaims')

export const portClaimsOf = (runtime: Runtime): PortClaims | null => all.get(runtime) ?? null

export function setPortClaims(runtime: Runtime, claims: PortClaims): void {
  all.set(runtime, claims)
}

/** Opens sockets for an owner, or for the service of this name. */
export function openAs<T>(runtime: Runtime, owner: PortOwner | string | null | undefined, open: () => T): T {
  const claims = portClaimsOf(runtime)
  if (claims === null || owner === null || owner === undefined) return open()
  const { opener } = claims
  claims.opener = typeof owner === 'string' ? { name: owner } : owner
  try {
    return open()
  } finally {
    claims.opener = opener
  }
}
