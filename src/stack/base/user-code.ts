/** Describes the mistakes of a user's connection module, protocol, congestion control or queue, with file and line. */

import { sharedTable } from './shared-table.ts'
import { fileFrames, locationOfFrame, stackOf } from './stack-trace.ts'

/** The stack frame of the call that defined each of them. */
const sites = sharedTable<object, string>('definitionSites')

/** Remembers where the user called `define`. @returns `definition` */
export function recordSite<Definition extends object>(
  definition: Definition,
  define: (...args: never[]) => unknown,
): Definition {
  const trace = new Error()
  Error.captureStackTrace(trace, define)
  sites.set(definition, trace.stack?.split('\n')[1] ?? '')
  return definition
}

/** @returns `copy` */
export function copySite<Copy extends object>(original: object, copy: Copy): Copy {
  if (sites.has(original)) sites.set(copy, sites.get(original)!)
  return copy
}

export const hasSite = (definition: object): boolean => sites.has(definition)

const definitionFile = (definition: object): string | undefined =>
  fileFrames(sites.get(definition) ?? '')[0]?.file

/** Whether an error has passed through the definition's file. */
export const isInSiteFile = (definition: object, error: unknown): boolean =>
  fileFrames(stackOf(error)).some(({ file }) => file === definitionFile(definition))

/** Whether two definitions come from two versions of one file. An edited file is imported with a query. */
export function isReloadOf(former: object, definition: object): boolean {
  const [before, now] = [former, definition].map(one => sites.get(one)?.match(/\?[^:]*/)?.[0])
  return before !== now && definitionFile(former) === definitionFile(definition)
}

/** Ends a stack trace with the definition, since it may have no other line of the user's, as after `then(send)`. */
export function withSite<Thrown extends Error>(definition: object, error: Thrown): Thrown {
  error.stack = `${error.stack}\n${sites.get(definition) ?? ''}`.trimEnd()
  return error
}

/**
 * Makes the error for a wrong result of a hook. The hook has returned, so the real stack trace would show only Putnext.
 * This one shows the definition.
 */
export function resultError(definition: object, text: string): TypeError {
  return withSite(definition, Object.assign(new TypeError(text), { stack: `TypeError: ${text}` }))
}

/** @returns the error's line in the definition's file, or else where it was thrown; null if neither is known */
export function errorLocation(definition: object, error: unknown): string | null {
  const [site] = fileFrames(sites.get(definition) ?? '')
  const frames = fileFrames(stackOf(error))
  return locationOfFrame(frames.find(({ file }) => file === site?.file) ?? frames[0] ?? site)
}

export const withLocation = (text: string, location: string | null): string =>
  location === null ? text : `${text} (at ${location})`

const isByte = (value: unknown): boolean => typeof value === 'number' && value === (value & 0xff)

/** True also for a plain array of bytes. An array of another realm, as under Jest, is no instance of ours. */
export const isBytes = (value: unknown): value is Uint8Array =>
  ArrayBuffer.isView(value)
    ? (value as Uint8Array).BYTES_PER_ELEMENT === 1
    : Array.isArray(value) && value.every(isByte)

/** The message of an error, or the text of any other value. It never throws. */
export function thrownMessage(value: unknown): string {
  try {
    return String(value instanceof Error ? value.message : value)
  } catch {
    return 'an object without text'
  }
}

/** True for anything that `await` would wait for, also a Promise of another realm or library. */
export const isPromise = (value: unknown): value is PromiseLike<unknown> =>
  typeof value === 'object' && typeof (value as PromiseLike<unknown> | null)?.then === 'function'

/** Names a wrong argument in a few words. */
export function shown(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value.slice(0, 40))
  if (typeof value === 'function') return 'a function'
  if (typeof value !== 'object' || value === null) return String(value)
  if ('rptr' in value) return 'a message'
  if ('isRead' in value) return 'a queue'
  return `an object (${value.constructor?.name ?? 'without a class'})`
}
