/**
 * A caller that can write a centre's keys controls all its nodes. So under `trust`, a store that has had a centre
 * reserves those keys for a few callers, and with them its users and members, which are other ways to the same keys.
 */
import { prefixEnd } from '../protocol/bytes.ts'
import { rangeEnd } from '../state/history.ts'
import type { KeySpan } from './rights.ts'

/** Each centre writes this key before it uses a store. Without it, no key is reserved. */
export const CENTRE_MARK = 'centre/reserved-by-putnext'
/** Exists from the start of a `kv load` to its end. A centre would send half a configuration to its nodes meanwhile. */
export const LOADING_KEY = 'centre/loading'

const RESERVED = ['centre/', 'lease/centre/'].map(start => ({ start, end: prefixEnd(start) }))

export function hasCentreKeys(span: KeySpan): boolean {
  const end = rangeEnd(span.key, span.end)
  return RESERVED.some(one => span.key < one.end && (end === null || end > one.start))
}
