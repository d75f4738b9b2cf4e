/** Addresses that a link gave up as duplicates. They are tried again when the carrier returns, as on a fresh start. */
import { backoff } from '../../base/delay.ts'

/** Shortest time from a conflict to the next attempt, in µs. It grows to RATE_LIMIT_INTERVAL (RFC 5227 §2.1.1). */
const WAIT_FIRST = 4_000_000
const WAIT_MAX = 60_000_000

export class LostAddresses {
  /** At most one entry for each address that is configured or derived. */
  private readonly lost = new Map<string, { readonly restore: () => void; isDue: boolean }>()
  private conflicts = 0
  private notBefore = 0

  add(address: string, restore: () => void, now: number): void {
    this.lost.set(address, { restore, isDue: false })
    this.notBefore = now + backoff(WAIT_FIRST, WAIT_MAX, this.conflicts++)
  }

  has(address: string): boolean {
    return this.lost.has(address)
  }

  remove(address: string): void {
    this.lost.delete(address)
  }

  clear(): void {
    this.lost.clear()
  }

  linkUp(): void {
    for (const entry of this.lost.values()) entry.isDue = true
  }

  /** Restores the addresses that are due. @returns when to call again, or -1 */
  expire(now: number): number {
    for (const [address, { isDue, restore }] of this.lost) {
      if (!isDue) continue
      if (now < this.notBefore) return this.notBefore
      this.lost.delete(address)
      restore()
    }
    return -1
  }
}
