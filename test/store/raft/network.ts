/** A network that loses, delays, doubles and reorders, and has links that are cut in one direction. */
import type { Random } from '../../../src/stack/base/prng.ts'
import type { Events } from './events.ts'

export interface NetworkFaults {
  /** Shares of messages, from 0 to 1. */
  readonly loss: number
  readonly double: number
  /** Arrive so late that everything has changed. */
  readonly stale: number
  /** Overtake others. */
  readonly early: number
}

export const GOOD_NETWORK: NetworkFaults = { loss: 0, double: 0, stale: 0, early: 0 }
const JITTER_US = 400
/** With it, a round trip takes at most a fifth of the election timeout. */
export const DELAY_US_MAX = 2_000 - JITTER_US
const STALE_US = 200_000

export class Network {
  faults: NetworkFaults = GOOD_NETWORK
  delayUs = 100
  /** Directions in which nothing gets through. */
  private readonly cut = new Set<number>()
  /** When the last message of each direction arrives. */
  private readonly lastAt = new Map<number, number>()
  private readonly events: Events
  private readonly random: Random

  constructor(events: Events, random: Random) {
    this.events = events
    this.random = random
  }

  carry(from: bigint, to: bigint, arrive: () => void): void {
    const link = linkOf(from, to)
    const { loss, double } = this.faults
    if (this.cut.has(link) || this.chance(loss)) return
    this.deliver(link, arrive)
    if (this.chance(double)) this.deliver(link, arrive)
  }

  private deliver(link: number, arrive: () => void): void {
    const { events, random, faults } = this
    const at = events.now + this.delayUs + random.below(JITTER_US)
    if (this.chance(faults.stale)) return events.plan(at + random.below(STALE_US), arrive)
    if (this.chance(faults.early)) return events.plan(at, arrive)
    const inOrder = Math.max(at, this.lastAt.get(link) ?? 0)
    this.lastAt.set(link, inOrder)
    events.plan(inOrder, arrive)
  }

  private chance(share: number): boolean {
    return share > 0 && this.random.unit() < share
  }

  /** In this direction only. */
  cutLink(from: bigint, to: bigint): void {
    this.cut.add(linkOf(from, to))
  }

  /** Whether both hear each other. */
  isWhole(one: bigint, other: bigint): boolean {
    return !this.cut.has(linkOf(one, other)) && !this.cut.has(linkOf(other, one))
  }

  separate(some: readonly bigint[], others: readonly bigint[]): void {
    for (const one of some)
      for (const other of others) {
        this.cutLink(one, other)
        this.cutLink(other, one)
      }
  }

  heal(): void {
    this.cut.clear()
  }
}

/** A small number for each direction: ids are small here. */
const linkOf = (from: bigint, to: bigint): number => Number(from) * 1_024 + Number(to)
