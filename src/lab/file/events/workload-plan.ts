/** Turns an event `flows` or `iperf` into the workload that a lab plays. */

import { FLOW_BYTES_MIN, type FlowSchedule, type SizeTable } from '../../../node/flows/orders.ts'
import { plannedFlows } from '../../../node/flows/schedule.ts'
import { seedOf } from '../../../stack/base/prng.ts'
import { findCongestion } from '../../../stack/transport/congestion/controls.ts'
import type { WorkloadPlan } from '../../flows/plan.ts'
import type { LabEvent, Topology } from '../../topology/topology.ts'
import { nodesIn, pairsOf } from './workload-pairs.ts'
import { type WorkloadValues, workloadValues } from './workload-values.ts'

/** Duration of an event `iperf` without `for=`, in ms. */
export const IPERF_MS = 1_000
const TIMEOUT_US = 60e6

export const isWorkload = ({ action }: Pick<LabEvent, 'action'>): boolean =>
  action === 'flows' || action === 'iperf'

/** The mean of the sizes that `plannedFlows` draws. It interpolates, and raises sizes to the smallest flow. */
export function meanBytes(sizes: number | SizeTable): number {
  if (typeof sizes === 'number') return sizes
  let mean = 0
  for (const [i, [to, upTo]] of sizes.entries()) {
    const [from, before] = sizes[i - 1] ?? [to, 0]
    const short = FLOW_BYTES_MIN - from
    const raised = from < FLOW_BYTES_MIN ? (short * short) / (2 * (to - from)) : 0
    mean += (upTo - before) * (to <= FLOW_BYTES_MIN ? FLOW_BYTES_MIN : (from + to) / 2 + raised)
  }
  return mean
}

/**
 * The name from which an event's random numbers follow. It has no values of options, so that two congestion controls
 * get the same arrivals. It names what the event draws, so that long flows beside it leave its arrivals as they are.
 */
function randomStreamName({ atMs, action, targets, options }: LabEvent): string {
  const draws = ['arrivals' in options || 'load' in options, options['spacing'] === 'poisson']
  return [atMs, action, ...targets, ...draws].join(' ')
}

/** Numbers a workload that would otherwise draw the same random numbers as one of the `earlier` events. */
export function numberDuplicate(event: LabEvent, earlier: readonly LabEvent[]): LabEvent {
  if (event.action !== 'flows') return event
  const name = randomStreamName(event)
  const duplicates = earlier.filter(
    other =>
      other.atMs === event.atMs &&
      other.targets[0] === event.targets[0] &&
      other.targets[1] === event.targets[1] &&
      randomStreamName(other) === name,
  ).length
  return duplicates === 0 ? event : { ...event, twin: duplicates }
}

function gapUsOf({ every = 0, arrivals, load }: WorkloadValues, sizes: FlowSchedule['sizes']): number {
  if (arrivals !== undefined) return 1e6 / arrivals
  return load === undefined ? every : (8e6 * meanBytes(sizes!)) / load
}

/** The flows that `count=` or the arrivals of an event ask for, on average. It is 0 if each pair has one flow. */
export function requestedFlows(event: LabEvent): number {
  if (event.action !== 'flows') return 0
  const values = workloadValues(event)
  const sizes = event.sizes ?? values.size ?? null
  const gapUs = gapUsOf(values, sizes)
  if (gapUs === 0 || sizes === null || event.forMs === undefined) return values.count ?? 0
  return Math.min(values.count ?? Number.POSITIVE_INFINITY, (event.forMs * 1_000) / gapUs)
}

/** @param event - `flows` or `iperf`, as `readEvent` has checked it */
export function planWorkload(event: LabEvent, topology: Topology): WorkloadPlan {
  const { action, targets, options, forMs = action === 'iperf' ? IPERF_MS : null, twin = 0 } = event
  const values = workloadValues(event)
  const [senders, receivers] = [nodesIn(targets[0]!), nodesIn(targets[1]!)]
  const pairs = pairsOf(senders, receivers, options['pairs'] === 'all')
  const sizes = event.sizes ?? values.size ?? null
  const gapUs = gapUsOf(values, sizes)
  return {
    senders,
    receivers,
    schedule: {
      seed: seedOf(topology.seed, `${randomStreamName(event)} ${twin}`),
      pairs,
      count: values.count ?? (gapUs > 0 && sizes !== null && forMs !== null ? null : pairs.length),
      gapUs,
      isPoisson: 'arrivals' in values || 'load' in values,
      forUs: forMs === null ? null : Math.round(forMs * 1_000),
      sizes,
    },
    settings: {
      transport: options['udp'] === 'yes' ? 'udp' : (options['transport'] ?? 'tcp'),
      bitsPerSecond: Math.round(values.rate ?? 0),
      datagramBytes: values.datagram ?? 0,
      isPoisson: options['spacing'] === 'poisson',
      dscp: values.dscp ?? 0,
      windowBytes: values.window ?? 0,
      congestion: findCongestion(options['congestion']) ?? options['congestion'] ?? null,
      warmupUs: Math.round(values.warmup ?? 0),
      countsFromHandshake: action === 'iperf',
    },
    port: values.port ?? null,
    connections: values.connections ?? null,
    ...(topology.multipath && { hasSeededPorts: true }),
    timeoutMs: (values.timeout ?? TIMEOUT_US) / 1_000,
  }
}

/** The time from a workload's beginning until `for=` is over, or else until its last flow starts, in ms. */
export function workloadMs({ schedule }: WorkloadPlan): number {
  let lastUs = schedule.forUs ?? 0
  if (schedule.forUs === null) for (const { startUs } of plannedFlows(schedule)) lastUs = startUs
  return Math.ceil(lastUs / 1_000)
}
