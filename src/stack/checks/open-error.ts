/** Adds the place to an error from the `open` of a user's module. Commands and labs show only an error's message. */

import { StackError } from '../base/errors.ts'
import { fileFrames, locationOfFrame, stackOf } from '../base/stack-trace.ts'
import { type AnyModule, isBuiltIn } from '../streams/module.ts'
import { locationInStack } from './stack-frames.ts'

/** For each module and queue's `init` from a file, a function that finds the file and line of an error. */
export const errorLocators = new WeakMap<object, (error: unknown) => string>()

/** @returns an error that names the module, the stream, the file and the line; `cause` itself if no file is known */
export function locateOpenError(info: AnyModule, stream: string, cause: unknown): unknown {
  const locate = errorLocators.get(info)
  if (locate === undefined) return cause
  const reason = cause instanceof Error ? cause.message : String(cause)
  const text = `${reason} (opening the module ${info.name} on ${stream}, at ${locate(cause)})`
  if (!(cause instanceof StackError)) return new Error(text, { cause })
  return new StackError(cause.code, text, { cause, ...(cause.hint !== undefined && { hint: cause.hint }) })
}

/** @returns the file and line at which a module threw; null if the error does not say */
export function locationOfError(info: object, error: unknown): string | null {
  const located = errorLocators.get(info)?.(error)
  if (located !== undefined || !(error instanceof Error)) return located ?? null
  // The error may come from deep in a call that the user's module has made.
  const location = isBuiltIn(info) ? null : locationInStack(error.stack)
  return location ?? locationOfFrame(fileFrames(stackOf(error))[0])
}
