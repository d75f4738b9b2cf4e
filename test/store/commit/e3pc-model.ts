/**
 * All that can happen to the sites of an E3PC. Nothing is known about links and clocks: whatever was sent may arrive at any time, more than once, or never; any
 * site may take over at any time, or die and start again. So every order of messages, every partition and every crash is among these runs.
 */

import type { Model, Move } from '../../../src/distributed/campaign/explore.ts'
import * as e3pc from '../../../src/distributed/store/commit/e3pc.ts'
import {
  type Envelope,
  has,
  type SiteSet,
  type SiteStep,
  setOf,
  sitesOf,
} from '../../../src/distributed/store/commit/sites.ts'
import { nameOf, problemOf, setName } from './commit-problems.ts'

/** A site's state and each message have numbers, and the messages that were sent are a set of bits. */
export interface E3pcWorld {
  readonly sites: readonly number[]
  readonly sent: bigint
}

export interface E3pcLimits {
  /** Coordinators after the first one: 2 means up to round 2. */
  readonly rounds: number
  /** A mistake in the protocol, to see that it is found. */
  readonly mistake?: Mistake
  /** Keeps messages that nothing can come of any more. */
  readonly keepsAll?: boolean
}

export interface Mistake {
  /** What a site is after each step. */
  readonly site?: (site: e3pc.E3pcSite) => e3pc.E3pcSite
  /** What a message says. */
  readonly message?: (message: e3pc.E3pcMessage) => e3pc.E3pcMessage
  /** What a crash leaves. */
  readonly crash?: (site: e3pc.E3pcSite) => e3pc.E3pcSite
}

class Numbers<T> {
  readonly all: T[] = []
  private readonly known = new Map<string, number>()

  of(thing: T): number {
    const key = JSON.stringify(thing)
    const number = this.known.get(key) ?? this.all.push(thing) - 1
    this.known.set(key, number)
    return number
  }
}

export class E3pcRuns implements Model<E3pcWorld> {
  readonly initial: E3pcWorld
  private readonly sites = new Numbers<e3pc.E3pcSite>()
  private readonly envelopes = new Numbers<Envelope<e3pc.E3pcMessage>>()
  private readonly limits: E3pcLimits
  /** What a site does with a message is worked out once. */
  private readonly done = new Map<number, Numbered>()
  private readonly void = new Map<number, boolean>()

  constructor(votes: readonly boolean[], limits: E3pcLimits) {
    this.limits = limits
    const sites = votes.map((votesYes, self) => e3pc.startSite(self, votes.length, votesYes))
    const { site, sent } = this.numbered(e3pc.begin(sites[0]!))
    this.initial = { sites: sites.map(one => this.sites.of(one)).with(0, site), sent }
  }

  private numbered({ site, sendAfterSync }: SiteStep<e3pc.E3pcSite, e3pc.E3pcMessage>): Numbered {
    const { site: ofSite = same, message: ofMessage = same } = this.limits.mistake ?? {}
    let sent = 0n
    for (const { message, ...more } of sendAfterSync) {
      // Who is decided, or has promised a later round, says so to all who care: see `moves`.
      if (message.kind === 'decided' || message.kind === 'late' || message.kind === 'no') continue
      sent |= 1n << BigInt(this.envelopes.of({ ...more, message: ofMessage(message) }))
    }
    return { site: this.sites.of(ofSite(site)), sent }
  }

  at({ sites }: E3pcWorld): e3pc.E3pcSite[] {
    return sites.map(number => this.sites.all[number]!)
  }

  keyOf({ sites, sent }: E3pcWorld): string {
    return `${sites.join()} ${sent.toString(32)}`
  }

  problemOf(now: E3pcWorld, before: E3pcWorld): string | null {
    return problemOf(({ kept }) => kept.phase, this.at(now), this.at(before))
  }

  *moves(world: E3pcWorld): Generator<Move<E3pcWorld>> {
    const { sites } = world
    for (const number of bitsOf(world.sent)) {
      const { from, to, message } = this.envelopes.all[number]!
      const next = this.step(sites[to]!, number, site => e3pc.receive(site, { from, to, message }))
      if (next.site !== sites[to] || (next.sent & ~world.sent) !== 0n)
        yield [
          () => `${nameOf(to)} hears from ${nameOf(from)}: ${textOf(message)}`,
          this.after(world, to, next),
        ]
    }
    for (const [at, number] of sites.entries()) {
      if (e3pc.isDecided(this.sites.all[number]!)) continue
      const next = this.step(number, ELECT, e3pc.elect)
      if (this.sites.all[next.site]!.kept.elected <= this.limits.rounds)
        yield [() => `${nameOf(at)} takes over`, this.after(world, at, next)]
      const { crash = same } = this.limits.mistake ?? {}
      const again = this.step(number, CRASH, site => ({ site: crash(e3pc.restart(site)), sendAfterSync: [] }))
      yield [() => `${nameOf(at)} dies and starts again`, this.after(world, at, again)]
      yield* this.rumours(world, at)
    }
  }

