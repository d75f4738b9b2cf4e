/** Finds the links that keep a balancer of a pair from serving, or from taking over its connections. */

import type { PacketBalancer } from '../../../node/base/packet-balancer.ts'
import { isDown } from '../../../node/links/link-status.ts'
import type { BalancedFarm } from './balanced-farm.ts'

/** @returns a sentence if the balancer has backends, and the links to all of them are down; otherwise null */
export function noLinkToBackends(packets: PacketBalancer, farms: readonly BalancedFarm[]): string | null {
  let name: string | null = null
  for (const { backendAddresses } of farms)
    for (const address of backendAddresses) {
      const link = packets.linkOf?.(address) ?? null
      if (link === null || link.isOwn || !isDown(link)) return null
      name ??= link.name
    }
  return name === null ? null : `the link ${name} to the backends is down`
}

/**
 * With NAT, a backend replies to the virtual address. On another link than that address, it needs a gateway, which
 * moves to the other balancer only if it is a virtual address too.
 * @param addresses - all virtual addresses of the node
 * @returns a warning for each farm whose replies would stay with this node after a failover
 */
export function fixedRoutes(
  packets: PacketBalancer,
  farms: readonly BalancedFarm[],
  addresses: readonly string[],
): string[] {
  const linkOf = (address: string): string | undefined => packets.linkTo?.(address)?.name
  const moving = addresses.map(linkOf)
  return farms.flatMap(({ backendAddresses, config: { address, mode }, text }) => {
    if (mode !== 'nat') return []
    const link = backendAddresses.map(linkOf).find(each => each !== undefined && !moving.includes(each))
    if (link === undefined) return []
    return (
      `${text}: connections will hang after a failover, because the backends on ${link} reach ${address} through a ` +
      `gateway that does not move; give both balancers a virtual address on ${link}, as in {address: GATEWAY, port: 9, ` +
      'backends: []}, and route the backends through it'
    )
  })
}
