/** The rate that a path between two nodes may reach during a run. */

import { parseImpairOptions } from '../../stack/module/impair/impair-options.ts'
import { impairOf } from '../file/impairments.ts'
import { ShortestPaths } from '../file/routes/paths.ts'
import type { LabLink, Topology } from '../topology/topology.ts'

/** Time over which the peaks of a trace are averaged, in µs. A queue evens out shorter ones. */
const PEAK_US = 20_000

/** @returns bits per second; 0 without a limit */
function rateOf(impair: object | null): number {
  const { rate, traceData } = parseImpairOptions(impair).out
  return traceData?.peakRate(PEAK_US) ?? rate
}

/**
 * Finds the slowest link of the shortest path. Each link counts with the highest rate that it has now, in the file, or
 * after one of the file's events.
 * @param now - the links with their current impairments
 * @returns bits per second; 0 if no link of the path has a rate
 */
export function pathRate(topology: Topology, now: readonly LabLink[], from: string, to: string): number {
  const rates = new ShortestPaths(topology, from).hopsTo(to).map(({ link, from: { node } }) => {
    const current = now.find(({ name }) => name === link.name) ?? link
    const later = (topology.events ?? [])
      .filter(({ action, targets }) => action === 'impair' && targets[0] === link.name)
      .filter(({ options }) => (options['from'] ?? node) === node)
      .map(({ options: { rate, preset, traceData } }) => ({
        rate: rate || undefined,
        preset: preset || undefined,
        traceData: traceData || undefined,
      }))
    return Math.max(...[impairOf(link, node), impairOf(current, node), ...later].map(rateOf))
  })
  const limited = rates.filter(rate => rate > 0)
  return limited.length === 0 ? 0 : Math.min(...limited)
}
