/** Restricts a lab to IPv4 on a kernel without IPv6 (`ipv6.disable=1`, or built without it). */
import { existsSync } from 'node:fs'
import { StackError } from '../../stack/base/errors.ts'
import { hasIpv6Sockets } from '../../stack/kernel/ipv6.ts'
import { contains, DEFAULT_POOLS, familyOf, numberPrefix } from '../topology/addressing.ts'
import { refuseIgnored, withIgnored } from '../topology/ignored.ts'
import type { Topology } from '../topology/topology.ts'

/**
 * Whether the kernel has IPv6, and no seccomp filter withholds its sockets. Ignores `disable_ipv6`, which is per
 * namespace and which a lab clears in its own.
 */
export function kernelHasIpv6(): boolean {
  return existsSync('/proc/sys/net/ipv6/conf/all') && hasIpv6Sockets()
}

const isV4 = (address: string): boolean => familyOf(address) === 4

/** The IPv6 addresses and routes that only the file can have asked for. Every lab has those of the default pools. */
function explicitIpv6({ nodes, links, routes = [] }: Topology): string[] {
  const pools = Object.values(DEFAULT_POOLS).map(({ ipv6 }) => numberPrefix(ipv6))
  return [
    ...nodes.flatMap(({ addresses }) => addresses),
    ...links.flatMap(({ subnets }) => subnets),
    ...routes.flatMap(({ route: { to } }) => (to === '::/0' ? [] : to)),
  ].filter(cidr => !isV4(cidr) && !pools.some(pool => contains(pool, numberPrefix(cidr))))
}

/** @throws StackError `ERR_NOT_SUPPORTED` for a node that has IPv6 addresses only, or as {@link refuseIgnored} */
export function withoutIpv6(topology: Topology): Topology {
  const nodes = topology.nodes.map(node => {
    const addresses = node.addresses.filter(isV4)
    if (addresses.length === 0 && node.addresses.length > 0) {
      throw new StackError(
        'ERR_NOT_SUPPORTED',
        `this kernel has no IPv6, and ${node.name} has no IPv4 address`,
        {
          hint: "give it an IPv4 address, or use --mode inproc, which does not use the kernel's network",
        },
      )
    }
    const onLinks = node.onLinks === undefined ? {} : { onLinks: node.onLinks.filter(isV4) }
    return { ...node, addresses, ...onLinks }
  })
  const links = topology.links.map(link => ({
    ...link,
    subnets: link.subnets.filter(isV4),
    ends: link.ends.map(end => ({ ...end, addresses: end.addresses.filter(isV4) })),
  }))
  const routes = topology.routes?.filter(({ route }) => isV4(route.via ?? route.to))
  const [first] = explicitIpv6(topology)
  const text = `the kernel has no IPv6, so the lab would lack ${first} and all other IPv6 addresses`
  const settings = first === undefined ? [] : [{ place: 'IPv6', text }]
  const restricted = withIgnored({ ...topology, nodes, links, ...(routes && { routes }) }, settings)
  refuseIgnored(restricted)
  return restricted
}

/** The lab as this kernel runs it. @throws StackError as {@link withoutIpv6} */
export function forThisKernel(topology: Topology, report?: (text: string) => void): Topology {
  refuseIgnored(topology)
  if (kernelHasIpv6()) return topology
  report?.('this kernel has no IPv6: the lab has IPv4 only')
  return withoutIpv6(topology)
}
