/**
 * E3PC, enhanced three-phase commit: sites that are connected to a majority always reach a decision, and no two sites
 * ever decide differently, however links and sites fail. With only two sites, a majority needs both. After Keidar and
 * Dolev, "Increasing the resilience of distributed and replicated database systems" (1998).
 * Without faults it is three-phase commit that waits for a majority. After a fault, any site may elect itself
 * coordinator and collect the others' states. Two round numbers rank those states: `elected` is the last round whose
 * coordinator a site promised to follow, and `attempt` the last round in which the site prepared. The latest attempt
 * among a majority wins, since an earlier attempt cannot have reached a decision.
 */
import { unreachable } from '../../../stack/base/errors.ts'
import { allSites, type Envelope, type SiteSet, type SiteStep, setOf, siteCount, toAll } from './sites.ts'

export const PHASES = ['idle', 'waiting', 'pre-commit', 'pre-abort', 'committed', 'aborted'] as const
export type E3pcPhase = (typeof PHASES)[number]

/** Each round belongs to one site: the round number modulo the number of sites. Round 0 is the fault-free round. */
export type E3pcMessage =
  | E3pcReply
  | { readonly kind: 'vote?' | 'no' }
  | { readonly kind: 'elect'; readonly round: number }
  | { readonly kind: 'prepare'; readonly round: number; readonly phase: 'pre-commit' | 'pre-abort' }
  /** A later round has begun. */
  | { readonly kind: 'late'; readonly elected: number }
  | { readonly kind: 'decided'; readonly phase: 'committed' | 'aborted' }

/** Replies that a coordinator counts. */
type E3pcReply =
  | { readonly kind: 'yes' }
  | { readonly kind: 'state'; readonly round: number; readonly phase: E3pcPhase; readonly attempt: number }
  | { readonly kind: 'ready'; readonly round: number }

export interface E3pcRecord {
  readonly phase: E3pcPhase
  readonly elected: number
  /** The last round in which this site prepared; -1 if none. */
  readonly attempt: number
}

/** The replies that a coordinator is waiting for. */
type Task =
  | { readonly wants: 'votes'; readonly answered: SiteSet }
  | {
      readonly wants: 'states'
      readonly answered: SiteSet
      readonly round: number
      /** The latest attempt among the sites that answered, and the phase that it prepared. */
      readonly attempt: number
      readonly phase: E3pcPhase
    }
  | { readonly wants: 'ready'; readonly answered: SiteSet; readonly round: number }

export interface E3pcSite {
  readonly self: number
  readonly count: number
  /** Number of sites needed for a decision; any two such groups overlap. */
  readonly quorum: number
  /** This site's vote: whether its part can be done. */
  readonly votesYes: boolean
  readonly kept: E3pcRecord
  readonly task: Task | null
}

type Result = SiteStep<E3pcSite, E3pcMessage>

export const startSite = (self: number, count: number, votesYes: boolean): E3pcSite => ({
  self,
  count,
  quorum: Math.floor(count / 2) + 1,
  votesYes,
  task: null,
  kept: { phase: 'idle', elected: 0, attempt: -1 },
})

export const isDecided = ({ kept: { phase } }: E3pcSite): boolean =>
  phase === 'committed' || phase === 'aborted'

const stay = (site: E3pcSite, sendAfterSync: readonly Envelope<E3pcMessage>[] = []): Result => ({
  site,
  sendAfterSync,
})
const reply = (site: E3pcSite, to: number, message: E3pcMessage): Result =>
  stay(site, [{ from: site.self, to, message }])
const broadcast = (site: E3pcSite, message: E3pcMessage): readonly Envelope<E3pcMessage>[] =>
  toAll(site.self, allSites(site.count), message)
const withRecord = (site: E3pcSite, stored: Partial<E3pcRecord>): E3pcSite => ({
  ...site,
  kept: { ...site.kept, ...stored },
})

/** Starts the protocol at site 0. */
export function begin(site: E3pcSite): Result {
  if (!site.votesYes) return decide(site, 'aborted')
  const task = { wants: 'votes' as const, answered: setOf(site.self) }
  return stay({ ...withRecord(site, { phase: 'waiting' }), task }, broadcast(site, { kind: 'vote?' }))
}

function decide(site: E3pcSite, phase: 'committed' | 'aborted'): Result {
  return stay({ ...withRecord(site, { phase }), task: null }, broadcast(site, { kind: 'decided', phase }))
}

