/** Prints the results of `putnext module check` for one module. Each cause of failures appears once. */
import type { Output } from '../output.ts'

/** The result of one rule. */
export interface CaseResult {
  readonly module: string
  readonly rule: string
  readonly ok: boolean
  /** Description of the failure; '' if there is none. */
  readonly problem: string
  /** Advice in case the module's behaviour is intended; '' if the behaviour is always a bug. */
  readonly hint: string
  /** Present if the rule holds but has proved little, or if the module has a flaw that breaks no rule. */
  readonly note?: string
  /** Present if the rule could not be exercised, and says why. `ok` then means only that nothing broke. */
  readonly skipped?: string
  /** Present if a run with this seed has broken the rule. */
  readonly seed?: number
  /** Present if the suite has found the mistake in the module's code. `place` is its file and line. */
  readonly cause?: { readonly text: string; readonly place: string | null }
}

const DIRECTION = /^(going )?(up|down)\b[^:]*: /
const NUMBER = /\b(0x[\da-f]+|\d+)\b/g

/** A key that is equal for rules that fail for the same reason. */
function failureKey({ cause, hint, problem }: CaseResult): string {
  if (cause !== undefined)
    return /:\d+$/.test(cause.place ?? '') ? cause.place! : cause.text.replace(NUMBER, '')
  return hint || problem.split('\n', 1)[0]!.replace(DIRECTION, '').replace(NUMBER, '')
}

/** The lines about some rules that fail for one reason. The first line is the headline. */
function failureLines([first, ...rest]: readonly CaseResult[]): string[] {
  const { rule, problem, hint, cause } = first!
  const more = `${rest.length} more ${rest.length === 1 ? 'rule' : 'rules'}`
  const lines =
    cause === undefined
      ? [rule, problem, hint, rest.length === 0 ? '' : `the same reason breaks ${more}`]
      : [problem, hint, `this breaks the rule "${rule}"${rest.length === 0 ? '' : `, and ${more}`}`]
  return lines.filter(Boolean).flatMap(text => text.split('\n'))
}

/** Lists the rules if all hold. Otherwise it prints only the failures, beginning with those whose cause is known. */
export function printResults(out: Output, results: readonly CaseResult[]): void {
  const print = (mark: string, lines: readonly string[]): void =>
    out.line(`  ${mark} ${lines.join('\n       ')}`)
  const broken = results.filter(({ ok }) => !ok)
  if (broken.length === 0)
    for (const { rule, note, skipped } of results)
      if (skipped !== undefined) print(out.style('yellow', 'skip'), [rule, `not checked: ${skipped}`])
      else print(out.style('green', 'ok  '), note ? [rule, `note: ${note}`] : [rule])
  const causesFirst = broken.toSorted((a, b) => Number(!a.cause) - Number(!b.cause))
  for (const reason of new Set(causesFirst.map(failureKey)))
    print(out.style('red', 'FAIL'), failureLines(broken.filter(one => failureKey(one) === reason)))
}

/** Sums up results of which none is broken. */
export function passedText(results: readonly CaseResult[]): string {
  const skipped = results.filter(one => one.skipped !== undefined).length
  return skipped === 0
    ? `all ${results.length} rules kept`
    : `${results.length - skipped} rules kept, ${skipped} not checked`
}
