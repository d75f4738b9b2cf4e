/** Drives the steps of `election.ts` with a clock. */
import { after, between, type Duration, type Instant } from '../../../stack/base/time.ts'
import { type Envelope, has, type SiteStep } from '../../store/commit/sites.ts'
import {
  abandonRound,
  type ElectionMember,
  type ElectionMessage,
  enter,
  judgeElection,
  rebroadcast,
  receive,
} from './election.ts'

export interface ElectionPace {
  /** Time that a member waits for nominations in the first round: several times the delay of a message. */
  readonly timeout: Duration
}

/** Repeats of each message per waiting period. Two members must answer each other before a nomination counts. */
const RESENDS_PER_PERIOD = 8
/** Waiting periods after which a round is abandoned. */
const PERIODS_PER_ROUND = 3
/**
 * Maximum backoff factor. Each round waits twice as long as the previous one, in case messages are slower than
 * expected.
 */
const BACKOFF_MAX = 16

export interface PacedMember {
  readonly member: ElectionMember
  /** When the member entered its current round. */
  readonly since: Instant
  /** When to call {@link tick}; null for never: the election has not begun, or is over. */
  readonly pollAt: Instant | null
}

export interface PacedStep {
  /** As in {@link SiteStep}: save the member's `kept` before sending the messages. */
  readonly paced: PacedMember
  readonly sendAfterKept: readonly Envelope<ElectionMessage>[]
}

export const idleMember = (member: ElectionMember, now: Instant): PacedMember => ({
  member,
  since: now,
  pollAt: null,
})

/** Time that a member waits for nominations in a round. */
export const nominationTimeout = (round: number, { timeout }: ElectionPace): Duration =>
  (timeout * Math.min(2 ** Math.max(0, round - 1), BACKOFF_MAX)) as Duration

/**
 * Longest duration of an election once a majority is connected, if messages take at most an eighth of the longest wait.
 */
export const maxElectionTime = (pace: ElectionPace): Duration =>
  (nominationTimeout(Number.MAX_SAFE_INTEGER, pace) * 3 * PERIODS_PER_ROUND) as Duration

/** Starts a member, or resumes it after a restart. */
export function wake({ member }: PacedMember, now: Instant, pace: ElectionPace): PacedStep {
  const started = member.kept.round === 0 ? enter(member, 1) : member
  return tick(idleMember(started, now), now, pace)
}

export function tick(paced: PacedMember, now: Instant, pace: ElectionPace): PacedStep {
  const wait = nominationTimeout(paced.member.kept.round, pace)
  const waited = between(paced.since, now)
  const sent: Envelope<ElectionMessage>[] = []
  let next = paced
  const due = waited >= PERIODS_PER_ROUND * wait ? [abandonRound] : waited >= wait ? [judgeElection] : []
  for (const action of [...due, rebroadcast]) {
    const step = applyStep(next, action(next.member), now)
    next = step.paced
    sent.push(...step.sendAfterKept)
  }
  return { paced: { ...next, pollAt: nextResend(next.member, now, pace) }, sendAfterKept: sent }
}

export function receivePaced(
  paced: PacedMember,
  envelope: Envelope<ElectionMessage>,
  now: Instant,
  pace: ElectionPace,
): PacedStep {
  const step = applyStep(paced, receive(paced.member, envelope), now)
  const { kept: stored } = step.paced.member
  if (stored.winner !== null) return { ...step, paced: { ...step.paced, pollAt: null } }
  if (stored.round === paced.member.kept.round) return step
  // A member that learns of an election, or of a later round, joins at once.
  const { paced: next, sendAfterKept } = tick(step.paced, now, pace)
  return { paced: next, sendAfterKept: [...step.sendAfterKept, ...sendAfterKept] }
}

function applyStep(
  paced: PacedMember,
  { site, sendAfterSync }: SiteStep<ElectionMember, ElectionMessage>,
  now: Instant,
): PacedStep {
  const since = site.kept.round === paced.member.kept.round ? paced.since : now
  return { paced: { ...paced, member: site, since }, sendAfterKept: sendAfterSync }
}

function nextResend(
  { self, kept: stored, over }: ElectionMember,
  now: Instant,
  { timeout }: ElectionPace,
): Instant | null {
  if (stored.winner !== null) return null
  // A member that is only waiting for others can send less often.
  return after(now, (has(over, self) ? timeout : Math.ceil(timeout / RESENDS_PER_PERIOD)) as Duration)
}
