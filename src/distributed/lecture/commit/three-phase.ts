/**
 * Textbook three-phase commit: ask for conflicts, prepare, commit. A site that loses the coordinator elects a new one
 * among the sites that it reaches. The new coordinator commits if any site was prepared, and aborts otherwise.
 * The protocol never blocks, because it assumes that a site that does not answer is dead. If a link was cut instead,
 * one side may commit while the other aborts. So this is for teaching; E3PC is for real use. See Skeen, "Nonblocking
 * commit protocols" (1981).
 */
import { unreachable } from '../../../stack/base/errors.ts'
import {
  allSites,
  type Envelope,
  has,
  type SiteSet,
  type SiteStep,
  setOf,
  sitesOf,
  toAll,
} from '../../store/commit/sites.ts'

export type ThreePhasePhase = 'idle' | 'waiting' | 'prepared' | 'committed' | 'aborted'

export const MESSAGES = [
  'conflicts?',
  'yes',
  'no',
  'prepare',
  'ready',
  'commit',
  'abort',
  // A new coordinator's query for each site's state, followed by the possible answers.
  'how far?',
  'at idle',
  'at waiting',
  'at prepared',
  'at committed',
  'at aborted',
  // Sent by a site that has restarted, and may only follow the decision of the others.
  'what happened?',
] as const
export type ThreePhaseMessage = (typeof MESSAGES)[number]

/** The replies that a coordinator waits for: one from each reachable site. */
interface Task {
  readonly wants: 'votes' | 'ready' | 'phases'
  readonly answered: SiteSet
  /** Whether any site was prepared. */
  readonly isPrepared: boolean
}

export interface ThreePhaseSite {
  readonly self: number
  readonly count: number
  /** The site's vote: whether it can do its part of the transaction. */
  readonly votesYes: boolean
  readonly kept: ThreePhasePhase
  /** Whether the site crashed mid-protocol, and so does not know what the others agreed meanwhile. */
  readonly wasDead: boolean
  readonly reached: SiteSet
  /** The coordinator that this site follows. A later coordinator has a higher number. */
  readonly coordinator: number
  readonly task: Task | null
}

type Result = SiteStep<ThreePhaseSite, ThreePhaseMessage>

export const startSite = (self: number, count: number, votesYes: boolean): ThreePhaseSite => ({
  self,
  count,
  votesYes,
  kept: 'idle',
  wasDead: false,
  reached: allSites(count),
  coordinator: 0,
  task: null,
})

export const isDecided = ({ kept: stored }: ThreePhaseSite): boolean =>
  stored === 'committed' || stored === 'aborted'

const stay = (site: ThreePhaseSite, sendAfterSync: readonly Envelope<ThreePhaseMessage>[] = []): Result => ({
  site,
  sendAfterSync,
})
const reply = (site: ThreePhaseSite, to: number, message: ThreePhaseMessage): Result =>
  stay(site, [{ from: site.self, to, message }])

/** Starts the protocol at site 0. */
export function begin(site: ThreePhaseSite): Result {
  if (!site.votesYes) return decide(site, 'aborted')
  return request({ ...site, kept: 'waiting' }, 'votes', 'conflicts?')
}

function request(site: ThreePhaseSite, wants: Task['wants'], message: ThreePhaseMessage): Result {
  const isPrepared = site.kept === 'prepared'
  const coordinator = { ...site, task: { wants, answered: setOf(site.self), isPrepared } }
  const { site: next, sendAfterSync } = advance(coordinator)
  return stay(next, [...toAll(site.self, site.reached, message), ...sendAfterSync])
}

function decide(site: ThreePhaseSite, stored: 'committed' | 'aborted'): Result {
  const message = stored === 'committed' ? 'commit' : 'abort'
  return stay({ ...site, kept: stored, task: null }, toAll(site.self, site.reached, message))
}

