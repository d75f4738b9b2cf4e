/** The counters of a filter. */
import { type Counters, makeCounters } from '../../base/counters.ts'

const NAMES = [
  'accepted',
  'dropped-by-rule',
  'dropped-by-policy',
  'rejected',
  // Dropped without a look at the rules.
  'malformed',
  'fragment-overlaps-header',
  'fragment-of-dropped',
  'fragment-without-first',
  'connection-table-full',
  // Events that drop nothing by themselves.
  'connections-created',
  'connections-evicted',
  'connections-expired',
  'state-invalid',
  'set-full',
  'log-suppressed',
  'answers-suppressed',
] as const

export type FilterCounters = Counters<(typeof NAMES)[number]>

export const makeFilterCounters = (): FilterCounters => makeCounters(NAMES)
