/** Times that a workload takes from the other events of its lab file, in µs. */

import { parseImpairOptions } from '../../stack/module/impair/impair-options.ts'
import { workloadValues } from '../file/events/workload-values.ts'
import type { Topology } from '../topology/topology.ts'

/** The end of the latest warm-up; 0 without one. */
export function warmedUpUs({ events = [] }: Topology): number {
  return events
    .filter(({ action, options }) => action === 'flows' && 'warmup' in options)
    .map(event => [event.atMs * 1_000, workloadValues(event).warmup!] as const)
    .reduce((latest, [atUs, warmupUs]) => (warmupUs > 0 ? Math.max(latest, atUs + warmupUs) : latest), 0)
}

/** The longest delay that an event gives a link. */
export function addedDelayUs({ events = [] }: Topology): number {
  return events
    .filter(({ action, options }) => action === 'impair' && options['delay'])
    .reduce(
      (most, { options }) => Math.max(most, parseImpairOptions({ delay: options['delay'] }).out.delay),
      0,
    )
}
