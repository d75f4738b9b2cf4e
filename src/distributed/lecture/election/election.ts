/**
 * Election by nomination: the members agree on one winner, despite failures of links and members.
 * 1. Members broadcast nominations. 2. All rank them by the same rule. 3. After a wait, each acknowledges the best that
 * it saw. 4. A member acknowledged by a majority announces the winner. 5. Members that receive the announcement in time
 * agree. 6. When a majority agrees, the election is over.
 * A round that does not finish is followed by another. Two promises ensure that all rounds have the same winner. First,
 * a member acknowledges only one nomination per round, so only one member can announce. Second, after acknowledging, it
 * rejects announcements from earlier rounds and reports the last one that it agreed to. That announcement may already
 * have ended the election, so its winner is announced again.
 * A nomination counts only once its sender and a majority hear each other, and only at members that the sender hears.
 * So a member that cannot receive answers can neither win nor block others.
 */
import { unreachable } from '../../../stack/base/errors.ts'
import {
  allSites,
  type Envelope,
  has,
  type SiteSet,
  type SiteStep,
  setOf,
  siteCount,
  toAll,
} from '../../store/commit/sites.ts'
import { betterNomination, type Nomination, type Rule } from './rules.ts'

/** The winner announced in a round. */
export interface Announcement {
  readonly round: number
  readonly winner: number
}

export type ElectionMessage =
  | {
      /** Repeated continually: it also reports which members its sender hears, and the sender's round. */
      readonly kind: 'nominate'
      readonly round: number
      /** Null while a majority does not hear the sender, or if it has no nominee. */
      readonly nominee: number | null
      readonly hears: SiteSet
      /** The sender is no longer waiting for anything in this round. */
      readonly isFinished: boolean
    }
  | { readonly kind: 'acknowledge'; readonly round: number; readonly agreed: Announcement | null }
  | { readonly kind: 'announce'; readonly round: number; readonly winner: number }
  | { readonly kind: 'agree'; readonly round: number }
  | { readonly kind: 'elected'; readonly winner: number }

export interface ElectionRecord {
  /** The latest round that the member knows of; 0 before the first. */
  readonly round: number
  /** The nomination acknowledged in this round. */
  readonly acknowledged: Nomination | null
  /** The last announcement that the member agreed to. */
  readonly agreed: Announcement | null
  readonly winner: number | null
}

/** A member's state for one round, discarded when the round ends. */
export interface Round {
  readonly hears: SiteSet
  /** Members with which this member has two-way contact. */
  readonly reaches: SiteSet
  /** Members that have stopped waiting in this round. */
  readonly over: SiteSet
  readonly best: Nomination | null
  /** Members that acknowledged this member's nomination, and the last announcement that any of them had agreed to. */
  readonly acknowledgedBy: SiteSet
  readonly latest: Announcement | null
  /** The winner that this member announced, and the members that agree. */
  readonly announced: number | null
  readonly agreedBy: SiteSet
  /**
   * The member restarted in this round. It may have announced a winner and forgotten that, so it must not announce
   * again.
   */
  readonly isResting: boolean
}

export interface ElectionMember extends Round {
  readonly self: number
  readonly count: number
  /** Number of members needed for a decision; any two such groups overlap. */
  readonly quorum: number
  readonly rule: Rule
  /** The member's nominee, if any: itself, or a member that it reaches. */
  readonly nominee: number | null
  readonly kept: ElectionRecord
}

type Result = SiteStep<ElectionMember, ElectionMessage>

const newRound = (self: number): Round => ({
  hears: setOf(self),
  reaches: setOf(self),
  over: 0,
  best: null,
  acknowledgedBy: 0,
  latest: null,
  announced: null,
  agreedBy: 0,
  isResting: false,
})

export const startMember = (
  self: number,
  count: number,
  rule: Rule,
  nominee: number | null = self,
): ElectionMember => ({
  self,
  count,
  quorum: Math.floor(count / 2) + 1,
  rule,
  nominee,
  ...newRound(self),
  kept: { round: 0, acknowledged: null, agreed: null, winner: null },
})

/** Returns a member's state after a restart, in which only `kept` survives. */
export const restartMember = (member: ElectionMember): ElectionMember => ({
  ...member,
  ...newRound(member.self),
  isResting: member.kept.round > 0,
})

const stay = (site: ElectionMember, sendAfterSync: readonly Envelope<ElectionMessage>[] = []): Result => ({
  site,
  sendAfterSync,
})
const persist = (member: ElectionMember, stored: Partial<ElectionRecord>): ElectionMember => ({
  ...member,
  kept: { ...member.kept, ...stored },
})
const reply = (site: ElectionMember, to: number, message: ElectionMessage): Result =>
  stay(site, [{ from: site.self, to, message }])
const broadcast = (
  { self, count }: ElectionMember,
  message: ElectionMessage,
): readonly Envelope<ElectionMessage>[] => toAll(self, allSites(count), message)

