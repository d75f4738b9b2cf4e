/**
 * The neighbour cache of one link: MAC addresses and reachability. ARP and neighbour discovery share the states of RFC
 * 4861 §7.3. It has no I/O: callers pass in the time, and {@link NeighbourHost} performs all actions. Only the timer
 * repeats a request, and at most once a second for each address, whatever happens in between (RFC 1122 §2.3.2.1).
 *
 * TCP traffic does not confirm reachability, so neighbours in use are probed twice a minute. A neighbour is forgotten
 * after ten idle minutes. No address is asked for more than once a second, unless a scan covers over 5,000 addresses in
 * that second. A permanent entry is never probed, forgotten or evicted, but follows its neighbour to another MAC address.
 */
import type { AddressWords } from '../../base/address/address.ts'
import type { MacAddress } from '../../base/address/mac.ts'
import type { Random } from '../../base/prng.ts'

/** Maximum cached neighbours per link. */
export const NEIGHBOURS_MAX = 1_024

export const STATE_NONE = 0
/** Solicited but not answered yet. Packets are queued. */
export const STATE_INCOMPLETE = 1
/** Recently confirmed reachable. */
export const STATE_REACHABLE = 2
/** Address known but not recently confirmed, and no traffic is being sent. */
export const STATE_STALE = 3
/** A packet was sent. Waiting for a confirmation before probing. */
export const STATE_DELAY = 4
/** Being probed. */
export const STATE_PROBE = 5
/** Given by the configuration. */
export const STATE_PERMANENT = 6
export const STATE_NAMES = [
  'none',
  'incomplete',
  'reachable',
  'stale',
  'delay',
  'probe',
  'permanent',
] as const

// RFC 4861 §10, in microseconds.
const REACHABLE_US = 30_000_000
const RETRANS_US = 1_000_000
const DELAY_FIRST_PROBE_US = 5_000_000
const SOLICITS_MAX = 3
/** Reachable time in µs for a gateway that has a fallback. Including the probes, failover takes at most 5 s. */
const GATEWAY_REACHABLE_US = 2_000_000
/** A neighbour is forgotten after this long without traffic from or to it. */
const FORGET_US = 600_000_000

/** Most addresses whose last request is remembered after their entry has gone. */
const REMOVED_MAX = 4 * NEIGHBOURS_MAX

const SHIFT = 4
const STATE = 4
const MAC_HIGH = 5
const MAC_LOW = 6
const SOLICITS = 7
const IS_ROUTER = 8
const NEXT = 9
/** The MAC address that a permanent entry was given, which its neighbour may have replaced. */
const GIVEN_HIGH = 10
const GIVEN_LOW = 11
const BUCKETS = NEIGHBOURS_MAX

export interface PermanentNeighbour {
  readonly address: AddressWords
  readonly mac: MacAddress
}

/** Services that the table needs from its link. */
export interface NeighbourHost {
  /** Asks for the hardware address of an entry: by unicast if it was known, else by broadcast or multicast. */
  solicit(entry: number, wasKnown: boolean): void
  /** The MAC address is resolved, so queued packets can be sent. */
  resolved(entry: number): void
  /** The neighbour has answered, so it is reachable. */
  onConfirmed(entry: number): void
  /** The entry has a new hardware address. */
  moved?(entry: number): void
  /** A neighbour announced its MAC address unsolicited. */
  onUnsolicited(address: AddressWords): void
  /** No answer came: packets that wait for the entry cannot be sent. The entry itself is gone. */
  unresolved(entry: number): void
  /** The entry was evicted. Its queued packets must be dropped. */
  onEvicted(entry: number): void
  /** Requests a call to {@link Neighbours.expire} no later than `at`. */
  schedule(at: number): void
}

