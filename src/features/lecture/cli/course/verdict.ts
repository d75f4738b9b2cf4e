/** The outcome of one check, and the messages in which the checking process reports it. */

import { inspect } from 'node:util'
import { lineInFile, stackOf } from '../../../../stack/base/stack-trace.ts'

export interface CheckFailure {
  readonly message: string
  /** Line of the student's file, if the error arose there. */
  readonly line?: number
}

export interface CheckVerdict {
  readonly sentence: string
  /** Null if the sentence holds. */
  readonly failure: CheckFailure | null
}

/** `begins` names the check that runs next, so that a crash or an endless loop can be blamed on it. */
export type CheckReport = { readonly begins: string } | { readonly verdict: CheckVerdict } | 'done'

/** The first check of every part. */
export const LOADS = 'the file loads'

/** Ends the URL of the student's file, by which the loader and stack traces recognize it. */
export const EXERCISE_QUERY = '?exercise'

/** Length of a message, in characters, from which the rest is left out. */
const MESSAGE_MAX = 2_000
/** Number of causes of an error that are searched for the student's line. */
const CAUSES_MAX = 8

/** Describes a thrown value, with the innermost line that it passed in `file`, the real path of the exercise. */
export function toCheckFailure(thrown: unknown, file: string): CheckFailure {
  if (!(thrown instanceof Error)) return { message: `it threw ${inspect(thrown)}`.slice(0, MESSAGE_MAX) }
  const isLanguageError = /^(Type|Reference|Range|Syntax)Error$/.test(thrown.name)
  const message = (isLanguageError ? String(thrown) : thrown.message).slice(0, MESSAGE_MAX)
  let error: unknown = thrown
  for (let depth = 0; error instanceof Error && depth < CAUSES_MAX; depth++, error = error.cause) {
    const line = lineInFile(stackOf(error), file)
    if (line !== null) return { message, line }
  }
  return { message }
}