/** Makes this site the coordinator, after a period without messages. Called again if no decision results. */
export function elect(site: E3pcSite): Result {
  const { self, count, kept: stored } = site
  if (isDecided(site)) return stay(site)
  // Aborting is safe: no site can commit before this site has voted, or before site 0 has prepared.
  if (stored.phase === 'idle' || (self === 0 && stored.phase === 'waiting')) return decide(site, 'aborted')
  const round = stored.elected + 1 + ((((self - stored.elected - 1) % count) + count) % count)
  const { attempt, phase } = stored
  const task = { wants: 'states' as const, answered: setOf(self), round, attempt, phase }
  return stay({ ...withRecord(site, { elected: round }), task }, broadcast(site, { kind: 'elect', round }))
}

export function receive(site: E3pcSite, { from, message }: Envelope<E3pcMessage>): Result {
  const { kept: stored } = site
  if (message.kind === 'decided')
    return isDecided(site) ? stay(site) : stay({ ...withRecord(site, { phase: message.phase }), task: null })
  if (stored.phase === 'committed' || stored.phase === 'aborted')
    return reply(site, from, { kind: 'decided', phase: stored.phase })
  // The other sites went ahead before this one voted. A missing vote counts as a no.
  if (stored.phase === 'idle' && message.kind !== 'vote?') return decide(site, 'aborted')
  switch (message.kind) {
    case 'vote?':
      if (stored.phase !== 'idle') return stay(site)
      if (site.votesYes) return reply(withRecord(site, { phase: 'waiting' }), from, { kind: 'yes' })
      return reply(withRecord(site, { phase: 'aborted' }), from, { kind: 'no' })
    case 'no':
      return site.task?.wants === 'votes' ? decide(site, 'aborted') : stay(site)
    case 'elect': {
      const { round } = message
      if (round <= stored.elected) return reply(site, from, { kind: 'late', elected: stored.elected })
      const { phase, attempt } = stored
      const next = { ...withRecord(site, { elected: round }), task: null }
      return reply(next, from, { kind: 'state', round, phase, attempt })
    }
    case 'prepare': {
      const { round, phase } = message
      if (round < stored.elected) return reply(site, from, { kind: 'late', elected: stored.elected })
      const next = { ...withRecord(site, { phase, elected: round, attempt: round }), task: null }
      return reply(next, from, { kind: 'ready', round })
    }
    case 'late':
      if (message.elected <= stored.elected) return stay(site)
      return stay({ ...withRecord(site, { elected: message.elected }), task: null })
    case 'yes':
    case 'state':
    case 'ready':
      return countReply(site, from, message)
    default:
      return unreachable(message)
  }
}

function countReply(site: E3pcSite, from: number, message: E3pcReply): Result {
  const { task, quorum } = site
  if (task === null) return stay(site)
  const replied = task.answered | setOf(from)
  if (task.wants === 'votes' && message.kind === 'yes') {
    if (replied === allSites(site.count)) return prepare(site, 0, 'pre-commit')
    return stay({ ...site, task: { ...task, answered: replied } })
  }
  if (task.wants === 'votes' || message.kind === 'yes' || message.round !== task.round) return stay(site)
  if (task.wants === 'states' && message.kind === 'state') {
    const { attempt, phase } = message.attempt > task.attempt ? message : task
    if (siteCount(replied) < quorum)
      return stay({ ...site, task: { ...task, answered: replied, attempt, phase } })
    return prepare(site, task.round, phase === 'pre-commit' ? 'pre-commit' : 'pre-abort')
  }
  if (task.wants === 'states' || message.kind === 'state') return stay(site)
  if (siteCount(replied) < quorum) return stay({ ...site, task: { ...task, answered: replied } })
  return decide(site, site.kept.phase === 'pre-commit' ? 'committed' : 'aborted')
}

function prepare(site: E3pcSite, round: number, phase: 'pre-commit' | 'pre-abort'): Result {
  const task = { wants: 'ready' as const, answered: setOf(site.self), round }
  const next = { ...withRecord(site, { phase, attempt: round }), task }
  return stay(next, broadcast(site, { kind: 'prepare', round, phase }))
}

/** Restarts a site. Its durable state remains; the replies that it had collected as coordinator are lost. */
export const restart = (site: E3pcSite): E3pcSite => ({ ...site, task: null })
