/** Shows a verdict in a command. Its warnings go to stderr, so that they never mix with results. */
import type { Verdict } from '../../stack/base/verdict.ts'
import {
  deviationTexts,
  judgeVerdict,
  type VerdictRules,
  verdictError,
} from '../../stack/base/verdict-rules.ts'
import type { Output } from './output.ts'

/**
 * Prints the warnings and failures. The failures also become the error of the JSON document.
 * @returns whether the verdict has no failures
 */
export function showVerdict(out: Output, verdict: Verdict, rules: VerdictRules): boolean {
  const { warnings, failures } = judgeVerdict(verdict, rules)
  for (const text of deviationTexts(warnings)) out.warn(text)
  if (failures.length === 0) return true
  const { code, message, hint } = verdictError(failures)
  for (const text of deviationTexts(failures)) out.error({ code, message: text })
  out.failed({ code, message, ...(hint !== undefined && { hint }) })
  return false
}
