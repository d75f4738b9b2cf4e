/** The counters of a balancer. */
import { type Counters, makeCounters } from '../../base/counters.ts'

const COUNTERS = [
  /** New ones that a backend got. */
  'connections',
  /** New ones that no backend could take. */
  'refused',
  /** New ones that a backend did not answer, and another one got. */
  'unanswered',
  /** Connections whose backend died. */
  'broken',
  /** Full table: connections that had to make room. */
  'evicted',
  /** Translation found no port. */
  'ports-exhausted',
  /** ICMP errors that a backend or a client got. */
  'errors-passed',
  /** Direct return, and the backend is behind a router. */
  'backend-not-on-link',
] as const

export type BalancerCounters = Counters<(typeof COUNTERS)[number]>

export const makeBalancerCounters = (): BalancerCounters => makeCounters(COUNTERS)
