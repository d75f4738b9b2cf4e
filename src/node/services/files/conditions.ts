/** Conditional requests: RFC 9110 §13. */
import type { IncomingHttpHeaders } from 'node:http'
import { readHttpDate } from './http-date.ts'

/** The values that a request's conditions are compared with. */
export interface Validators {
  /** A strong entity tag, with its quotes. */
  readonly etag: string
  /** Milliseconds since 1970, truncated to whole seconds; never later than {@link dateMs}. */
  readonly lastModifiedMs: number
  /** Time of the response, as in its `Date` header. */
  readonly dateMs: number
}

/** `proceed`, or the status to answer with. */
type ConditionResult = 'proceed' | 304 | 412

/** The validators of a file. @param modifiedMs - as `fs.Stats.mtimeMs` @param dateMs - now */
export function validatorsOf(size: number, modifiedMs: number, dateMs: number): Validators {
  const etag = `"${size.toString(16)}-${Math.round(modifiedMs * 1_000).toString(16)}"`
  // RFC 9110 §8.8.2.1: a modification time in the future is replaced by the current time.
  const lastModifiedMs = Math.floor(Math.min(modifiedMs, dateMs) / 1_000) * 1_000
  return { etag, lastModifiedMs, dateMs }
}

/** The conditions of a GET or HEAD in the order of RFC 9110 §13.2.2. */
export function checkConditions(headers: IncomingHttpHeaders, own: Validators): ConditionResult {
  const { 'if-match': ifMatch, 'if-none-match': ifNoneMatch } = headers
  const unmodifiedSince = httpDate(headers['if-unmodified-since'], own)
  const modifiedSince = httpDate(headers['if-modified-since'], own)
  if (ifMatch !== undefined) {
    if (!listMatches(ifMatch, own.etag, false)) return 412
  } else if (unmodifiedSince !== null && own.lastModifiedMs > unmodifiedSince) return 412
  if (ifNoneMatch !== undefined) return listMatches(ifNoneMatch, own.etag, true) ? 304 : 'proceed'
  return modifiedSince !== null && own.lastModifiedMs <= modifiedSince ? 304 : 'proceed'
}

/** Evaluates `If-Range`: whether the `Range` still applies (RFC 9110 §13.1.5). */
export function ifRangeMatches(ifRange: string | undefined, own: Validators): boolean {
  if (ifRange === undefined) return true
  const text = ifRange.trim()
  if (text.startsWith('"') || text.startsWith('W/')) return text === own.etag
  return httpDate(text, own) === own.lastModifiedMs
}

/** @param weak - compare weakly (§8.8.3.2): `W/` in front makes no difference */
function listMatches(header: string, etag: string, weak: boolean): boolean {
  if (header.trim() === '*') return true
  const tags = header.match(/(?:W\/)?"[^"]*"/g) ?? []
  return tags.some(tag => (weak ? tag.replace(/^W\//, '') : tag) === etag)
}

/** Parses a date condition. An invalid date is ignored (§13.1.3, §13.1.4). */
function httpDate(text: string | undefined, { dateMs }: Validators): number | null {
  return text === undefined ? null : readHttpDate(text, dateMs)
}