export class Neighbours {
  private readonly host: NeighbourHost
  private readonly words = new Int32Array(NEIGHBOURS_MAX << SHIFT)
  /** Each entry's next deadline. */
  private readonly due = new Float64Array(NEIGHBOURS_MAX)
  private readonly usedAt = new Float64Array(NEIGHBOURS_MAX)
  /** Until when a neighbour counts as reachable. */
  private readonly reachableUntil = new Float64Array(NEIGHBOURS_MAX)
  /** When a neighbour last answered. */
  private readonly confirmedAt = new Float64Array(NEIGHBOURS_MAX)
  /** The earliest time for the next request. */
  private readonly nextSolicitAt = new Float64Array(NEIGHBOURS_MAX)
  /** The same for entries that were removed before that time, by address, in the order of their removal. */
  private readonly removed = new Map<string, number>()
  private readonly buckets = new Int32Array(BUCKETS).fill(-1)
  private readonly recent: Float64Array
  private readonly seed: number
  private readonly random: Random
  /** First of the entries that are free again, -1 if there is none. */
  private free = -1
  /** No entry from this one on was ever used, so searches of the table end here. */
  private end = 0
  size = 0

  /** @param recent - holds the current time at index 0; passing the time as an argument would allocate per packet */
  constructor(host: NeighbourHost, random: Random, recent: Float64Array) {
    this.host = host
    this.recent = recent
    this.random = random
    this.seed = random.int32()
  }

  state(entry: number): number {
    return this.words[(entry << SHIFT) + STATE]!
  }

  /** Whether its hardware address is not known yet. */
  isIncomplete(entry: number): boolean {
    return this.state(entry) === STATE_INCOMPLETE
  }

  isPermanent(entry: number): boolean {
    return this.state(entry) === STATE_PERMANENT
  }

  private hasDeadline(entry: number): boolean {
    return this.state(entry) !== STATE_NONE && !this.isPermanent(entry)
  }

  macHigh(entry: number): number {
    return this.words[(entry << SHIFT) + MAC_HIGH]!
  }

  macLow(entry: number): number {
    return this.words[(entry << SHIFT) + MAC_LOW]!
  }

  isRouter(entry: number): boolean {
    return this.words[(entry << SHIFT) + IS_ROUTER] === 1
  }

  word(entry: number, index: 0 | 1 | 2 | 3): number {
    return this.words[(entry << SHIFT) + index]!
  }

  address(entry: number): AddressWords {
    return [this.word(entry, 0), this.word(entry, 1), this.word(entry, 2), this.word(entry, 3)]
  }

  /** @returns -1 if the address is not in the table */
  find(w0: number, w1: number, w2: number, w3: number): number {
    const { words } = this
    for (let entry = this.buckets[this.bucket(w0, w1, w2, w3)]!; entry >= 0;) {
      const at = entry << SHIFT
      if (words[at + 3] === w3 && words[at + 2] === w2 && words[at + 1] === w1 && words[at] === w0)
        return entry
      entry = words[at + NEXT]!
    }
    return -1
  }

  private bucket(w0: number, w1: number, w2: number, w3: number): number {
    const h =
      Math.imul(w3 ^ this.seed, 0x9e3779b1) ^ Math.imul(w2 ^ Math.imul(w1 ^ w0, 0x27d4eb2f), 0x85ebca77)
    return (h ^ (h >>> 15)) & (BUCKETS - 1)
  }

  /**
   * Whether a packet can be sent to a neighbour now. If not, it must be queued until {@link NeighbourHost.resolved}.
   * @param entry - the result of {@link find}
   * @param hasFallback - the neighbour is a gateway with an alternative, so its failure should be detected quickly
   */
  use(entry: number, hasFallback = false): boolean {
    const now = this.recent[0]!
    this.usedAt[entry] = now
    const state = this.words[(entry << SHIFT) + STATE]!
    if (state === STATE_PERMANENT) return true
    const until = hasFallback ? this.confirmedAt[entry]! + GATEWAY_REACHABLE_US : this.reachableUntil[entry]!
    if (state === STATE_REACHABLE && now < until) return true
    if (state === STATE_INCOMPLETE) return false
    if (state === STATE_PROBE || (state === STATE_DELAY && !hasFallback)) return true
    // RFC 4861 §7.3.3: after the first packet to a stale neighbour, delay the probe so that upper layers can confirm
    // it.
    this.enter(entry, STATE_DELAY, hasFallback ? now : now + DELAY_FIRST_PROBE_US)
    return true
  }

