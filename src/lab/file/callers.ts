/** The hosts that the guarded services of a lab admit: the lab's own nodes, unless `from` says otherwise. */

import {
  contains,
  DEFAULT_POOLS,
  formatNumberedPrefix,
  numberPrefix,
  OVERFLOW_POOLS,
  subnetOf,
} from '../topology/addressing.ts'
import type { Topology } from '../topology/topology.ts'

export const STANDARD_POOLS = [
  ...Object.values(DEFAULT_POOLS).flatMap(Object.values),
  ...Object.values(OVERFLOW_POOLS),
]

const prefixCache = new WeakMap<Topology, string[]>()

/** The lab's subnets, which also hold the addresses of DHCP and SLAAC. A pool stands for all that are cut from it. */
export function labPrefixes(topology: Topology): string[] {
  return prefixCache.getOrInsertComputed(topology, prefixesOf)
}

function prefixesOf(topology: Topology): string[] {
  const { nodes, links } = topology
  return pooled(topology, [
    ...nodes.flatMap(({ addresses, silent = [] }) => [...addresses, ...silent]),
    ...links.flatMap(({ subnets, ends }) => [...subnets, ...ends.flatMap(({ addresses }) => addresses)]),
  ])
}

/** The subnets of some addresses, with a pool in place of all that are cut from it. */
export function pooled({ aggregateWithin }: Topology, cidrs: readonly string[]): string[] {
  const pools = (aggregateWithin ?? STANDARD_POOLS).map(numberPrefix)
  const prefixes = cidrs.map(cidr => {
    const own = numberPrefix(subnetOf(cidr))
    return formatNumberedPrefix(pools.find(pool => contains(pool, own)) ?? own)
  })
  return [...new Set(prefixes)]
}
