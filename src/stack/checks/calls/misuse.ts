/** The errors of the checked calls. */
import { StackError } from '../../base/errors.ts'
import type { Arena } from '../../streams/mblk/arena.ts'

/** A checked call. Its name begins the message, and the stack trace begins at its caller. */
// biome-ignore lint/suspicious/noExplicitAny: the calls have all kinds of parameters
export type Call = (...args: any[]) => unknown

/**
 * Makes the error for a wrong call. If a module is running, it fails even if it catches the error.
 * @param arena - the arena of the call's other arguments, if it is known
 */
export function misuse(
  call: Call,
  arena: Arena | null,
  text: string,
  code: 'ERR_BAD_ARGUMENT' | 'ERR_MODULE_FAULT' = 'ERR_BAD_ARGUMENT',
): StackError {
  // The bundler numbers names that occur twice.
  const error = new StackError(code, `${call.name.replace(/\$\d+$/, '')}: ${text}`)
  Error.captureStackTrace(error, call)
  if (arena?.running && code === 'ERR_MODULE_FAULT') arena.running.violation ??= error
  return error
}
