/** The counters of the ICMP driver. */
import { declareCounters, NO_MEMORY, PROTOCOL, REQUESTED, TALLY } from '../../base/counters.ts'

export const ICMP_COUNTERS = declareCounters({
  'requests-out': TALLY,
  'replies-in': TALLY,
  'errors-in': TALLY,
  'reply-unclaimed': PROTOCOL,
  'error-unclaimed': PROTOCOL,
  'endpoint-full': PROTOCOL,
  'request-malformed': REQUESTED,
  'indication-malformed': PROTOCOL,
  'no-buffers': NO_MEMORY,
  'not-linked': REQUESTED,
})
