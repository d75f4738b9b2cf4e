/** The counters of a balancer. */

import { type Counters, declareCounters, limit, PROTOCOL, TALLY } from '../../base/counters.ts'
import type { UnintendedDrops } from '../../streams/health/drops.ts'

const COUNTERS = declareCounters({
  /** New connections assigned to a backend. */
  connections: TALLY,
  /** New connections that no backend could accept. */
  refused: PROTOCOL,
  /** New connections moved to another backend because the first did not answer. */
  unanswered: TALLY,
  /** Connections whose backend died. */
  broken: PROTOCOL,
  /** Connections evicted because the table was full. */
  evicted: limit(
    'cap',
    "forgotten, because the balancer's table was full",
    'open fewer connections at once, or use more balancers',
    'connection',
  ),
  /** Translated connections for which no source port was free. */
  'ports-exhausted': PROTOCOL,
  /** ICMP errors forwarded to a backend or a client. */
  'errors-passed': TALLY,
  /** Direct return failed because the backend is behind a router. */
  'backend-not-on-link': PROTOCOL,
})

export type BalancerCounters = Counters<(typeof COUNTERS.names)[number]>

export const makeBalancerCounters = (drops: UnintendedDrops): BalancerCounters =>
  drops.counters(COUNTERS, 'balancer')
