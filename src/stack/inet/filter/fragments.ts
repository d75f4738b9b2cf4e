/**
 * Lets the fragments of a datagram share the verdict of the first, which has the headers, without reassembling them.
 * A fragment that overtakes the first waits for it. One that would overwrite the headers is dropped (RFC 1858 §4).
 * If rules need the datagram's length, the first fragment waits for the last.
 *
 * The first fragment must contain all headers, with at most 512 bytes of IPv6 extension headers. Up to 1,024 fragments
 * can wait, for at most 2 s.
 */
import type { Random } from '../../base/prng.ts'
import { SipHash } from '../../base/siphash.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import type { FilterCounters } from './counters.ts'
import type { FilteredPacket } from './packet.ts'
import type { RuleCounter } from './rules/rule-set.ts'

/** Verdicts that are kept. A new one replaces the one in its slot. */
const SLOTS = 4_096
const VERDICT_SECONDS = 30
/** Most fragments that wait for their first one, the most if the arena is not roomy, and for how long. */
const WAITING_MAX = 1_024
const WAITING_BUSY_MAX = 64
const WAITING_SECONDS = 2

/** Words of a slot: 64 bits of a keyed hash in place of the key, the expiry, the verdict, and the datagram's end. */
const TAG = 0
const EXPIRES = 2
const VERDICT = 3
/** The offset at which the last fragment ends, or 0. It is negated when the first is judged. */
const END = 4
/** The number of counters that the first fragment was added to. The others add their bytes to this many at most. */
const COUNTERS = 5
const COUNTERS_MAX = 16
const SLOT_WORDS = 6

/** Verdicts other than the offset at which the headers of an accepted datagram end. */
export const FIRST_UNSEEN = -1
export const FIRST_DROPPED = -2
export const FIRST_PASSED_ON = -3

interface WaitingFragment {
  readonly mp: Mblk
  readonly tag: number
  readonly expires: number
  readonly resume: (mp: Mblk) => void
}

export class FragmentVerdicts {
  private readonly slots = new Int32Array(SLOTS * SLOT_WORDS)
  /** For each slot, the numbers of its counters. */
  private counted = new Int32Array(0)
  private readonly key = new Int32Array(11)
  private readonly hasher: SipHash
  private readonly counters: FilterCounters
  /** Oldest first, as are those of each tag. */
  private readonly waiting = new Set<WaitingFragment>()
  private readonly byTag = new Map<number, WaitingFragment[]>()
  /** Lower half of the hash of the last fragment. */
  private tag = 0
  /** Set if the fragment that was just judged gave the length of its datagram. */
  private isEndNew = false

  constructor(random: Random, counters: FilterCounters) {
    this.hasher = new SipHash(Int32Array.from({ length: 4 }, () => random.int32()))
    this.counters = counters
  }

  /** @param pathKey - the path and the links, so that a verdict holds only for fragments that come the same way */
  find(packet: FilteredPacket, pathKey: number, nowSeconds: number): number {
    const at = this.slotOf(packet, pathKey)
    return this.isCached(at, nowSeconds) ? this.slots[at + VERDICT]! : FIRST_UNSEEN
  }

  record(packet: FilteredPacket, pathKey: number, nowSeconds: number, verdict: number): void {
    const { slots } = this
    const at = this.claim(packet, pathKey, nowSeconds)
    slots[at + EXPIRES] = nowSeconds + VERDICT_SECONDS
    // A second first fragment with shorter headers must not expose those of the earlier one.
    slots[at + VERDICT] = verdict < 0 ? verdict : Math.max(slots[at + VERDICT]!, verdict)
  }

  /** For a first fragment. @returns the offset at which its datagram ends; 0 if it has to wait for the last */
  takeEnd(packet: FilteredPacket, pathKey: number, nowSeconds: number): number {
    const at = this.claim(packet, pathKey, nowSeconds)
    // An end that was taken before is that of an earlier datagram with the same identification.
    const end = packet.isLastFragment ? packet.fragmentEnd : Math.max(0, this.slots[at + END]!)
    this.slots[at + END] = -end
    return end
  }

  /** For a later fragment. @returns the end with which the first was judged; 0 until then */
  filteredEnd(packet: FilteredPacket, pathKey: number, nowSeconds: number): number {
    const at = this.claim(packet, pathKey, nowSeconds)
    this.isEndNew = packet.isLastFragment && this.slots[at + END] === 0
    if (this.isEndNew) this.slots[at + END] = packet.fragmentEnd
    return Math.max(0, -this.slots[at + END]!)
  }

