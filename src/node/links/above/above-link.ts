/**
 * Makes the programs in the namespace of a TUN link programs of the node: they have its addresses and its ports.
 *
 * The stack answers pings, and both sides get broadcasts and multicasts. Programs send from the same address as the stack
 * would, and see the MTU of the outgoing link. With several processors and a filter, the first thread handles all their
 * packets.
 */
import { LinkControl } from '../../../stack/host/netlink/links.ts'
import type { Shim } from '../../../stack/host/shim.ts'
import { getSysctl, setSysctl } from '../../../stack/host/sysctl.ts'
import { ephemeralRangeOf, KernelAbove } from '../../../stack/inet/above/kernel-above.ts'
import { buildKernelView, type KernelView } from '../../../stack/inet/above/kernel-view.ts'
import type { PortRange } from '../../../stack/transport/ephemeral-ports.ts'
import { KERNEL_PORTS_BYTES } from '../../../stack/transport/kernel-ports.ts'
import { unless } from '../../base/attempt.ts'
import type { DeviceLinkConfig } from '../../config/config.ts'
import type { InetNetwork } from '../../network/inet-network.ts'
import type { Network } from '../../network/network.ts'
import { namespacePath } from '../device-links.ts'
import { isFirstProcessor } from '../follow-device.ts'
import { KernelAddresses } from './kernel-addresses.ts'
import { type PlaceholderSite, Placeholders } from './placeholders.ts'

const KERNEL_PORT_COUNT = 16_384

/** The kernel's ephemeral ports lie beside the stack's, which are the same with and without a kernel. */
function rangeBeside({ first, last }: PortRange): PortRange {
  const below = { first: Math.max(1_024, first - KERNEL_PORT_COUNT), last: first - 1 }
  const above = { first: last + 1, last: Math.min(65_535, last + KERNEL_PORT_COUNT) }
  return below.last - below.first >= above.last - above.first ? below : above
}

const hasIpv6 = (shim: Shim, namespace: string, device: string): boolean =>
  unless('ERR_NOT_FOUND', () => getSysctl(shim, namespace, `net/ipv6/conf/${device}/disable_ipv6`)) === '0'

/** @param config - of a link that is attached @returns a function that ends it */
export function putKernelAbove(network: Network, shim: Shim, config: DeviceLinkConfig): () => void {
  const { stack } = network as InetNetwork
  const { runtime } = stack
  const namespace = namespacePath(config.netns)
  const device = config.device ?? config.name
  const site: PlaceholderSite = {
    shim,
    namespace,
    device,
    hasIpv6: hasIpv6(shim, namespace, device),
    range: rangeBeside(ephemeralRangeOf(stack)),
    memory: stack.cores.ip.sharing?.kernelPorts ?? new SharedArrayBuffer(KERNEL_PORTS_BYTES),
    warn: text => runtime.event('warn', 'ip.above', `${config.name}: ${text}`),
  }
  const ports = new Placeholders(site)
  const ends = [() => ports.close()]
  const end = (): void => {
    for (const step of ends.splice(0).reverse()) step()
  }
  try {
    const above = new KernelAbove(stack, { link: config.name, ports, hasIpv6: site.hasIpv6 })
    ends.push(() => above.close())
    if (isFirstProcessor(runtime)) ends.push(mirrorToKernel(above, site))
    return end
  } catch (error) {
    end()
    throw error
  }
}

/** Gives the kernel the stack's addresses and routes, now and after each change. @returns a function that ends it */
function mirrorToKernel({ ip, link, groups }: KernelAbove, site: PlaceholderSite): () => void {
  const { shim, namespace, device, range } = site
  const families = site.hasIpv6 ? ([4, 6] as const) : ([4] as const)
  const view = (): KernelView => buildKernelView(ip, link, families)
  setSysctl(shim, namespace, 'net.ipv4.ip_local_port_range', `${range.first} ${range.last}`)
  using first = new LinkControl(shim, namespace)
  const kernel = new KernelAddresses(first, first.get(device).index, site.hasIpv6)
  const isInherited = kernel.inherit(first, device)
  // The node opens its other links in this turn. A former node's sockets must not lose their addresses meanwhile.
  if (!isInherited) kernel.sync(first, view())
  else for (const family of families) groups.sendQuery(family)
  let isDue = false
  let isStopped = false
  const sync = (): void => {
    isDue = false
    if (isStopped || !link.up) return
    try {
      groups.syncLinks()
      const wanted = view()
      if (kernel.has(wanted)) return
      using control = new LinkControl(shim, namespace)
      kernel.sync(control, wanted)
    } catch (error) {
      site.warn(`the kernel lacks an address or a route of the node: ${(error as Error).message}`)
    }
  }
  const onChange = (): void => {
    if (!link.up) kernel.invalidate()
    if (!isDue) queueMicrotask(sync)
    isDue = true
  }
  const { watchers } = ip.destinations
  watchers.push(onChange)
  onChange()
  return () => {
    isStopped = true
    watchers.splice(watchers.indexOf(onChange), 1)
    try {
      using control = new LinkControl(shim, namespace)
      kernel.removeRules(control)
    } catch {
      // The namespace has lost its name, and goes with its rules.
    }
  }
}
