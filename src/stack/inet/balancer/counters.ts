/** The counters of a balancer. */
import { type Counters, makeCounters } from '../../base/counters.ts'

const COUNTERS = [
  /** New connections assigned to a backend. */
  'connections',
  /** New connections that no backend could accept. */
  'refused',
  /** New connections moved to another backend because the first did not answer. */
  'unanswered',
  /** Connections whose backend died. */
  'broken',
  /** Connections evicted because the table was full. */
  'evicted',
  /** Translated connections for which no source port was free. */
  'ports-exhausted',
  /** ICMP errors forwarded to a backend or a client. */
  'errors-passed',
  /** Direct return failed because the backend is behind a router. */
  'backend-not-on-link',
] as const

export type BalancerCounters = Counters<(typeof COUNTERS)[number]>

export const makeBalancerCounters = (): BalancerCounters => makeCounters(COUNTERS)
