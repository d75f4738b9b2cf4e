/** What is kept of an exception from a user's code. The stack trace is not: it differs between members. */
import { MESSAGE_LENGTH_MAX } from './limits.ts'

export interface ThrownInfo {
  readonly name: string
  readonly message: string
  readonly code: string | number | undefined
}

const truncate = (text: string): string => text.slice(0, MESSAGE_LENGTH_MAX)

/** Accepts any value, and never throws. */
export function describeThrown(thrown: unknown): ThrownInfo {
  try {
    const { name, message, code } = Object(thrown)
    const text = typeof thrown === 'object' ? JSON.stringify : String
    return {
      name: typeof name === 'string' && typeof message === 'string' ? truncate(name) : 'Error',
      message: truncate(typeof message === 'string' ? message : text(thrown)),
      code: typeof code === 'string' ? truncate(code) : typeof code === 'number' ? code : undefined,
    }
  } catch {
    return { name: 'Error', message: 'a value was thrown that cannot be shown', code: undefined }
  }
}

/** What the caller's error has from elsewhere, and names that would change what it is. */
const NOT_COPIED = ['name', 'message', 'code', 'stack', 'mayHaveRun', 'outcome', '__proto__']

/** The other enumerable properties of a thrown object, such as `details`. It calls no getter, and never throws. */
export function extraProperties(thrown: unknown): [key: string, value: unknown][] {
  try {
    if (typeof thrown !== 'object' || thrown === null || Symbol.iterator in thrown) return []
    return Object.entries(Object.getOwnPropertyDescriptors(thrown))
      .filter(
        ([key, { enumerable, value }]) => enumerable && value !== undefined && !NOT_COPIED.includes(key),
      )
      .map(([key, { value }]) => [key, value])
  } catch {
    return []
  }
}

/** Whether a function returned a Promise. Its rejection is then handled, so that it cannot end the process. */
export function dismissPromise(result: unknown): boolean {
  if (typeof (result as PromiseLike<unknown> | null | undefined)?.then !== 'function') return false
  Promise.resolve(result).catch(() => {})
  return true
}