  /** What a site may hear from anybody who has decided, or follows a later coordinator. */
  private *rumours(world: E3pcWorld, to: number): Generator<Move<E3pcWorld>> {
    for (const [from, number] of world.sites.entries()) {
      const { phase, elected } = this.sites.all[number]!.kept
      const isOver = phase === 'committed' || phase === 'aborted'
      if (!isOver && elected <= this.sites.all[world.sites[to]!]!.kept.elected) continue
      const message = isOver ? { kind: 'decided' as const, phase } : { kind: 'late' as const, elected }
      const action = isOver ? (phase === 'committed' ? COMMITTED : ABORTED) : LATE + elected
      const next = this.step(world.sites[to]!, action, site => e3pc.receive(site, { from, to, message }))
      yield [
        () => `${nameOf(to)} hears from ${nameOf(from)}: ${textOf(message)}`,
        this.after(world, to, next),
      ]
    }
  }

  /** What a site does is worked out once. @param action - a number for what happens to it */
  private step(
    site: number,
    action: number,
    act: (site: e3pc.E3pcSite) => SiteStep<e3pc.E3pcSite, e3pc.E3pcMessage>,
  ): Numbered {
    const key = site * ACTIONS_MAX + action
    let next = this.done.get(key)
    if (next === undefined) this.done.set(key, (next = this.numbered(act(this.sites.all[site]!))))
    return next
  }

  private after(world: E3pcWorld, at: number, next: Numbered): E3pcWorld {
    const sites = world.sites.with(at, next.site)
    let sent = world.sent | next.sent
    if (this.limits.keepsAll !== true)
      for (const number of bitsOf(sent))
        if (this.isVoid(sites[this.envelopes.all[number]!.to]!, number)) sent &= ~(1n << BigInt(number))
    return { sites, sent }
  }

  private isVoid(site: number, number: number): boolean {
    const key = site * ACTIONS_MAX + number
    const known = this.void.get(key)
    if (known !== undefined) return known
    const isVoid = isVoidFor(this.sites.all[site]!, this.envelopes.all[number]!)
    this.void.set(key, isVoid)
    return isVoid
  }
}

interface Numbered {
  readonly site: number
  readonly sent: bigint
}

/** What can happen to a site: each message has its number, and so have these. */
const ACTIONS_MAX = 4_096
const [ELECT, CRASH, COMMITTED, ABORTED, LATE] = [4_000, 4_001, 4_002, 4_003, 4_004]

/** Lowest first. It takes a word at a time, since each operation on a bigint allocates. */
function bitsOf(set: bigint): number[] {
  const bits: number[] = []
  for (let first = 0, left = set; left !== 0n; first += 32, left >>= 32n)
    for (let word = Number(BigInt.asIntN(32, left)); word !== 0; word &= word - 1)
      bits.push(first + 31 - Math.clz32(word & -word))
  return bits
}

/** Whether nothing will ever come of a message, but an answer that changes nothing. */
function isVoidFor(site: e3pc.E3pcSite, { from, message }: Envelope<e3pc.E3pcMessage>): boolean {
  const { kept, task } = site
  if (e3pc.isDecided(site)) return true
  switch (message.kind) {
    case 'vote?':
      return kept.phase !== 'idle'
    case 'elect':
      return message.round <= kept.elected
    case 'prepare':
      return message.round < kept.elected
    case 'yes':
      return task?.wants !== 'votes' || has(task.answered, from)
    case 'state':
    case 'ready': {
      const wants = message.kind === 'state' ? 'states' : 'ready'
      // A round is begun once, so its task does not come back.
      const isAhead = wants === 'ready' && task?.wants === 'states' && task.round === message.round
      if (isAhead) return false
      return task?.wants !== wants || task.round !== message.round || has(task.answered, from)
    }
    default:
      return false
  }
}

const same = <T>(thing: T): T => thing

function textOf(message: e3pc.E3pcMessage): string {
  const { kind, ...more } = message
  return [kind, ...Object.entries(more).map(([name, value]) => `${name} ${value}`)].join(' ')
}

/**
 * From any state, a majority that stays connected decides: what its sites kept is all that they start from.
 * @returns who does not, if anybody
 */
export function undecided(sites: readonly e3pc.E3pcSite[], connected: SiteSet): string | null {
  const now = sites.map(e3pc.restart)
  const flying: Envelope<e3pc.E3pcMessage>[] = []
  const step = (at: number, { site, sendAfterSync }: SiteStep<e3pc.E3pcSite, e3pc.E3pcMessage>): void => {
    now[at] = site
    flying.push(...sendAfterSync.filter(({ to }) => has(connected, to)))
  }
  const members = [...sitesOf(connected)]
  // The first one tries again until it is ahead of all; then it tells the others.
  for (let attempt = 0; attempt < 3; attempt++) {
    const [first] = members.filter(at => !e3pc.isDecided(now[at]!))
    if (first === undefined) return null
    step(first, e3pc.elect(now[first]!))
    for (let envelope = flying.shift(); envelope !== undefined; envelope = flying.shift())
      step(envelope.to, e3pc.receive(now[envelope.to]!, envelope))
  }
  const left = members.filter(at => !e3pc.isDecided(now[at]!))
  return left.length === 0
    ? null
    : `${setName(setOf(...left))} cannot decide while ${setName(connected)} are connected`
}
