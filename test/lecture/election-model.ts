/**
 * All that can happen to the members of an election. Nothing is known about links and clocks: whatever was sent may arrive at any time, more than once, or
 * never; any member may judge, begin the next round, or die and start again at any time.
 *
 * Two things are simpler than they are, so that more can happen: a member may nominate itself whoever hears it, and any nomination that arrives counts; and
 * a round begins without a majority that has given up the one before.
 */

import type { Model, Move } from '../../src/distributed/campaign/explore.ts'
import * as core from '../../src/distributed/lecture/election/election.ts'
import { createRule } from '../../src/distributed/lecture/election/rules.ts'
import {
  allSites,
  type Envelope,
  has,
  type SiteSet,
  type SiteStep,
  sitesOf,
  toAll,
} from '../../src/distributed/store/commit/sites.ts'

type Sent = Envelope<core.ElectionMessage>

/** A member's state and each message have numbers. */
export interface ElectionWorld {
  readonly members: readonly number[]
  /** In order. */
  readonly sent: readonly number[]
}

/** A mistake in the protocol, to see that it is found. */
export interface Mistake {
  /** What a member is after a step. */
  readonly member?: (member: core.ElectionMember) => core.ElectionMember
  readonly message?: (message: core.ElectionMessage) => core.ElectionMessage
  /** What a crash leaves. */
  readonly crash?: (member: core.ElectionMember) => core.ElectionMember
  readonly receive?: typeof core.receive
}

export interface ElectionLimits {
  readonly rounds: number
  /** Who may die and start again. */
  readonly crashes: SiteSet
  /** Only one member nominates itself in each round, and they take turns: so more rounds can be explored. */
  readonly isAlone?: boolean
  readonly mistake?: Mistake
  /** Keeps messages that nothing can come of any more. */
  readonly keepsAll?: boolean
}

class Numbers<T> {
  readonly all: T[] = []
  private readonly known = new Map<string, number>()

  of(thing: T): number {
    const key = JSON.stringify(thing)
    const number = this.known.get(key) ?? this.all.push(thing) - 1
    if (number >= NUMBERS_MAX) throw new Error('the model has too many states or messages')
    this.known.set(key, number)
    return number
  }
}

interface Numbered {
  readonly member: number
  readonly sent: readonly number[]
}

const same = <T>(thing: T): T => thing
export const nameOf = (member: number): string => 'ABCDE'[member]!

export class ElectionRuns implements Model<ElectionWorld> {
  readonly initial: ElectionWorld
  private readonly members = new Numbers<core.ElectionMember>()
  private readonly envelopes = new Numbers<Sent>()
  private readonly limits: ElectionLimits
  /** What a member does is worked out once. */
  private readonly done: Map<number | string, Numbered>[] = []
  private readonly void = new Map<number, boolean>()

  constructor(count: number, limits: ElectionLimits) {
    this.limits = limits
    const rule = createRule('largest', count, 1)
    const members = Array.from({ length: count }, (_, self) => core.startMember(self, count, rule))
    this.initial = { members: members.map(one => this.members.of(one)), sent: [] }
  }

  at({ members }: ElectionWorld): core.ElectionMember[] {
    const rule = createRule('largest', members.length, 1)
    return members.map(number => ({ ...this.members.all[number]!, rule }))
  }

  keyOf({ members, sent }: ElectionWorld): string {
    return String.fromCharCode(...members, ...sent)
  }

  problemOf(now: ElectionWorld, before: ElectionWorld): string | null {
    const winners = ({ members }: ElectionWorld): (number | null)[] =>
      members.map(number => this.members.all[number]!.kept.winner)
    return problemOf(winners(now), winners(before))
  }

