/** The counters of a filter. */

import {
  type Counters,
  declareCounters,
  limit,
  PROTOCOL,
  REQUESTED,
  SPLIT,
  TALLY,
} from '../../base/counters.ts'
import type { UnintendedDrops } from '../../streams/health/drops.ts'

const TABLE_FULL = limit(
  'cap',
  "refused or forgotten, because the filter's table was full",
  'raise "filter: {connections}"',
  'connection',
)

const COUNTERS = declareCounters({
  accepted: TALLY,
  'dropped-by-rule': REQUESTED,
  'dropped-by-policy': REQUESTED,
  rejected: REQUESTED,
  // Dropped without checking the rules.
  malformed: PROTOCOL,
  'fragment-overlaps-header': PROTOCOL,
  'fragment-of-dropped': REQUESTED,
  'fragment-without-first': SPLIT,
  // Those of `fragment-without-first` that had to make room for others.
  'fragment-waiting-full': limit(
    'cap',
    'dropped, because too many waited for their first fragments',
    'send smaller datagrams, or reorder fewer packets',
    'fragment',
  ),
  'connection-table-full': TABLE_FULL,
  // Events that drop nothing by themselves.
  'connections-created': TALLY,
  'connections-evicted': TABLE_FULL,
  'connections-expired': TALLY,
  // Packets that neither belong to a connection nor start one.
  'state-invalid': TALLY,
  // Packets that could not add an element to a full set.
  'set-full': REQUESTED,
  // Log lines, and replies of `reject`, that a rate limit omitted.
  'log-suppressed': TALLY,
  'answers-suppressed': PROTOCOL,
})

export type FilterCounters = Counters<(typeof COUNTERS.names)[number]>

export const makeFilterCounters = (drops: UnintendedDrops): FilterCounters =>
  drops.counters(COUNTERS, 'filter')
