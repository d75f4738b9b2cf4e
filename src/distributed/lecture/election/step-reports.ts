/** Describes a member's step for users: the difference between its old and new state. */
import { allSites, has, type SiteSet, siteCount, sitesOf } from '../../store/commit/sites.ts'
import { type ElectionMember, enter, nominationOf } from './election.ts'
import { type Step, StepKind } from './election-types.ts'
import { NO_MEMBER } from './votes.ts'

export type StepReport = Pick<Step, 'kind' | 'round' | 'who' | 'by' | 'members'>

export function stepsBetween(was: ElectionMember, now: ElectionMember): StepReport[] {
  const { self, kept: stored, over, announced, acknowledgedBy, agreedBy, latest, quorum } = now
  const { round, acknowledged, agreed, winner } = stored
  const reports: StepReport[] = []
  const addReport = (kind: StepKind, who = NO_MEMBER, by = NO_MEMBER, members: SiteSet = 0): void => {
    reports.push({ kind, round, who, by, members })
  }
  const isNew = round > was.kept.round
  const before = isNew ? enter(was, round) : was
  if (isNew) addReport(StepKind.ENTERS)
  const nomination = nominationOf(now)
  if (nomination !== null && nominationOf(before) === null)
    addReport(StepKind.NOMINATES, nomination.nominee, self)
  if (acknowledged !== null && before.kept.acknowledged === null)
    addReport(StepKind.JUDGES, acknowledged.nominee, acknowledged.by)
  if (announced !== null && before.announced === null) {
    addReport(StepKind.HAS_MAJORITY, now.nominee ?? NO_MEMBER, self, acknowledgedBy)
    addReport(StepKind.ANNOUNCES, announced, latest === null ? self : NO_MEMBER)
  } else if (agreed !== null && agreed.round !== before.kept.agreed?.round)
    addReport(StepKind.AGREES, agreed.winner)
  if (winner !== null && before.kept.winner === null) {
    const isCounted = announced !== null && siteCount(agreedBy) >= quorum
    addReport(
      isCounted ? StepKind.HAS_QUORUM : StepKind.HEARS_WINNER,
      winner,
      NO_MEMBER,
      isCounted ? agreedBy : 0,
    )
  }
  if (has(over, self) && !has(before.over, self)) addReport(StepKind.GIVES_UP)
  return reports
}

/** @param names - names of all members */
export function formatStep(step: Step, names: readonly string[]): string {
  const { kind, round, who, by, members } = step
  const [self, whom] = [names[step.member]!, names[who] ?? 'nobody']
  const group = [...sitesOf(members & allSites(names.length))].map(at => names[at])
  const count = `${group.join(', ')} (${group.length} of ${names.length})`
  switch (kind) {
    case StepKind.ENTERS:
      return `${self} takes part in round ${round}`
    case StepKind.GOES_ON:
      return `${self} started again, and goes on in round ${round}`
    case StepKind.NOMINATES:
      return `${self} nominates ${who === step.member ? 'itself' : whom}`
    case StepKind.JUDGES:
      return `${self} judges ${whom} the best, and acknowledges the nomination by ${names[by]}`
    case StepKind.HAS_MAJORITY:
      return `${self} has the acknowledgments of a majority: ${count}`
    case StepKind.ANNOUNCES:
      return `${self} announces ${whom}${by === NO_MEMBER ? ', which an earlier round may have elected' : ''}`
    case StepKind.AGREES:
      return `${self} agrees to ${whom}`
    case StepKind.HAS_QUORUM:
      return `${whom} is elected: a quorum agrees, ${count}`
    case StepKind.HEARS_WINNER:
      return `${self} learns that ${whom} is elected`
    case StepKind.GIVES_UP:
      return `${self} gives round ${round} up`
  }
}

const STEP_NAMES = new Map<number, string>(
  Object.entries(StepKind).map(([name, kind]) => [kind, name.toLowerCase().replaceAll('_', '-')]),
)

/** A step as a JSON document. */
export interface StepDocument {
  readonly election: number
  readonly round: number
  readonly member: string
  /** Kind of step, such as `nominates`, `judges` or `has-majority`; see `step_kind` in election.x. */
  readonly what: string
  readonly who?: string
  readonly by?: string
  readonly members?: readonly string[]
}

export function stepDocument(step: Step, names: readonly string[]): StepDocument {
  const { election, round, member, kind, who, by, members } = step
  return {
    election,
    round,
    member: names[member]!,
    what: STEP_NAMES.get(kind)!,
    ...(who === NO_MEMBER ? {} : { who: names[who]! }),
    ...(by === NO_MEMBER ? {} : { by: names[by]! }),
    ...(members === 0
      ? {}
      : { members: [...sitesOf(members & allSites(names.length))].map(at => names[at]!) }),
  }
}
