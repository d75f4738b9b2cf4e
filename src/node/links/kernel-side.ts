/** Finds mistakes in the settings for the kernel's side of a node's devices, without opening any. */

import {
  formatAddress,
  formatPrefix,
  isLinkLocal,
  isLoopback,
  isMulticast,
  isUnspecified,
  network,
  type Prefix,
  parseAddress,
  parsePrefix,
  prefixContains,
} from '../../stack/base/address/address.ts'
import { IPV6_MTU_MIN } from '../../stack/base/wire.ts'
import { TAP_MTU_MAX } from '../../stack/host/tun.ts'
import { addressFault } from '../../stack/inet/ip/addresses/addresses.ts'
import type { DeviceLinkConfig, NodeConfig } from '../config/config.ts'
import { prefixOf } from '../config/network.ts'

/** The loopback, and the names that Linux keeps for its settings (`sysctl_dev_name_is_allowed`). */
const RESERVED_NAMES = ['lo', 'all', 'default']

type KernelRoute = DeviceLinkConfig['kernel']['routes'][number]

/**
 * Predicts what Linux would refuse in `setUpKernelSide`, for checks that open no device.
 * @param judgesNextHops - also refuse a next hop outside the kernel's addresses of the link, if it lists any. A
 * persistent device may have more
 * @returns one line for each mistake, which begins with its key
 */
export function kernelSideErrors({ links }: NodeConfig, judgesNextHops = false): string[] {
  const found: string[] = []
  /** The device of each route, by its namespace and prefix. Null for a subnet, which no route may repeat. */
  const taken = new Map<string, string | null>()
  for (const [i, link] of links.entries()) {
    if (link.driver !== 'tun' && link.driver !== 'tap') continue
    const { device = link.name, kernel, netns } = link
    const reportError = (key: string, reason: string): void =>
      void found.push(`links[${i}].${key}: ${reason}`)
    const keyOf = (prefix: Prefix): string => `${netns} ${formatPrefix(network(prefix))}`
    if (RESERVED_NAMES.includes(device))
      reportError('device', `the kernel keeps the name ${device} for itself`)
    if (link.driver === 'tap' && link.mtu > TAP_MTU_MAX)
      reportError('mtu', `a TAP device takes at most ${TAP_MTU_MAX}`)
    if ('bridge' in kernel && kernel.bridge === device)
      reportError('kernel.bridge', `${device} is the device itself`)
    const near = kernel.addresses.flatMap(text => parsePrefix(text) ?? [])
    for (const prefix of near) {
      const { address, length } = prefix
      if (address.family === 6 && (isMulticast(address) || isUnspecified(address) || isLoopback(address)))
        reportError('kernel.addresses', `${formatAddress(address)} cannot be an address of a device`)
      if (address.family === 4 && length < 32 && addressFault(prefix, false, false) === null)
        taken.set(keyOf(prefix), null)
    }
    for (const [j, route] of kernel.routes.entries()) {
      const to = parsePrefix(prefixOf(route.to, route.via))
      if (to === null) continue
      const owner = taken.get(keyOf(to))
      const reason =
        owner !== undefined && owner !== device
          ? `the kernel has a route to ${route.to} already`
          : (destinationFault(to, link) ?? nextHopFault(route, link, judgesNextHops ? near : []))
      if (reason !== null) reportError(`kernel.routes[${j}]`, reason)
      taken.set(keyOf(to), device)
      if (route.via === undefined && near.length > 0) near.push(to)
    }
  }
  return found
}

function destinationFault(to: Prefix, { mtu }: DeviceLinkConfig): string | null {
  if (to.address.family === 6)
    return mtu < IPV6_MTU_MIN ? `IPv6 needs an mtu of ${IPV6_MTU_MIN} or more` : null
  const plain = formatPrefix(network(to))
  return formatPrefix(to) === plain ? null : `${formatPrefix(to)} is not a subnet: write ${plain}`
}

/** @param near - the prefixes that the device reaches directly; none if they are unknown */
function nextHopFault({ via }: KernelRoute, { kernel }: DeviceLinkConfig, near: Prefix[]): string | null {
  if (via === undefined) return null
  const hop = parseAddress(via)
  if (hop === null || via.includes('%')) return `write ${via} without a zone`
  if (isMulticast(hop)) return `${via} is a multicast address, not a next hop`
  const isOwn = kernel.addresses.some(
    text => formatAddress(parsePrefix(text)!.address) === formatAddress(hop),
  )
  if (hop.family === 6 && isOwn) return `${via} is the kernel's own address: give the node's`
  const needsSubnet = !isUnspecified(hop) && !isLoopback(hop) && !(hop.family === 6 && isLinkLocal(hop))
  if (!needsSubnet || near.length === 0 || near.some(prefix => prefixContains(prefix, hop))) return null
  return `${via} is on no subnet of kernel.addresses`
}
