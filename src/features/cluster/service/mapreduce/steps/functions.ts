/** The steps that users supply: functions of a module, programs, and built-in reducers. */
import { StackError } from '../../../../../stack/base/errors.ts'
import type { Value } from '../task/writer.ts'
import type { Fold } from './numbers.ts'

/** Emits a record. */
export interface Emit {
  (key: string | number | Uint8Array, value?: Value): void
  /** Emits a record whose key is a range of `bytes`, without creating a string. */
  bytes(bytes: Uint8Array, from: number, to: number, value?: Value): void
}

/** Where a record comes from. @sealed */
export interface Origin {
  /** Path of the record's file. */
  readonly file: string
  /** Index of the `--input` that the file belongs to, from 0. */
  readonly input: number
}

/** The functions that the JavaScript file of a MapReduce step may export. */
export interface Functions {
  /** Called for each line. */
  readonly map?: (line: string, emit: Emit, origin: Origin) => unknown
  /** Called with many lines at once, including their line endings, in bytes `from` up to `to`. */
  readonly mapBytes?: (bytes: Uint8Array, from: number, to: number, emit: Emit, origin: Origin) => unknown
  /** Called once for each key, with all its values. */
  readonly reduce?: ReduceFunction | Fold
  /** Like `reduce`, for the records of one map task; `reduce` itself by default. */
  readonly combine?: ReduceFunction
}

/** Receives one key with its values, and calls `emit` for each output record. */
export type ReduceFunction = (key: string, values: Iterable<string>, emit: Emit) => unknown

/** @throws StackError if a step returned a promise: records that it emits later would be lost */
export function checkSynchronous(given: unknown, step: string): void {
  if (typeof (given as PromiseLike<unknown> | undefined)?.then !== 'function') return
  // Ignore the promise's own failure; the error below is enough.
  void Promise.resolve(given).catch(() => {})
  throw new StackError('ERR_BAD_ARGUMENT', `${step} gives a promise, and its records would come too late`, {
    hint: 'write a function that is not async; a program that reads lines may wait',
  })
}

/** The implementation of a map, combine or reduce step. */
export type JobStep =
  | { readonly kind: 'module'; readonly path: string }
  | { readonly kind: 'program'; readonly command: string }
  | { readonly kind: 'fold'; readonly fold: Fold }

export const FOLDS: readonly Fold[] = ['sum', 'min', 'max']
const MODULE = /\.(mjs|cjs|js|mts|ts)$/

/**
 * Returns the interned constant equal to `text`. V8 would compare a string from the network character by character, for
 * every record.
 */
export const foldOf = (text: unknown): Fold | null => FOLDS.find(fold => fold === text) ?? null

export const isFold = (text: unknown): text is Fold => foldOf(text) !== null

/** Parses a step given on the command line. */
export function parseJobStep(text: string): JobStep {
  if (isFold(text)) return { kind: 'fold', fold: text }
  // Text with whitespace is a command, even if it ends in a module's name, as in "node map.mjs".
  if (MODULE.test(text) && !/\s/.test(text)) return { kind: 'module', path: text }
  return { kind: 'program', command: text }
}

const ARGUMENT = /'([^']*)'|"([^"]*)"|([^\s'"]+)/g

/** Splits a command into arguments as Hadoop Streaming does: at spaces outside quotes. No shell is used. */
export const splitArguments = (command: string): string[] =>
  [...command.matchAll(ARGUMENT)].map(([, single, double, plain]) => single ?? double ?? plain!)

/** The first unquoted shell operator in a command; null if there is none. */
export function shellWordIn(command: string): string | null {
  const words = [...command.matchAll(ARGUMENT)].map(([, , , plain]) => plain)
  return words.find(word => word !== undefined && /^(\|\|?|&&?|;|[0-2&]?>{1,2}.*|<.*)$/.test(word)) ?? null
}
