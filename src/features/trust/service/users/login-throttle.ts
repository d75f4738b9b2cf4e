/**
 * Slows down the guessing of passwords. Failures are counted for the client's address and for the user's name, known or
 * not. After some free failures, each one doubles the pause before the next attempt. A user at an address where that
 * user has logged in before is counted separately, so an attacker cannot lock the user out there.
 */

import { BoundedMap } from '../../../../stack/base/bounded-map.ts'
import { backoff } from '../../../../stack/base/delay.ts'

interface GuessLimit {
  /** Failures that cause no pause. */
  readonly freeFailures: number
  readonly pauseMsMax: number
}

const ADDRESS_LIMIT: GuessLimit = { freeFailures: 5, pauseMsMax: 60_000 }
/** Far shorter than an address's pause, so that one address cannot keep a user waiting. */
const USER_LIMIT: GuessLimit = { freeFailures: 10, pauseMsMax: 5_000 }
const FIRST_PAUSE_MS = 1_000
/** Time without a failure after which the count starts again, in ms. */
const RESET_MS = 15 * 60_000
/** Most entries of each table; the oldest one makes room. */
const ENTRIES_MAX = 10_000

interface Failures {
  readonly count: number
  readonly lastMs: number
  readonly pauseMs: number
}

export class LoginThrottle {
  private readonly failures = new BoundedMap<string, Failures>(ENTRIES_MAX)
  /** Pairs of address and user that had a successful login. */
  private readonly successfulPairs = new BoundedMap<string, true>(ENTRIES_MAX)

  /** @returns the time until the next attempt is allowed, in ms; 0 if it is allowed now */
  waitMs(user: string, address: string, nowMs: number): number {
    const ends = this.countersOf(user, address).map(([key]) => {
      const found = this.failures.get(key)
      return found === undefined ? 0 : found.lastMs + found.pauseMs - nowMs
    })
    return Math.max(0, ...ends)
  }

  failed(user: string, address: string, nowMs: number): void {
    for (const [key, { freeFailures, pauseMsMax }] of this.countersOf(user, address)) {
      const before = this.failures.get(key)
      const count = before === undefined || nowMs - before.lastMs > RESET_MS ? 1 : before.count + 1
      const pauseMs = count < freeFailures ? 0 : backoff(FIRST_PAUSE_MS, pauseMsMax, count - freeFailures)
      this.failures.setNewest(key, { count, lastMs: nowMs, pauseMs })
    }
  }

  /** The address keeps its count: otherwise a guesser could reset it with an account of its own. */
  succeeded(user: string, address: string): void {
    const pair = pairOf(user, address)
    this.successfulPairs.setNewest(pair, true)
    this.failures.delete(pair)
  }

  private countersOf(user: string, address: string): (readonly [key: string, limit: GuessLimit])[] {
    const pair = pairOf(user, address)
    if (this.successfulPairs.has(pair)) return [[pair, ADDRESS_LIMIT]]
    return [
      [`address ${networkOf(address)}`, ADDRESS_LIMIT],
      [`user ${user}`, USER_LIMIT],
    ]
  }
}

const pairOf = (user: string, address: string): string => `pair ${networkOf(address)} ${user}`

/** An IPv6 host can choose any address of its /64, so these count as one. */
export function networkOf(address: string): string {
  if (address.includes('.') || !address.includes(':')) return address
  const [left = [], right = []] = address
    .split('::')
    .map(half => half.split(':').filter(group => group !== ''))
  const zeros = Array.from({ length: 8 - left.length - right.length }, () => '0')
  return [...left, ...zeros, ...right].slice(0, 4).join(':')
}
