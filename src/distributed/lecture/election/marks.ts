/** Marks of an election by nomination: each step of a member, with the step that caused it. */
import type { Mark, MarkTarget } from '../../../stack/base/mark.ts'
import { sitesOf } from '../../store/commit/sites.ts'
import { type Step, StepKind } from './election-types.ts'
import { stepText } from './step-reports.ts'

/** @param group - checksum of the members and their rule */
export function markStep(target: MarkTarget, group: number, step: Step, names: readonly string[]): void {
  const { kind, election, round, member, who, by, members } = step
  const isResult = kind === StepKind.HAS_QUORUM || kind === StepKind.HEARS_WINNER
  if (target.watcher === null && !isResult) return
  // One member announces in a round, and all rounds of an election have the same winner.
  const nameOf = (what: StepKind, whose = member): string =>
    `election ${group} ${election} ${what} ${what === StepKind.HAS_QUORUM ? '' : round} ${what === StepKind.ANNOUNCES || what === StepKind.HAS_QUORUM ? '' : whose}`
  /** A mark has one cause on another node at most, so each answer gets a mark of its own. */
  const counts = (what: StepKind, noun: string): string[] =>
    [...sitesOf(members)].map(other => {
      if (other === member) return nameOf(what)
      const name = `${nameOf(what, other)} counted`
      const text = `has the ${noun} of ${names[other]}`
      target.watcher?.mark({ kind: 'vote', text, name, because: [nameOf(what, other)] })
      return name
    })
  const causes: Partial<Record<StepKind, () => string[]>> = {
    [StepKind.JUDGES]: () => [nameOf(StepKind.NOMINATES, by)],
    [StepKind.HAS_MAJORITY]: () => counts(StepKind.JUDGES, 'acknowledgment'),
    [StepKind.ANNOUNCES]: () => [nameOf(StepKind.HAS_MAJORITY)],
    [StepKind.AGREES]: () => [nameOf(StepKind.ANNOUNCES)],
    [StepKind.HAS_QUORUM]: () =>
      counts(StepKind.AGREES, 'agreement').map(name =>
        name === nameOf(StepKind.AGREES) ? nameOf(StepKind.ANNOUNCES) : name,
      ),
    [StepKind.HEARS_WINNER]: () => [nameOf(StepKind.HAS_QUORUM)],
  }
  const text = stepText(step, names)
  const mark: Mark = {
    kind: kind === StepKind.JUDGES || kind === StepKind.AGREES ? 'vote' : 'election',
    text: kind === StepKind.HAS_QUORUM ? `finds that ${text}` : text.slice(names[member]!.length + 1),
    name: nameOf(kind),
    because: causes[kind]?.() ?? [],
  }
  if (isResult) target.markRole({ ...mark, role: ['election', who === member ? 'elected' : null] })
  else target.watcher?.mark(mark)
}