  *moves(world: ElectionWorld): Generator<Move<ElectionWorld>> {
    for (const number of world.sent) {
      const { from, to, message } = this.envelopes.all[number]!
      const { receive = core.receive } = this.limits.mistake ?? {}
      const next = this.step(world.members[to]!, number, member => {
        const { site, sendAfterSync } = receive(member, { from, to, message })
        const isSameRound = site.kept.round === member.kept.round
        return { site: { ...site, reaches: isSameRound ? member.reaches : 0 }, sendAfterSync }
      })
      if (next.member !== world.members[to] || next.sent.some(one => !world.sent.includes(one)))
        yield [
          () => `${nameOf(to)} hears from ${nameOf(from)}: ${textOf(message)}`,
          this.after(world, to, next),
        ]
    }
    for (const [at, number] of world.members.entries()) {
      const { kept } = this.members.all[number]!
      if (kept.winner !== null) continue
      if (kept.round < this.limits.rounds) {
        const next = this.step(number, 'enter', member => ({
          ...{ site: core.enter(member, kept.round + 1), sendAfterSync: [] },
        }))
        yield [() => `${nameOf(at)} begins round ${kept.round + 1}`, this.after(world, at, next)]
      }
      if (kept.round > 0) {
        if (this.limits.isAlone !== true || (kept.round - 1) % world.members.length === at) {
          const next = this.step(number, 'nominate', nominate)
          yield [() => `${nameOf(at)} nominates itself`, this.after(world, at, next)]
        }
        yield [
          () => `${nameOf(at)} judges`,
          this.after(world, at, this.step(number, 'judge', core.judgeElection)),
        ]
        const { crash = same } = this.limits.mistake ?? {}
        const again = this.step(number, 'crash', member => ({
          ...{ site: crash(core.restartMember(member)), sendAfterSync: [] },
        }))
        if (has(this.limits.crashes, at))
          yield [() => `${nameOf(at)} dies and starts again`, this.after(world, at, again)]
      }
      for (const [from, other] of world.members.entries()) {
        const { winner } = this.members.all[other]!.kept
        if (winner === null) continue
        const message = { kind: 'elected' as const, winner }
        const next = this.step(number, `elected ${winner}`, member =>
          core.receive(member, { from, to: at, message }),
        )
        yield [
          () => `${nameOf(at)} hears from ${nameOf(from)}: ${textOf(message)}`,
          this.after(world, at, next),
        ]
      }
    }
  }

  private step(
    number: number,
    action: number | string,
    act: (member: core.ElectionMember) => SiteStep<core.ElectionMember, core.ElectionMessage>,
  ): Numbered {
    const done = (this.done[number] ??= new Map<number | string, Numbered>())
    const known = done.get(action)
    if (known !== undefined) return known
    const before = { ...this.members.all[number]!, rule: (nominee: number) => nominee }
    const { site, sendAfterSync } = act(before)
    const { member: ofMember = same, message: ofMessage = same } = this.limits.mistake ?? {}
    const sent = sendAfterSync.flatMap(({ message, ...more }) =>
      // Who knows the winner says so to all who ask: see `moves`.
      message.kind === 'elected' ? [] : [this.envelopes.of({ ...more, message: ofMessage(message) })],
    )
    const next = { member: this.members.of(simple(ofMember(site))), sent }
    done.set(action, next)
    return next
  }

  private after({ members, sent }: ElectionWorld, at: number, next: Numbered): ElectionWorld {
    const now = members.with(at, next.member)
    const isKnown = next.sent.every(number => sent.includes(number))
    const all = isKnown ? sent : [...new Set([...sent, ...next.sent])].sort((a, b) => a - b)
    if (this.limits.keepsAll === true) return { members: now, sent: all }
    return { members: now, sent: all.filter(number => !this.isVoid(now, number)) }
  }

  private isVoid(members: readonly number[], number: number): boolean {
    const envelope = this.envelopes.all[number]!
    const member = members[envelope.to]!
    const key = member * NUMBERS_MAX + number
    const known = this.void.get(key)
    if (known !== undefined) return known
    const isVoid = isVoidFor(this.members.all[member]!, envelope)
    this.void.set(key, isVoid)
    return isVoid
  }
}

/** A number is one character of a key. */
const NUMBERS_MAX = 65_536

