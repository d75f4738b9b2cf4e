/** The one form in which an error goes to another thread or process. Cloning or JSON would lose its code and hint. */
import { ERROR_CODES, type ErrorCode, StackError } from './errors.ts'
import { thrownMessage } from './user-code.ts'

/** Largest number of causes that are sent. A chain of causes may be a circle. */
const CAUSES_MAX = 4

/** The part that released formats carry, and that any client may see. An error that is no StackError has `ERR_HOST`. */
export interface ErrorSummary {
  readonly code: ErrorCode
  readonly message: string
  readonly hint?: string
  readonly mayHaveRun?: true
}

export interface SerializedError extends ErrorSummary {
  readonly stack?: string
  readonly cause?: SerializedError
  /** Set if it is no StackError: its own name, and its code such as `ENOENT`. */
  readonly foreign?: { readonly name: string; readonly code?: string }
}

export function errorSummary(error: unknown): ErrorSummary {
  if (!(error instanceof StackError)) return { code: 'ERR_HOST', message: thrownMessage(error) }
  const { code, message, hint, mayHaveRun } = error
  return { code, message, ...(hint !== undefined && { hint }), ...(mayHaveRun && { mayHaveRun }) }
}

/** @param error - any thrown value */
export function serializeError(error: unknown, causesLeft: number = CAUSES_MAX): SerializedError {
  const {
    name = 'Error',
    code,
    stack,
    cause,
  }: Partial<NodeJS.ErrnoException> = error instanceof Error ? error : {}
  return {
    ...errorSummary(error),
    ...(typeof stack === 'string' && { stack }),
    ...(cause !== undefined && causesLeft > 0 && { cause: serializeError(cause, causesLeft - 1) }),
    ...(!(error instanceof StackError) && { foreign: { name, ...(typeof code === 'string' && { code }) } }),
  }
}

/**
 * Rebuilds any error as a StackError. A code that only a later release knows becomes `ERR_HOST`.
 * @param prefix - goes before the message, to say where it comes from
 */
export function deserializeStackError(sent: SerializedError, prefix = ''): StackError {
  const { code, message, hint, mayHaveRun, stack } = sent
  const error = new StackError(Object.hasOwn(ERROR_CODES, code) ? code : 'ERR_HOST', prefix + message, {
    ...causeOptions(sent),
    ...(hint !== undefined && { hint }),
    ...(mayHaveRun && { mayHaveRun }),
  })
  if (stack !== undefined) error.stack = stack.replace(message, () => error.message)
  return error
}

/** Rebuilds an error as it was: a StackError only if it was one. */
export function deserializeError(sent: SerializedError): Error {
  const { foreign, message, stack = message } = sent
  if (foreign === undefined) return deserializeStackError(sent)
  const error = Object.assign(
    new Error(message, causeOptions(sent)),
    { stack },
    foreign.code && { code: foreign.code },
  )
  return Object.defineProperty(error, 'name', { value: foreign.name, writable: true, configurable: true })
}

const causeOptions = ({ cause }: SerializedError): ErrorOptions =>
  cause ? { cause: deserializeError(cause) } : {}
