import { StackError } from '../../stack/base/errors.ts'

/**
 * The error for a helper process of a lab that did not become ready.
 * @param tail - the end of its log, which is empty if it was only slow
 * @param waitedMs - the time after which it was given up; null if it ended by itself
 */
export function startFailure(subject: string, tail: string, waitedMs: number | null): StackError {
  const problem = waitedMs === null ? 'does not start' : `did not start within ${waitedMs / 1_000} s`
  const details =
    waitedMs === null ? {} : { hint: 'the machine may be overloaded: check its load, and try again' }
  return new StackError('ERR_HOST', `${subject} ${problem}\n${tail}`.trimEnd(), details)
}
