/** The steps that users supply: functions of a module, programs, and built-in reducers. */
import { StackError } from '../../base/errors.ts'
import type { Fold } from './numbers.ts'
import type { Value } from './writer.ts'

/** Hands on a record. */
export interface Emit {
  (key: string | number | Uint8Array, value?: Value): void
  /** The same for a key that lies in `bytes`, without a string for it. */
  bytes(bytes: Uint8Array, from: number, to: number, value?: Value): void
}

/** Where a record comes from. */
export interface Origin {
  /** Path of its file. */
  readonly file: string
  /** Which `--input` has it, from 0. */
  readonly input: number
}

export interface Functions {
  /** Gets each line. */
  readonly map?: (line: string, emit: Emit, origin: Origin) => unknown
  /** Gets many lines at once, with their ends: those from byte `from` up to `to`. */
  readonly mapBytes?: (bytes: Uint8Array, from: number, to: number, emit: Emit, origin: Origin) => unknown
  /** Gets each key once, with all its values. */
  readonly reduce?: ReduceFunction | Fold
  /** Like `reduce`, for the records of one map task; `reduce` itself by default. */
  readonly combine?: ReduceFunction
}

export type ReduceFunction = (key: string, values: Iterable<string>, emit: Emit) => unknown

/** @throws StackError if it is a promise: what comes of that would be lost */
export function checkGiven(given: unknown, step: string): void {
  if (typeof (given as PromiseLike<unknown> | undefined)?.then !== 'function') return
  // That it fails, too, is no news.
  void Promise.resolve(given).catch(() => {})
  throw new StackError('ERR_BAD_ARGUMENT', `${step} gives a promise, and its records would come too late`, {
    hint: 'write a function that is not async; a program that reads lines may wait',
  })
}

/** How one of map, combine and reduce is done. */
export type JobStep =
  | { readonly kind: 'module'; readonly path: string }
  | { readonly kind: 'program'; readonly command: string }
  | { readonly kind: 'fold'; readonly fold: Fold }

const FOLDS: readonly Fold[] = ['sum', 'min', 'max']
const MODULE = /\.(mjs|cjs|js|mts|ts)$/

/** Our own string: V8 compares one that came over the network letter by letter, for each record again. */
export const foldOf = (text: unknown): Fold | null => FOLDS.find(fold => fold === text) ?? null

export const isFold = (text: unknown): text is Fold => foldOf(text) !== null

/** Parses a step given on the command line. */
export function stepOf(text: string): JobStep {
  if (isFold(text)) return { kind: 'fold', fold: text }
  // A program may have a module as its argument: "node map.mjs".
  if (MODULE.test(text) && !/\s/.test(text)) return { kind: 'module', path: text }
  return { kind: 'program', command: text }
}

const ARGUMENT = /'([^']*)'|"([^"]*)"|([^\s'"]+)/g

/** Arguments as Hadoop Streaming cuts them: at blanks outside of quotes. There is no shell. */
export const argumentsOf = (command: string): string[] =>
  [...command.matchAll(ARGUMENT)].map(([, single, double, plain]) => single ?? double ?? plain!)

/** The first unquoted shell operator in a command; null if there is none. */
export function shellWordIn(command: string): string | null {
  const words = [...command.matchAll(ARGUMENT)].map(([, , , plain]) => plain)
  return words.find(word => word !== undefined && /^(\|\|?|&&?|;|[0-2&]?>{1,2}.*|<.*)$/.test(word)) ?? null
}