/** The member's current nomination. */
export function nominationOf(member: ElectionMember): Nomination | null {
  const { self, nominee, quorum, reaches, isResting } = member
  const canWin = !isResting && siteCount(reaches) >= quorum
  return canWin && nominee !== null && has(reaches, nominee) ? { by: self, nominee } : null
}

/** Starts a round, including the first, and discards the previous round's state. */
export const enter = (member: ElectionMember, round: number): ElectionMember => ({
  ...persist(member, { round, acknowledged: null }),
  ...newRound(member.self),
})

/** Resends every message that others may have missed. Call it repeatedly until there is a winner. */
export function rebroadcast(member: ElectionMember): Result {
  const { self, kept: stored, hears, over, announced } = member
  const { round, acknowledged, agreed, winner } = stored
  if (winner !== null || round === 0) return stay(member)
  const nominee = nominationOf(member)?.nominee ?? null
  const messages = [
    ...broadcast(member, { kind: 'nominate', round, nominee, hears, isFinished: has(over, self) }),
  ]
  if (acknowledged !== null && acknowledged.by !== self)
    messages.push({ from: self, to: acknowledged.by, message: { kind: 'acknowledge', round, agreed } })
  if (announced !== null) messages.push(...broadcast(member, { kind: 'announce', round, winner: announced }))
  return stay(member, messages)
}

/**
 * Acknowledges the best nomination once the wait is over. Does nothing if there is none, or one is already
 * acknowledged.
 */
export function judgeElection(member: ElectionMember): Result {
  const { self, kept: stored, rule } = member
  const best = betterNomination(rule, nominationOf(member), member.best)
  if (stored.winner !== null || stored.acknowledged !== null || best === null) return stay(member)
  const next = persist(member, { acknowledged: best })
  const { round, agreed } = stored
  if (best.by === self) return countAcknowledgment(next, self, agreed)
  return reply(next, best.by, { kind: 'acknowledge', round, agreed })
}

/**
 * Gives up on the round. The next round begins only when a majority has given up, so an isolated member cannot disturb
 * the others.
 */
export const abandonRound = (member: ElectionMember): Result =>
  member.kept.winner === null ? stay(markRoundEnded(member, member.self)) : stay(member)

function markRoundEnded(member: ElectionMember, who: number): ElectionMember {
  const endedBy = member.over | setOf(who)
  return siteCount(endedBy) < member.quorum
    ? { ...member, over: endedBy }
    : enter(member, member.kept.round + 1)
}

export function receive(member: ElectionMember, { from, message }: Envelope<ElectionMessage>): Result {
  const { winner } = member.kept
  if (message.kind === 'elected')
    return stay(winner === null ? persist(member, { winner: message.winner }) : member)
  if (winner !== null) return reply(member, from, { kind: 'elected', winner })
  if (message.round < member.kept.round) return stay(member)
  const now = message.round > member.kept.round ? enter(member, message.round) : member
  switch (message.kind) {
    case 'nominate':
      return stay(onNomination(now, from, message))
    case 'acknowledge':
      return countAcknowledgment(now, from, message.agreed)
    case 'announce': {
      const { round } = message
      return reply(persist(now, { agreed: { round, winner: message.winner } }), from, {
        kind: 'agree',
        round,
      })
    }
    case 'agree':
      return now.announced === null ? stay(now) : countAgreement(now, from)
    default:
      return unreachable(message)
  }
}

function onNomination(
  member: ElectionMember,
  from: number,
  { nominee, hears, isFinished }: Extract<ElectionMessage, { kind: 'nominate' }>,
): ElectionMember {
  const reachesSender = has(hears, member.self)
  const nomination = reachesSender && nominee !== null ? { by: from, nominee } : null
  const next = {
    ...member,
    hears: member.hears | setOf(from),
    reaches: reachesSender ? member.reaches | setOf(from) : member.reaches,
    best: betterNomination(member.rule, member.best, nomination),
  }
  return isFinished ? markRoundEnded(next, from) : next
}

function countAcknowledgment(member: ElectionMember, from: number, agreed: Announcement | null): Result {
  if (member.isResting || member.announced !== null || member.nominee === null) return stay(member)
  const acknowledgedBy = member.acknowledgedBy | setOf(from)
  const latest = (agreed?.round ?? 0) > (member.latest?.round ?? 0) ? agreed : member.latest
  const next = { ...member, acknowledgedBy, latest }
  if (siteCount(acknowledgedBy) < member.quorum) return stay(next)
  const { round } = member.kept
  const winner = latest?.winner ?? member.nominee
  const announcing = { ...persist(next, { agreed: { round, winner } }), announced: winner }
  const { site, sendAfterSync } = countAgreement(announcing, member.self)
  return stay(site, [...broadcast(site, { kind: 'announce', round, winner }), ...sendAfterSync])
}

function countAgreement(member: ElectionMember, from: number): Result {
  const agreedBy = member.agreedBy | setOf(from)
  const next = { ...member, agreedBy }
  if (siteCount(agreedBy) < member.quorum) return stay(next)
  const winner = member.announced!
  return stay(persist(next, { winner }), broadcast(next, { kind: 'elected', winner }))
}
