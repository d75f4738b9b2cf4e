/** Marks of an election by nomination: each step of a member, with the step that caused it. */
import type { Mark, MarkTarget } from '../../../stack/base/mark.ts'
import { sitesOf } from '../../store/commit/sites.ts'
import { type Step, StepKind } from './election-types.ts'
import { formatStep } from './step-reports.ts'

/** @param group - checksum of the members and their rule */
export function markStep(target: MarkTarget, group: number, step: Step, names: readonly string[]): void {
  const { kind, election, round, member, who, by, members } = step
  const isResult = kind === StepKind.HAS_QUORUM || kind === StepKind.HEARS_WINNER
  if (target.watcher === null && !isResult) return
  // One member announces in a round, and all rounds of an election have the same winner.
  const markName = (stepKind: StepKind, whose = member): string =>
    `election ${group} ${election} ${stepKind} ${stepKind === StepKind.HAS_QUORUM ? '' : round} ${stepKind === StepKind.ANNOUNCES || stepKind === StepKind.HAS_QUORUM ? '' : whose}`
  /** A mark has one cause on another node at most, so each answer gets a mark of its own. */
  const counts = (stepKind: StepKind, noun: string): string[] =>
    [...sitesOf(members)].map(other => {
      if (other === member) return markName(stepKind)
      const name = `${markName(stepKind, other)} counted`
      const text = `has the ${noun} of ${names[other]}`
      target.watcher?.mark({ kind: 'vote', text, name, because: [markName(stepKind, other)] })
      return name
    })
  const causes: Partial<Record<StepKind, () => string[]>> = {
    [StepKind.JUDGES]: () => [markName(StepKind.NOMINATES, by)],
    [StepKind.HAS_MAJORITY]: () => counts(StepKind.JUDGES, 'acknowledgment'),
    [StepKind.ANNOUNCES]: () => [markName(StepKind.HAS_MAJORITY)],
    [StepKind.AGREES]: () => [markName(StepKind.ANNOUNCES)],
    [StepKind.HAS_QUORUM]: () =>
      counts(StepKind.AGREES, 'agreement').map(name =>
        name === markName(StepKind.AGREES) ? markName(StepKind.ANNOUNCES) : name,
      ),
    [StepKind.HEARS_WINNER]: () => [markName(StepKind.HAS_QUORUM)],
  }
  const text = formatStep(step, names)
  const mark: Mark = {
    kind: kind === StepKind.JUDGES || kind === StepKind.AGREES ? 'vote' : 'election',
    text: kind === StepKind.HAS_QUORUM ? `finds that ${text}` : text.slice(names[member]!.length + 1),
    name: markName(kind),
    because: causes[kind]?.() ?? [],
  }
  if (isResult) target.markRole({ ...mark, role: ['election', who === member ? 'elected' : null] })
  else target.watcher?.mark(mark)
}
