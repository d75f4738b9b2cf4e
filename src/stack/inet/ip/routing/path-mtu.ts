/**
 * Path MTUs that were found to be smaller than the first link's (RFC 1191, RFC 8201). Bounded; an entry expires ten
 * minutes after it was learnt (RFC 8201 §5.3), which is checked when it is used.
 */
import { formatAddress, fromWords, isMapped } from '../../../base/address/address.ts'

/** Cache capacity. The entry closest to expiry is evicted first. */
export const PATH_MTU_ENTRIES = 8_192
/**
 * Smallest accepted IPv4 path MTU. A smaller claim is treated as an attempt to make us send only headers. In case the
 * claim is true, routers may fragment our packets on such a path.
 */
export const PATH_MTU_MIN4 = 552
const WAYS = 8
const SETS = PATH_MTU_ENTRIES / WAYS
export const PATH_MTU_LIFETIME_S = 600
/** RFC 1191 §7.1: if a router reports no MTU, use the largest of these below the packet's size. */
const PLATEAUS = [65_535, 32_000, 17_914, 8_166, 4_352, 2_002, 1_492, 1_006, 508, 296, 68] as const

export function plateauBelow(size: number): number {
  return PLATEAUS.find(plateau => plateau < size) ?? 68
}

class Entry {
  w0 = 0
  w1 = 0
  w2 = 0
  w3 = 0
  mtu = 0
  /** Expiry time in seconds on the stack's clock. */
  expiresAt = 0
}

export class PathMtuCache {
  /** By number. An entry is made when it is first needed, since most stacks never learn a path's MTU. */
  private readonly entries = new Map<number, Entry>()
  private readonly seed: number

  /** @param seed - secret, so that an attacker cannot choose addresses that displace one another */
  constructor(seed: number) {
    this.seed = seed
  }

  /** @returns the entry's number, or -1 if there is no unexpired entry */
  find(w0: number, w1: number, w2: number, w3: number, nowSeconds: number): number {
    const start = this.start(w0, w1, w2, w3)
    for (let i = start; i < start + WAYS; i++) {
      const entry = this.entries.get(i)
      if (entry === undefined) break
      if (entry.w3 !== w3 || entry.w2 !== w2 || entry.w1 !== w1 || entry.w0 !== w0) continue
      if (entry.expiresAt > nowSeconds) return i
    }
    return -1
  }

  mtu(index: number): number {
    return this.entries.get(index)!.mtu
  }

  expiresAt(index: number): number {
    return this.entries.get(index)!.expiresAt
  }

  /** @returns the entry's expiry time, in seconds */
  set(w0: number, w1: number, w2: number, w3: number, mtu: number, nowSeconds: number): number {
    const entry = this.entryFor(w0, w1, w2, w3)
    entry.w0 = w0
    entry.w1 = w1
    entry.w2 = w2
    entry.w3 = w3
    entry.mtu = mtu
    entry.expiresAt = nowSeconds + PATH_MTU_LIFETIME_S
    return entry.expiresAt
  }

  /** The address's own entry, or else a new one, or else the one of its set that expires first. */
  private entryFor(w0: number, w1: number, w2: number, w3: number): Entry {
    const start = this.start(w0, w1, w2, w3)
    let oldest: Entry | null = null
    for (let i = start; i < start + WAYS; i++) {
      if (!this.entries.has(i)) return this.entries.set(i, new Entry()).get(i)!
      const each = this.entries.get(i)!
      if (each.w3 === w3 && each.w2 === w2 && each.w1 === w1 && each.w0 === w0) return each
      if (oldest === null || each.expiresAt < oldest.expiresAt) oldest = each
    }
    return oldest!
  }

  clear(): void {
    this.entries.clear()
  }

  /** The current entries, for display. */
  describe(nowSeconds: number): { destination: string; mtu: number; expiresInSeconds: number }[] {
    return [...this.entries.values()]
      .filter(entry => entry.expiresAt > nowSeconds)
      .map(({ w0, w1, w2, w3, mtu, expiresAt }) => ({
        destination: formatAddress(fromWords(isMapped(w0, w1, w2) ? 4 : 6, w0, w1, w2, w3)),
        mtu,
        expiresInSeconds: expiresAt - nowSeconds,
      }))
  }

  private start(w0: number, w1: number, w2: number, w3: number): number {
    let h = Math.imul(this.seed ^ w3, 0x85ebca77) ^ w2
    h = Math.imul(h ^ (h >>> 15), 0x85ebca77) ^ w1
    h = Math.imul(h ^ (h >>> 15), 0x85ebca77) ^ w0
    h = Math.imul(h ^ (h >>> 15), 0x9e3779b1)
    return WAYS * ((h ^ (h >>> 16)) & (SETS - 1))
  }
}