  /** Makes these the permanent entries. One that is given as before keeps the MAC address that it has learned. */
  setPermanent(given: readonly PermanentNeighbour[], now: number): void {
    const { words } = this
    const staying = new Set(given.map(({ address }) => this.find(...address)))
    for (let entry = 0; entry < this.end; entry++)
      if (this.isPermanent(entry) && !staying.has(entry)) this.remove(entry)
    for (const { address, mac } of given) {
      const found = this.find(...address)
      const entry = found < 0 ? this.allocate(...address, now) : found
      const at = entry << SHIFT
      const state = this.state(entry)
      if (
        state === STATE_PERMANENT &&
        words[at + GIVEN_HIGH] === mac.high &&
        words[at + GIVEN_LOW] === mac.low
      )
        continue
      words[at + STATE] = STATE_PERMANENT
      words[at + GIVEN_HIGH] = mac.high
      words[at + GIVEN_LOW] = mac.low
      this.setMac(entry, mac.high, mac.low)
      // It may be a gateway that counts as dead.
      this.host.onConfirmed(entry)
      if (state === STATE_INCOMPLETE) this.host.resolved(entry)
    }
  }

  /** Starts probing a neighbour's reachability, unless a probe is in progress. */
  probe(address: AddressWords, now: number): void {
    const entry = this.find(...address)
    if (entry < 0) this.resolve(this.add(...address, now))
    else if (this.state(entry) !== STATE_INCOMPLETE && this.state(entry) !== STATE_PROBE)
      this.enter(entry, STATE_DELAY, now)
  }

  /** Adds an address that {@link find} did not find. Call {@link resolve} next. @returns its entry */
  add(w0: number, w1: number, w2: number, w3: number, now: number): number {
    const entry = this.allocate(w0, w1, w2, w3, now)
    if (now >= this.nextSolicitAt[entry]!) this.countRequest(entry, now)
    this.enter(entry, STATE_INCOMPLETE, this.nextSolicitAt[entry]!)
    return entry
  }

  /** Asks for the hardware address of a new entry, unless it is too soon. Then the timer asks. */
  resolve(entry: number): void {
    if (this.words[(entry << SHIFT) + SOLICITS]! > 0) this.host.solicit(entry, false)
  }

  private countRequest(entry: number, now: number): void {
    this.words[(entry << SHIFT) + SOLICITS]!++
    this.due[entry] = this.nextSolicitAt[entry] = now + RETRANS_US
  }

  /**
   * Handles a neighbour's request or announcement (RFC 4861 §7.2.3, RFC 826). Neither proves that the neighbour
   * receives our packets.
   * @param add - create an entry if the neighbour has none yet
   */
  onUnsolicited(
    w0: number,
    w1: number,
    w2: number,
    w3: number,
    high: number,
    low: number,
    add: boolean,
    now: number,
  ): void {
    this.host.onUnsolicited([w0, w1, w2, w3])
    let entry = this.find(w0, w1, w2, w3)
    if (entry < 0 && !add) return
    if (entry < 0) entry = this.allocate(w0, w1, w2, w3, now)
    const state = this.state(entry)
    if (state !== STATE_INCOMPLETE && state !== STATE_NONE && this.hasMac(entry, high, low)) return
    this.setMac(entry, high, low)
    this.enter(entry, STATE_STALE, now + FORGET_US)
    if (state === STATE_INCOMPLETE) this.host.resolved(entry)
  }

