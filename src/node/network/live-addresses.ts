/** The addresses that links have now, whether the configuration, a DHCP server or a router gave them. */
import {
  formatAddress,
  isLoopback,
  isReachable,
  parseAddress,
  parsePrefix,
} from '../../stack/base/address/address.ts'
import type { NodeConfig } from '../config/config.ts'
import type { Network } from './network.ts'

/** The interfaces as {@link Network.describe} reports them. */
export interface InterfacesView {
  readonly interfaces: readonly { readonly name: string; readonly addresses: readonly string[] }[]
}

/** The addresses of one link; link-local ones come last. */
export function liveAddresses({ interfaces }: InterfacesView, link: string): string[] {
  const { addresses = [] } = interfaces.find(({ name }) => name === link) ?? {}
  return [...addresses.filter(isReachable), ...addresses.filter(each => !isReachable(each))]
}

/** An address at which other hosts reach the node, without its prefix length. Null if there is none. */
export function ownAddress(node: {
  readonly config: NodeConfig
  readonly network: Pick<Network, 'describe'>
}): string | null {
  const { links } = node.config
  const [configured] = links.flatMap(({ addresses }) => addresses)
  const dynamic = (): string | undefined => {
    const view = node.network.describe() as InterfacesView
    return links.flatMap(({ name }) => liveAddresses(view, name)).find(isReachable)
  }
  return (configured ?? dynamic())?.split('/')[0] ?? null
}

/** All addresses at which other hosts reach the node, without prefix lengths. */
export function currentAddresses(node: {
  readonly network: Pick<Network, 'describe' | 'describeInterfaces'>
}): string[] {
  const { network } = node
  const interfaces = network.describeInterfaces?.() ?? (network.describe() as InterfacesView).interfaces
  const found = interfaces.flatMap(({ addresses }) => addresses.filter(isReachable))
  return found.map(prefix => prefix.split('/')[0]!).filter(address => !isLoopbackAddress(address))
}

/** The addresses to give to clients. A link that sends from another link's addresses only serves as a path. */
export function announcedAddresses(node: {
  readonly config: NodeConfig
  readonly network: Pick<Network, 'describe' | 'describeInterfaces'>
}): string[] {
  const all = currentAddresses(node)
  const paths = node.config.links.flatMap(({ source, addresses }) => (source === undefined ? [] : addresses))
  const hidden = new Set(paths.map(prefix => formatAddress(parsePrefix(prefix)!.address)))
  const visible = all.filter(address => !hidden.has(address))
  return visible.length > 0 ? visible : all
}

function isLoopbackAddress(address: string): boolean {
  const parsed = parseAddress(address)
  return parsed !== null && isLoopback(parsed)
}