/** Nobody has to say whom it hears. What is left of a round that a member does not need any more goes. */
function simple(member: core.ElectionMember): core.ElectionMember {
  const everybody = allSites(member.count)
  const { kept } = member
  const isDecided = kept.winner !== null
  return {
    ...member,
    ...{ hears: everybody, over: 0 },
    reaches: isDecided || kept.acknowledged !== null || member.reaches !== everybody ? 0 : everybody,
    best: isDecided || kept.acknowledged !== null ? null : member.best,
    ...(member.announced === null ? {} : { acknowledgedBy: 0, latest: null }),
    ...(isDecided ? { acknowledgedBy: 0, latest: null, announced: null, agreedBy: 0, isResting: false } : {}),
    ...(isDecided ? { kept: { round: 0, acknowledged: null, agreed: null, winner: kept.winner } } : {}),
  }
}

/** All hear it from now on. */
function nominate(member: core.ElectionMember): SiteStep<core.ElectionMember, core.ElectionMessage> {
  const { self, count, nominee, kept, isResting } = member
  if (isResting) return { site: member, sendAfterSync: [] }
  const everybody = allSites(count)
  const message = {
    ...{ kind: 'nominate' as const, round: kept.round, nominee, hears: everybody, isFinished: false },
  }
  return { site: { ...member, reaches: everybody }, sendAfterSync: toAll(self, everybody, message) }
}

/** Whether nothing will ever come of a message, but an answer that was given before. */
function isVoidFor(member: core.ElectionMember, { from, message }: Sent): boolean {
  const { kept, isResting, announced, acknowledgedBy, agreedBy } = member
  if (kept.winner !== null || message.kind === 'elected' || message.round < kept.round) return true
  if (message.round > kept.round) return false
  switch (message.kind) {
    case 'nominate':
      return kept.acknowledged !== null
    case 'acknowledge':
      return isResting || announced !== null || has(acknowledgedBy, from)
    case 'announce':
      return kept.agreed?.round === message.round
    case 'agree':
      return announced === null || has(agreedBy, from)
  }
}

function textOf(message: core.ElectionMessage): string {
  const { kind, ...more } = message
  return [kind, ...Object.entries(more).map(([name, value]) => `${name} ${JSON.stringify(value)}`)].join(' ')
}

/** Agreement, and that a member decides once. @param winners - as each member knows it */
export function problemOf(
  winners: readonly (number | null)[],
  before: readonly (number | null)[],
): string | null {
  if (new Set(winners.filter(winner => winner !== null)).size > 1) return 'there are two winners'
  const isUnstable = before.some((winner, at) => winner !== null && winner !== winners[at])
  return isUnstable ? 'a member changes its decision' : null
}

/**
 * From any state, a majority that stays connected elects somebody: what its members kept is all that they start from.
 * @returns who does not, if anybody
 */
export function undecided(members: readonly core.ElectionMember[], connected: SiteSet): string | null {
  const now = members.map(core.restartMember)
  const flying: Sent[] = []
  const take = (
    at: number,
    { site, sendAfterSync }: SiteStep<core.ElectionMember, core.ElectionMessage>,
  ): void => {
    now[at] = site
    flying.push(...sendAfterSync.filter(({ to }) => has(connected, to)))
  }
  const all = [...sitesOf(connected)]
  const waits = (): number[] => all.filter(at => now[at]!.kept.winner === null)
  const begun = Math.max(1, ...all.map(at => now[at]!.kept.round))
  for (const at of waits()) if (now[at]!.kept.round === 0) now[at] = core.enter(now[at]!, begun)
  // In the round that they were in when they started again they nominate nobody; the next one ends the election.
  const patient = [core.rebroadcast, core.rebroadcast, core.rebroadcast, core.judgeElection]
  for (const act of [...patient, core.abandonRound, ...patient, core.rebroadcast])
    for (const at of waits()) {
      take(at, act(now[at]!))
      for (let envelope = flying.shift(); envelope !== undefined; envelope = flying.shift())
        take(envelope.to, core.receive(now[envelope.to]!, envelope))
    }
  const left = waits()
  return left.length === 0
    ? null
    : `${left.map(nameOf).join('')} cannot decide while ${all.map(nameOf).join('')} are connected`
}