  /**
   * Handles a neighbour's advertisement (RFC 4861 §7.2.5). A neighbour that we never asked for is not remembered.
   * @param solicited - the advertisement answers our request, so the neighbour is reachable
   * @param override - the advertised MAC address replaces a cached one
   */
  onAdvertisement(
    entry: number,
    high: number,
    low: number,
    solicited: boolean,
    override: boolean,
    now: number,
  ): void {
    const state = this.state(entry)
    const changed = state === STATE_INCOMPLETE || !this.hasMac(entry, high, low)
    if (changed && !override && state !== STATE_INCOMPLETE) {
      // Another host claims the address. Mark the entry stale, so that the next packet checks which MAC address is
      // right.
      if (state === STATE_REACHABLE) this.enter(entry, STATE_STALE, now + FORGET_US)
      return
    }
    if (changed) this.setMac(entry, high, low)
    if (solicited) this.confirm(entry, now)
    else if (changed) this.enter(entry, STATE_STALE, now + FORGET_US)
    if (state === STATE_INCOMPLETE) this.host.resolved(entry)
  }

  /** Marks a neighbour as reachable after it answered. */
  confirm(entry: number, now: number): void {
    // RFC 4861 §6.3.2: randomize, so that hosts do not synchronize.
    this.reachableUntil[entry] = now + REACHABLE_US / 2 + this.random.below(REACHABLE_US)
    this.confirmedAt[entry] = now
    this.enter(entry, STATE_REACHABLE, now + FORGET_US)
    this.host.onConfirmed(entry)
  }

  /** Forgets the learned hardware addresses, because the link may be on another network now. Packets that wait stay queued. */
  flushResolved(): void {
    for (let entry = 0; entry < this.end; entry++)
      if (this.hasDeadline(entry) && !this.isIncomplete(entry)) this.remove(entry)
  }

  setRouter(entry: number, on: boolean): void {
    this.words[(entry << SHIFT) + IS_ROUTER] = on ? 1 : 0
  }

  /** Runs due actions. @returns when to call again, or -1 */
  expire(now: number): number {
    for (let entry = 0; entry < this.end; entry++)
      if (this.hasDeadline(entry) && this.due[entry]! <= now) this.onTimeout(entry, now)
    return this.pollAt()
  }

  /** The earliest deadline, or -1. */
  pollAt(): number {
    let earliest = -1
    for (let entry = 0; entry < this.end; entry++) {
      if (!this.hasDeadline(entry)) continue
      if (earliest < 0 || this.due[entry]! < earliest) earliest = this.due[entry]!
    }
    return earliest
  }

  private onTimeout(entry: number, now: number): void {
    const at = entry << SHIFT
    const state = this.words[at + STATE]!
    if (state === STATE_REACHABLE || state === STATE_STALE) {
      const until = this.usedAt[entry]! + FORGET_US
      if (until > now) this.due[entry] = until
      else this.remove(entry)
      return
    }
    if (now < this.nextSolicitAt[entry]!) {
      this.due[entry] = this.nextSolicitAt[entry]!
      return
    }
    if (state === STATE_DELAY) this.words[at + SOLICITS] = 0
    if (this.words[at + SOLICITS]! >= SOLICITS_MAX) {
      this.remove(entry)
      return this.host.unresolved(entry)
    }
    this.countRequest(entry, now)
    this.words[at + STATE] = state === STATE_INCOMPLETE ? STATE_INCOMPLETE : STATE_PROBE
    this.host.solicit(entry, state !== STATE_INCOMPLETE)
  }

  private hasMac(entry: number, high: number, low: number): boolean {
    return this.macHigh(entry) === high && this.macLow(entry) === low
  }

  private setMac(entry: number, high: number, low: number): void {
    this.words[(entry << SHIFT) + MAC_HIGH] = high
    this.words[(entry << SHIFT) + MAC_LOW] = low
    this.host.moved?.(entry)
  }

