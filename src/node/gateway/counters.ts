/** The class of the counters of all the gateway's tables. */
import { limit } from '../../stack/base/counters.ts'

export const GATEWAY_FULL = limit(
  'cap',
  'refused by a full table',
  "raise the gateway's limits (--limit)",
  'flow',
)
