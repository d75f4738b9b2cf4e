/**
 * The clients that have requested ECN from a port. A client that gives ECN up after a lost SYN sends the same SYN as one
 * that never uses it, so only its other SYNs tell them apart.
 */
import { REMOTE } from '../../../transport/unitdata.ts'
import type { Segment } from '../segment.ts'
import type { Tcb } from '../tcb.ts'

/** Most clients that are remembered. The table starts afresh when it is full. */
const PEERS_MAX = 4_096

const mix = (hash: number, word: number): number => Math.imul(hash ^ (hash >>> 15) ^ word, 0x9e3779b1)

/** A hash of the remote address and the local port, small enough to need no allocation. */
const keyOf = (r0: number, r1: number, r2: number, r3: number, ports: number): number =>
  mix(mix(mix(mix(mix(0, ports >>> 16), r0), r1), r2), r3) >> 1

export class EcnPeers {
  private keys: Set<number> | null = null

  /** Notes the sender of a SYN that requests ECN. */
  add({ words, at, ports }: Segment): void {
    const from = at + REMOTE
    const key = keyOf(words[from]!, words[from + 1]!, words[from + 2]!, words[from + 3]!, ports)
    this.keys ??= new Set()
    if (this.keys.size === PEERS_MAX && !this.keys.has(key)) this.keys.clear()
    this.keys.add(key)
  }

  has({ remote0, remote1, remote2, remote3, ports }: Tcb): boolean {
    return this.keys?.has(keyOf(remote0, remote1, remote2, remote3, ports)) ?? false
  }
}
