/** Explains a command's failure by a lab that has ended by itself, or that belongs to another job or machine. */
import { foreignLabs } from '../../lab/state/lab-directory.ts'
import { endedLabs, labEndReason, readEnd } from '../../lab/state/launcher-state.ts'
import { NoSuchLab, NoSuchNode } from '../../node/base/find-node.ts'
import { stateDirectory } from '../../node/base/state-dir.ts'
import { hasCause, StackError } from '../../stack/base/errors.ts'
import type { CommandHost } from './output.ts'

/** @returns the error with the reason as its hint, if the command line names such a lab or one of its nodes */
export function withEndedLab(error: StackError, words: readonly string[], host: CommandHost): StackError {
  const named = new Set(words.flatMap(word => word.split(/--|[^\w-]/)))
  const lacksLab = hasCause(error, cause => cause instanceof NoSuchLab)
  const reasons = endedLabs(stateDirectory(host.env))
    .filter(directory => lacksLab || readEnd(directory)?.names.some(name => named.has(name)))
    .flatMap(directory => labEndReason(directory) ?? [])
  if (lacksLab || hasCause(error, cause => cause instanceof NoSuchNode))
    for (const { message, hint } of foreignLabs(stateDirectory(host.env))) reasons.push(`${message}: ${hint}`)
  return reasons.length === 0
    ? error
    : new StackError(error.code, error.message, { hint: reasons.join('\n'), cause: error })
}
