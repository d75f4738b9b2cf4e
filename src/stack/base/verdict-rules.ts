/** Decides which deviations fail a run, and describes them. */
import { StackError } from './errors.ts'
import { counted } from './text/quantities.ts'
import type { Deviation, DeviationKind, Verdict } from './verdict.ts'
import { UNREAD_PLACE } from './verdict-sum.ts'

export const DEVIATION_KINDS = [
  ...(['memory', 'overrun', 'late', 'cpu'] as const),
  ...(['code', 'network', 'cap', 'skipped'] as const),
] satisfies DeviationKind[]

/** Most deviations that a command prints. */
const SHOWN_MAX = 12

/** The kinds that fail a lab. In real time, the machine's load can also exhaust memory or fill a queue. */
const FAILING_KINDS = {
  nothing: ['code'],
  real: ['code', 'skipped', 'cap'],
  virtual: ['code', 'skipped', 'cap', 'memory', 'overrun'],
} satisfies Record<string, DeviationKind[]>

export interface VerdictRules {
  /**
   * The time in which a lab takes a measurement, or `nothing` for a lab that is only used or watched. Without it, only
   * `isStrict` makes failures.
   */
  readonly measures?: keyof typeof FAILING_KINDS | undefined
  /** The kinds that the lab asks for. They are neither warnings nor failures. */
  readonly expect?: readonly DeviationKind[] | undefined
  /** Turns warnings into failures. */
  readonly isStrict?: boolean | undefined
}

/** For a simulation that checks a program under random faults. These may collide or reach limits, and it gives no figures. */
export const faultCheckRules = (expect: readonly DeviationKind[] = []): VerdictRules => ({
  measures: 'virtual',
  expect: [...expect, 'skipped', 'cap', 'overrun'],
})

export interface JudgedVerdict {
  readonly failures: readonly Deviation[]
  readonly warnings: readonly Deviation[]
}

export function judgeVerdict({ deviations }: Verdict, rules: VerdictRules = {}): JudgedVerdict {
  const { measures, expect = [], isStrict = false } = rules
  const failing: readonly DeviationKind[] = measures === undefined ? [] : FAILING_KINDS[measures]
  const fails = ({ kind }: Deviation): boolean => isStrict || failing.includes(kind)
  const unexpected = deviations.filter(({ kind }) => !expect.includes(kind))
  return { failures: unexpected.filter(fails), warnings: unexpected.filter(one => !fails(one)) }
}

const missingVerdict = (
  fields: Pick<Deviation, 'kind' | 'place' | 'text' | 'remedy' | 'lastMs'>,
): Verdict => ({ deviations: [{ count: 1, unit: 'report', ...fields }], lateness: [] })

/** Stands for the verdict of a process that no longer runs, so that its absence is not taken for a clean verdict. */
export const exitedVerdict = (lastMs: number, place = UNREAD_PLACE): Verdict =>
  missingVerdict({
    kind: 'skipped',
    place,
    text: 'missing, because the process does not run',
    remedy: 'look in its log for the reason, and repeat the run',
    lastMs,
  })

/** The same for a process that runs, but has not answered in time. A busy machine can cause that. */
export const unreadVerdict = (lastMs: number, place = UNREAD_PLACE): Verdict =>
  missingVerdict({
    kind: 'late',
    place,
    text: 'missing, because the process did not answer',
    remedy: 'look in its log for the reason, and repeat the run',
    lastMs,
  })

/** The place and size of a deviation, in one line. */
export function deviationText({ machine, node, place, count, unit, text }: Deviation): string {
  const owner = node !== undefined && machine !== undefined ? `${node} of ${machine}` : (node ?? machine)
  return `${owner === undefined ? '' : `${owner}: `}${place}: ${counted(count, unit)} ${text}`
}

/** One text for each remedy: a line for each deviation, and then the remedy. A long list is cut. */
export function deviationTexts(deviations: readonly Deviation[]): string[] {
  const byRemedy = new Map<string, string[]>()
  // The first of each kind is shown even in a list that is cut.
  const firsts = DEVIATION_KINDS.flatMap(kind => deviations.find(one => one.kind === kind) ?? [])
  const listed = new Set([...new Set([...firsts, ...deviations])].slice(0, SHOWN_MAX))
  for (const one of deviations.filter(one => listed.has(one)))
    byRemedy.set(one.remedy, [...(byRemedy.get(one.remedy) ?? []), deviationText(one)])
  const texts = [...byRemedy].map(([remedy, lines]) => [...lines, `hint: ${remedy}`].join('\n  '))
  const more = deviations.length - listed.size
  return more === 0 ? texts : [...texts, `and ${counted(more, 'more deviation')}; --json lists all`]
}

/** The error of a run that has failed its verdict. */
export class VerdictError extends StackError {
  readonly verdict: Verdict

  constructor(verdict: Verdict, ...rest: ConstructorParameters<typeof StackError>) {
    super(...rest)
    this.verdict = verdict
  }
}

/** @param isOfMeasurement - true if the lab's key `expect` would accept the failures */
export function verdictError(
  failures: readonly Deviation[],
  verdict: Verdict,
  isOfMeasurement = false,
): VerdictError {
  const first = failures.find(({ kind }) => kind === 'code') ?? failures[0]!
  const more = failures.length === 1 ? '' : ` (and ${counted(failures.length - 1, 'more deviation')})`
  const code = first.kind === 'code' ? 'ERR_MODULE_FAULT' : 'ERR_DEVIATION'
  const namesExpect = isOfMeasurement && first.kind !== 'code'
  const hint = `${first.remedy}${namesExpect ? `. If this is intended, add "expect: [${first.kind}]" to the lab` : ''}`
  return new VerdictError(verdict, code, deviationText(first) + more, { hint })
}

/** @returns the warnings @throws VerdictError if the verdict has failures */
export function checkVerdict(verdict: Verdict, rules: VerdictRules): readonly Deviation[] {
  const { failures, warnings } = judgeVerdict(verdict, rules)
  if (failures.length > 0) throw verdictError(failures, verdict, rules.measures !== undefined)
  return warnings
}
