/** Shows a verdict in a command. Its warnings go to stderr, so that they never mix with results. */
import { expectedKinds } from '../../node/base/expected-deviations.ts'
import type { Deviation, DeviationKind, Verdict } from '../../stack/base/verdict.ts'
import {
  deviationTexts,
  judgeVerdict,
  type VerdictRules,
  verdictError,
} from '../../stack/base/verdict-rules.ts'
import type { ModuleFailure } from '../../stack/streams/health/failures.ts'
import type { Invocation } from './command.ts'
import type { Output } from './output.ts'

/**
 * The rules that `--strict`, the environment and a lab's `expect` give.
 * @throws StackError `ERR_BAD_ARGUMENT`
 */
export const verdictRules = ({ args }: Invocation, expect?: readonly DeviationKind[]): VerdictRules => ({
  isStrict: args.flag('strict'),
  expect: expectedKinds(expect),
})

/** Matches the deviations of these failed modules. */
export const matchesFailures =
  (failures: readonly (ModuleFailure & { readonly node?: string })[] = []) =>
  ({ kind, node, place }: Deviation): boolean =>
    kind === 'code' && failures.some(one => one.node === node && `${one.stream}/${one.module}` === place)

/**
 * Prints the warnings and failures. The failures also become the error of the JSON document.
 * @param isShown - true for a warning that the command has printed in other words
 * @returns whether the verdict has no failures
 */
export function showVerdict(
  out: Output,
  verdict: Verdict,
  rules: VerdictRules,
  isShown: (deviation: Deviation) => boolean = () => false,
): boolean {
  const { warnings, failures } = judgeVerdict(verdict, rules)
  for (const text of deviationTexts(warnings.filter(one => !isShown(one)))) out.warn(text)
  if (failures.length === 0) return true
  const { code, message, hint } = verdictError(failures, verdict)
  for (const text of deviationTexts(failures)) out.error({ code, message: text })
  out.failed({ code, message, ...(hint !== undefined && { hint }) })
  return false
}
