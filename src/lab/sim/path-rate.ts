/** The rate that a path between two nodes may reach during a run. */

import { parseImpairOptions } from '../../stack/module/impair/impair-options.ts'
import { impairOf } from '../file/impairments.ts'
import { type Hop, ShortestPaths } from '../file/routes/paths.ts'
import { type LabLink, nodeIndex, type Topology } from '../topology/topology.ts'

/** Time over which the peaks of a trace are averaged, in µs. A queue evens out shorter ones. */
const PEAK_US = 20_000

/** @returns bits per second; 0 without a limit */
function rateLimit(impair: object | null): number {
  const { rate, traceData } = parseImpairOptions(impair).out
  return traceData?.peakRate(PEAK_US) ?? rate
}

/**
 * Finds the slowest link of the shortest path. Each link counts with the highest rate that it has now, in the file, or
 * after one of the file's events. With `multipath`, the rates of equal paths add up.
 * @param now - the links with their current impairments
 * @returns bits per second; 0 if no link of the path has a rate
 */
export function pathRate(topology: Topology, now: readonly LabLink[], from: string, to: string): number {
  const rateOver = ({ link, from: { node } }: Hop): number => {
    const current = now.find(({ name }) => name === link.name) ?? link
    const futureRates = (topology.events ?? [])
      .filter(({ action, targets }) => action === 'impair' && targets[0] === link.name)
      .filter(({ options }) => (options['from'] ?? node) === node)
      .map(({ options: { rate, preset, traceData } }) => ({
        rate: rate || undefined,
        preset: preset || undefined,
        traceData: traceData || undefined,
      }))
    return (
      Math.max(...[impairOf(link, node), impairOf(current, node), ...futureRates].map(rateLimit)) || Infinity
    )
  }
  const rate = topology.multipath
    ? sharedRate(topology, from, to, rateOver)
    : Math.min(...new ShortestPaths(topology, from).hopsTo(to).map(rateOver))
  return rate === Infinity ? 0 : rate
}

const searches = new WeakMap<Topology, Map<string, ShortestPaths>>()

/** An upper bound: where paths join again, their common link counts for each. */
function sharedRate(topology: Topology, from: string, to: string, rateOver: (hop: Hop) => number): number {
  const paths = searches.get(topology) ?? new Map<string, ShortestPaths>()
  searches.set(topology, paths)
  const rates = new Map([[to, Infinity]])
  const rateFrom = (node: string): number => {
    if (rates.has(node)) return rates.get(node)!
    if (!paths.has(node)) paths.set(node, new ShortestPaths(topology, node, true))
    const hops = paths.get(node)!.hopsTowards([nodeIndex(topology, to)])
    rates.set(
      node,
      hops.reduce((sum, hop) => sum + Math.min(rateOver(hop), rateFrom(hop.node)), 0),
    )
    return rates.get(node)!
  }
  return rateFrom(from)
}
