/** The counters of the module `integrity`. */
import { declareCounters, limit, NO_MEMORY, PROTOCOL, TALLY } from '../../../stack/base/counters.ts'

export const COUNTERS = declareCounters({
  sent: TALLY,
  accepted: TALLY,
  unprotected: PROTOCOL,
  altered: PROTOCOL,
  replayed: PROTOCOL,
  stale: PROTOCOL,
  'too-many-senders': limit(
    'cap',
    'dropped, because the table of senders was full',
    'let fewer nodes share one secret',
  ),
  'not-ip': PROTOCOL,
  'no-buffers': NO_MEMORY,
})