  private enter(entry: number, state: number, due: number): void {
    if (this.isPermanent(entry)) return
    this.words[(entry << SHIFT) + STATE] = state
    this.due[entry] = due
    this.host.schedule(due)
  }

  private allocate(w0: number, w1: number, w2: number, w3: number, now: number): number {
    if (this.size === NEIGHBOURS_MAX) this.evict()
    const isNew = this.free < 0
    const entry = isNew ? this.end++ : this.free
    const at = entry << SHIFT
    const { words } = this
    if (!isNew) this.free = words[at + NEXT]!
    this.size++
    words.fill(0, at, at + (1 << SHIFT))
    words[at] = w0
    words[at + 1] = w1
    words[at + 2] = w2
    words[at + 3] = w3
    const bucket = this.bucket(w0, w1, w2, w3)
    words[at + NEXT] = this.buckets[bucket]!
    this.buckets[bucket] = entry
    this.usedAt[entry] = now
    this.nextSolicitAt[entry] = this.removed.size === 0 ? 0 : this.takeHoldoff(entry, now)
    return entry
  }

  /** Until when a former entry for the same address forbids a request. Forgets the times that have passed. */
  private takeHoldoff(entry: number, now: number): number {
    const { removed } = this
    const key = this.address(entry).join()
    const until = removed.get(key) ?? 0
    removed.delete(key)
    for (const [oldest, at] of removed) {
      if (at > now && removed.size < REMOVED_MAX) break
      removed.delete(oldest)
    }
    return until
  }

  /**
   * Evicts unresolved entries first, so that a subnet scan through us does not evict real neighbours (RFC 6583 §6.1).
   */
  private evict(): void {
    let victim = 0
    for (let entry = 1; entry < this.end; entry++) if (this.isEvictedBefore(entry, victim)) victim = entry
    this.remove(victim)
    this.host.onEvicted(victim)
  }

  private isEvictedBefore(a: number, b: number): boolean {
    if (this.isPermanent(a) !== this.isPermanent(b)) return this.isPermanent(b)
    const unanswered = this.state(a) === STATE_INCOMPLETE
    if (unanswered !== (this.state(b) === STATE_INCOMPLETE)) return unanswered
    return this.usedAt[a]! < this.usedAt[b]!
  }

  private remove(entry: number): void {
    if (this.recent[0]! < this.nextSolicitAt[entry]!)
      this.removed.set(this.address(entry).join(), this.nextSolicitAt[entry]!)
    const { buckets, words } = this
    const at = entry << SHIFT
    const bucket = this.bucket(words[at]!, words[at + 1]!, words[at + 2]!, words[at + 3]!)
    if (buckets[bucket] === entry) buckets[bucket] = words[at + NEXT]!
    else {
      let before = buckets[bucket]!
      while (words[(before << SHIFT) + NEXT] !== entry) before = words[(before << SHIFT) + NEXT]!
      words[(before << SHIFT) + NEXT] = words[at + NEXT]!
    }
    words[at + STATE] = STATE_NONE
    words[at + NEXT] = this.free
    this.free = entry
    this.size--
  }

  /** Lists the entries for display. */
  *entries(now: number): Generator<NeighbourView> {
    for (let entry = 0; entry < this.end; entry++) {
      const state = this.state(entry)
      if (state === STATE_NONE) continue
      const expired = state === STATE_REACHABLE && now >= this.reachableUntil[entry]!
      yield {
        address: this.address(entry),
        macHigh: this.macHigh(entry),
        macLow: this.macLow(entry),
        state: STATE_NAMES[expired ? STATE_STALE : state]!,
        router: this.isRouter(entry),
      }
    }
  }
}

export interface NeighbourView {
  readonly address: AddressWords
  readonly macHigh: number
  readonly macLow: number
  readonly state: (typeof STATE_NAMES)[number]
  readonly router: boolean
}