  /** Begins the list of the counters of a first fragment. @returns the function that adds one */
  recordCounters(packet: FilteredPacket, pathKey: number, nowSeconds: number): (counter: number) => void {
    this.slots[this.claim(packet, pathKey, nowSeconds) + COUNTERS] = 0
    if (this.counted.length === 0) this.counted = new Int32Array(SLOTS * COUNTERS_MAX)
    return this.addCounter
  }

  /** Adds bytes to the counters of the datagram of the last {@link find}. */
  count(counters: readonly (RuleCounter | null)[], bytes: number): void {
    const slot = this.tag & (SLOTS - 1)
    for (let i = 0; i < this.slots[slot * SLOT_WORDS + COUNTERS]!; i++)
      counters[this.counted[slot * COUNTERS_MAX + i]!]!.bytes += bytes
  }

  /** Call it when the counters get new numbers. */
  clearCounters(): void {
    for (let at = COUNTERS; at < this.slots.length; at += SLOT_WORDS) this.slots[at] = 0
  }

  /** Keeps the fragment of the last {@link find}. @param mp - consumed */
  hold(mp: Mblk, nowSeconds: number, resume: (mp: Mblk) => void): void {
    if (this.waiting.size >= (mp.dblk.arena.isRoomy ? WAITING_MAX : WAITING_BUSY_MAX)) {
      this.counters['fragment-waiting-full']++
      this.dropOldest()
    }
    // Without a holder, the message is not freed if the module that passed it fails.
    mp.at = null
    const { tag, byTag } = this
    const fragment = { mp, tag, expires: nowSeconds + WAITING_SECONDS, resume }
    this.waiting.add(fragment)
    if (!byTag.has(tag)) byTag.set(tag, [])
    byTag.get(tag)!.push(fragment)
    if (!this.isEndNew) return
    this.isEndNew = false
    this.release()
  }

  /** Offers again the fragments that waited for the datagram of the last {@link record}. */
  release(): void {
    const ready = this.byTag.get(this.tag)
    if (ready === undefined) return
    this.byTag.delete(this.tag)
    for (const fragment of ready) this.waiting.delete(fragment)
    for (const { mp, resume } of ready) resume(mp)
  }

  /** Drops the fragments that have waited too long. */
  expire(nowSeconds: number): void {
    while (this.waiting.size > 0 && this.oldest().expires <= nowSeconds) this.dropOldest()
  }

  private readonly addCounter = (counter: number): void => {
    const slot = this.tag & (SLOTS - 1)
    const at = slot * SLOT_WORDS + COUNTERS
    if (this.slots[at]! < COUNTERS_MAX) this.counted[slot * COUNTERS_MAX + this.slots[at]!++] = counter
  }

  /** @returns the position of the datagram's slot, which is emptied if it held another */
  private claim(packet: FilteredPacket, pathKey: number, nowSeconds: number): number {
    const { slots } = this
    const at = this.slotOf(packet, pathKey)
    if (this.isCached(at, nowSeconds)) return at
    slots[at + TAG] = this.tag
    slots[at + TAG + 1] = this.hasher.high
    slots[at + EXPIRES] = nowSeconds + WAITING_SECONDS
    slots[at + VERDICT] = FIRST_UNSEEN
    slots[at + END] = slots[at + COUNTERS] = 0
    return at
  }

  private isCached(at: number, nowSeconds: number): boolean {
    const { slots } = this
    return (
      slots[at + TAG] === this.tag &&
      slots[at + TAG + 1] === this.hasher.high &&
      slots[at + EXPIRES]! > nowSeconds
    )
  }

  private oldest(): WaitingFragment {
    return this.waiting.values().next().value!
  }

  private dropOldest(): void {
    this.counters['fragment-without-first']++
    const fragment = this.oldest()
    const ofTag = this.byTag.get(fragment.tag)!
    ofTag.shift()
    if (ofTag.length === 0) this.byTag.delete(fragment.tag)
    this.waiting.delete(fragment)
    freemsg(fragment.mp)
  }

  private slotOf(packet: FilteredPacket, pathKey: number): number {
    const { key, hasher } = this
    const isV6 = packet.family === 6
    key[0] = packet.source
    key[1] = packet.destination
    key[2] = packet.fragmentId
    key[3] = pathKey
    // RFC 8200 §4.5: in IPv6, the protocol is no part of a datagram's identity.
    key[4] = isV6 ? -1 : packet.protocol
    for (let i = 0; i < 3 && isV6; i++) {
      key[5 + i] = packet.sourceWord(i)
      key[8 + i] = packet.destinationWord(i)
    }
    this.tag = hasher.hash(key, isV6 ? key.length : 5)
    return (this.tag & (SLOTS - 1)) * SLOT_WORDS
  }
}
