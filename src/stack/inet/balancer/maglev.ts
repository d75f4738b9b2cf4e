/**
 * Maps new connections to backends: the lookup table of Maglev (Eisenbud et al., NSDI 2016, §3.4), with weights. The
 * table depends only on names, weights and shares, not on history, so two balancers with the same farm have the same
 * table.
 * Slots are assigned in two passes. First all members get slots, healthy or not. Then members with a reduced share
 * (zero if unhealthy) give slots back, and the other members take those. So only the slots given back move.
 */

/**
 * Number of slots: a prime, 128 times the maximum number of backends, so that shares match weights.
 * When a backend joins 100 others, 1.5 times as many slots move as the new backend gets. That affects only connections
 * that no balancer tracks. A table ten times as large would lower the factor to 1.1, but packets wait during a rebuild,
 * which already takes a few milliseconds.
 */
export const TABLE_SIZE = 65_537
/** Maximum backends per service. */
export const MEMBERS_MAX = 512
/** An unassigned slot. */
export const NO_BACKEND = 0xffff

export interface TableMember {
  /** A name that is the same on every balancer. */
  readonly name: string
  /** The number stored in this member's slots. Less than {@link NO_BACKEND}. */
  readonly number: number
  /** Relative weight. Greater than 0. */
  readonly weight: number
  /** Fraction of its weighted slots that the member keeps, from 0 to 1. */
  readonly share: number
}

/** A member's probe sequence for free slots. */
interface Permutation {
  readonly offset: number
  readonly skip: number
}

export class MaglevTable {
  /** The backend of each slot. */
  readonly slots = new Uint16Array(TABLE_SIZE).fill(NO_BACKEND)
  private permutations: readonly Permutation[] = []
  /** For each slot: the member that got it in the first pass, and its rank among that member's slots. */
  private readonly owners = new Uint16Array(TABLE_SIZE).fill(NO_BACKEND)
  private readonly ranks = new Int32Array(TABLE_SIZE)
  private readonly free = new Uint8Array(TABLE_SIZE)
  private populatedKey = ''

  /** @param members - in any order; all slots stay unassigned if none takes a share */
  set(members: readonly TableMember[]): void {
    const sorted = members.toSorted((a, b) => (a.name < b.name ? -1 : a.name > b.name ? 1 : 0))
    const deal = JSON.stringify(sorted.map(({ name, weight }) => [name, weight]))
    this.permutations = sorted.map(makePermutation)
    if (deal !== this.populatedKey) {
      this.populatedKey = deal
      this.free.fill(1)
      this.owners.fill(NO_BACKEND)
      this.populate(
        this.owners,
        sorted.map(({ weight }) => weight),
        TABLE_SIZE,
      )
    }
    this.applyShares(sorted)
  }

  private applyShares(members: readonly TableMember[]): void {
    const { free, owners, ranks, slots } = this
    const counts = new Int32Array(members.length)
    for (const owner of owners) if (owner !== NO_BACKEND) counts[owner]!++
    const retained = members.map(({ share }, index) => Math.round(share * counts[index]!))
    const holders = new Uint16Array(TABLE_SIZE).fill(NO_BACKEND)
    let left = 0
    for (let slot = 0; slot < TABLE_SIZE; slot++) {
      const owner = owners[slot]!
      const keeps = owner !== NO_BACKEND && ranks[slot]! < retained[owner]!
      free[slot] = keeps ? 0 : 1
      if (keeps) holders[slot] = owner
      else left++
    }
    const now = members.map(({ weight, share }) => weight * share)
    this.populate(holders, now, left)
    for (let slot = 0; slot < TABLE_SIZE; slot++) {
      const holder = holders[slot]!
      slots[slot] = holder === NO_BACKEND ? NO_BACKEND : members[holder]!.number
    }
  }

  /** Assigns the free slots by weighted round-robin. @param left - number of free slots */
  private populate(into: Uint16Array, weights: readonly number[], left: number): void {
    const most = Math.max(0, ...weights)
    if (most === 0 || left === 0) return
    const { free, permutations: hands, ranks } = this
    const next = Int32Array.from(hands, ({ offset }) => offset)
    const skips = Int32Array.from(hands, ({ skip }) => skip)
    const taken = new Int32Array(hands.length)
    const gains = Float64Array.from(weights, weight => weight / most)
    const credit = new Float64Array(hands.length)
    for (;;)
      for (let index = 0; index < hands.length; index++) {
        credit[index]! += gains[index]!
        if (credit[index]! < 1) continue
        credit[index]!--
        const slot = findFree(free, next[index]!, skips[index]!)
        free[slot] = 0
        into[slot] = index
        if (into === this.owners) ranks[slot] = taken[index]!++
        next[index] = slot
        if (--left === 0) return
      }
  }
}

function findFree(free: Uint8Array, slot: number, skip: number): number {
  while (free[slot] === 0) {
    slot += skip
    if (slot >= TABLE_SIZE) slot -= TABLE_SIZE
  }
  return slot
}

function makePermutation(member: TableMember): Permutation {
  return {
    offset: hashName(member.name, 0x811c9dc5) % TABLE_SIZE,
    skip: (hashName(member.name, 0x9e3779b1) % (TABLE_SIZE - 1)) + 1,
  }
}

function hashName(name: string, seed: number): number {
  let hash = seed
  for (let i = 0; i < name.length; i++) hash = Math.imul(hash ^ name.charCodeAt(i), 0x01000193)
  return mix(hash) >>> 0
}

/** Mixes a word so that each input bit affects all output bits. */
export function mix(word: number): number {
  word = Math.imul(word ^ (word >>> 16), 0x85ebca6b)
  word = Math.imul(word ^ (word >>> 13), 0xc2b2ae35)
  return word ^ (word >>> 16)
}

/** The slot of a client's connection: the same on every balancer. */
export function slotOf(r0: number, r1: number, r2: number, r3: number, ports: number): number {
  const address = mix(r3 ^ Math.imul(r2, 0x27d4eb2f) ^ Math.imul(r1, 0x165667b1) ^ Math.imul(r0, 0x9e3779b1))
  return (mix(address ^ ports) & 0x7fffffff) % TABLE_SIZE
}