/** Advances a coordinator once all reachable sites have answered. */
function advance(site: ThreePhaseSite): Result {
  const { task, reached, count } = site
  if (task === null || (reached & ~task.answered) !== 0) return stay(site)
  switch (task.wants) {
    case 'votes':
      if (task.answered !== allSites(count)) return decide(site, 'aborted')
      return request({ ...site, kept: 'prepared' }, 'ready', 'prepare')
    case 'ready':
      // Sites that did not answer are assumed dead.
      return decide(site, 'committed')
    case 'phases':
      if (!task.isPrepared) return decide(site, 'aborted')
      return request({ ...site, kept: 'prepared' }, 'ready', 'prepare')
    default:
      return unreachable(task.wants)
  }
}

function recordReply(site: ThreePhaseSite, from: number, wants: Task['wants'], isPrepared = false): Result {
  const { task } = site
  if (task?.wants !== wants) return stay(site)
  const next = { ...task, answered: task.answered | setOf(from), isPrepared: task.isPrepared || isPrepared }
  return advance({ ...site, task: next })
}

export function receive(site: ThreePhaseSite, { from, message }: Envelope<ThreePhaseMessage>): Result {
  if (message === 'what happened?') {
    if (!isDecided(site)) return stay(site)
    return reply(site, from, site.kept === 'committed' ? 'commit' : 'abort')
  }
  if (site.wasDead) {
    if (isDecided(site) || (message !== 'commit' && message !== 'abort')) return stay(site)
    return stay({ ...site, kept: message === 'commit' ? 'committed' : 'aborted' })
  }
  switch (message) {
    case 'yes':
      return recordReply(site, from, 'votes')
    case 'ready':
      return recordReply(site, from, 'ready')
    case 'no':
      return site.task?.wants === 'votes' ? decide(site, 'aborted') : stay(site)
    case 'at idle':
    case 'at waiting':
    case 'at prepared':
      return recordReply(site, from, 'phases', message === 'at prepared')
    case 'at committed':
    case 'at aborted':
      return site.task === null
        ? stay(site)
        : decide(site, message === 'at committed' ? 'committed' : 'aborted')
    default:
      // Ignore an earlier coordinator once a later one has asked.
      return from < site.coordinator
        ? stay(site)
        : followCoordinator({ ...site, coordinator: from }, from, message)
  }
}

function followCoordinator(site: ThreePhaseSite, from: number, message: ThreePhaseMessage): Result {
  if (message === 'how far?') {
    // A site that has not voted yet votes no.
    const next: ThreePhaseSite = site.kept === 'idle' ? { ...site, kept: 'aborted' } : site
    return reply(next, from, `at ${next.kept}`)
  }
  if (isDecided(site)) return stay(site)
  if (message === 'commit' || message === 'abort')
    return stay({ ...site, kept: message === 'commit' ? 'committed' : 'aborted', task: null })
  if (message === 'prepare') return reply({ ...site, kept: 'prepared' }, from, 'ready')
  return site.votesYes
    ? reply({ ...site, kept: 'waiting' }, from, 'yes')
    : reply({ ...site, kept: 'aborted' }, from, 'no')
}

/** Updates the set of reachable sites. The protocol assumes that all others are dead, and relies on that. */
export function updateReachable(site: ThreePhaseSite, reached: SiteSet): Result {
  const next = { ...site, reached }
  if (site.wasDead)
    return isDecided(site) ? stay(next) : stay(next, toAll(site.self, reached, 'what happened?'))
  if (site.task !== null) return advance(next)
  const [elected] = sitesOf(reached)
  if (has(reached, site.coordinator) || elected !== site.self) return stay(next)
  const successor = { ...next, coordinator: site.self }
  if (site.kept === 'committed' || site.kept === 'aborted') return decide(successor, site.kept)
  return request(successor, 'phases', 'how far?')
}

/** Restarts a site after a crash. */
export function restart(site: ThreePhaseSite): SiteStep<ThreePhaseSite, ThreePhaseMessage> {
  const next = { ...site, task: null, wasDead: true }
  // A site that has not voted can abort: no other site relies on it.
  return stay(site.kept === 'idle' ? { ...next, kept: 'aborted' } : next)
}
