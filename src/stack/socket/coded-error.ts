/** Errors with one of Node's `ERR_*` codes, in Node's form. */
import { inspect } from 'node:util'

/** An error with a `code`, like the errors of Node.js. */
export interface CodedError extends Error {
  readonly code: string
}

/** An error class, such as `TypeError`. */
export type ErrorKind = new (message: string) => Error

/** An error with one of Node's codes. */
export function coded(Kind: ErrorKind, code: string, message: string): CodedError {
  const error = new Kind(message)
  // As in Node, the code appears in the stack trace, but the error's name is unchanged.
  error.stack = error.stack?.replace(`${error.name}:`, `${error.name} [${code}]:`) ?? ''
  return Object.assign(error, { code })
}

/** Describes a received value as Node's error messages do. */
export function received(value: unknown): string {
  if (value === null || value === undefined) return `Received ${value}`
  if (typeof value === 'function') return `Received function ${value.name}`
  if (typeof value === 'object') {
    const name = value.constructor?.name
    return name ? `Received an instance of ${name}` : `Received ${inspect(value, { depth: -1 })}`
  }
  const text = inspect(value)
  return `Received type ${typeof value} (${text.length > 28 ? `${text.slice(0, 25)}...` : text})`
}

/**
 * Creates the `ERR_INVALID_ARG_TYPE` TypeError of Node.js.
 * @param expected - the text that follows "must be" in the message
 */
export function argumentTypeError(name: string, expected: string, value: unknown): CodedError {
  const kind = `"${name}" ${name.includes('.') ? 'property' : 'argument'}`
  return coded(TypeError, 'ERR_INVALID_ARG_TYPE', `The ${kind} must be ${expected}. ${received(value)}`)
}
