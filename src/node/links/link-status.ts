/** The state of a link, as `putnext node status` shows it. */

import { isStopper } from '../../stack/checks/failed-instances.ts'
import { hostedDrivers } from '../../stack/checks/hosted-driver.ts'
import { Tun } from '../../stack/driver/tun.ts'
import type { AddressLink } from '../base/address-link.ts'
import { driverName } from '../config/network.ts'
import { upperOf } from '../config/own-link.ts'
import { type InterfacesView, liveAddresses } from '../network/live-addresses.ts'
import { cutWires, downReason, isUnplugged } from './carrier.ts'
import { dhcpOf } from './dynamic-addresses.ts'
import { isWireguard, linksAbove, type NodeLink } from './link.ts'

/** The state of one link in the status of a node. */
export interface LinkStatus {
  readonly name: string
  readonly driver: string
  /** Current addresses, including those from DHCP and routers. Link-local addresses come last. */
  readonly addresses: readonly string[]
  readonly modules: readonly string[]
  /** `up`, or the reason the link went down. */
  readonly state: string
  /** Present for a lower link: the name of the link that uses it, or of the first if there are several. */
  readonly upper?: string
  /** Present for a lower link that several links share: their names. */
  readonly uppers?: readonly string[]
  /** MTU in bytes, for a link that follows an interface of the kernel or has a user's driver. */
  readonly mtu?: number
  /** Present for a WireGuard link: whether any peer has completed a handshake since the link was opened. */
  readonly hasHandshake?: boolean
  /** MTU of IPv4 in bytes, if a DHCP server has lowered it. */
  readonly mtu4?: number
  /** MTU of IPv6 in bytes, if a router has lowered it. */
  readonly mtu6?: number
  /** State of the link's DHCP client (RFC 2131 §4.4). `bound` means that a server has confirmed the lease. */
  readonly dhcp?: string
  /** False for a wire whose other end is not attached. */
  readonly joined: boolean
}

/** `up`, or the reason why the link has failed. An interface that is down for now is no failure of the node. */
export function linkState({ stream }: Pick<NodeLink, 'stream'>): string {
  const stopper = stream.instances().find(({ queue }) => isStopper(queue))
  if (stopper !== undefined) return `stopped by the failed module ${stopper.queue.info.name}`
  const own = hostedDrivers.get(stream)
  if (own?.hasFailed) return `stopped by the failed driver ${own.info.name}`
  const { error, hangup } = stream.poll()
  const described = (own ? undefined : stream.bottom.info.describe?.(stream.bottom.state)) as
    | { gone?: unknown }
    | undefined
  return described?.gone === true ? 'device gone' : error !== null ? error.message : hangup ? 'hung up' : 'up'
}

/** A link with a user's driver is down if IP, or else the driver's description, says so. */
function lacksCarrier({ config, stream }: NodeLink, { interfaces }: InterfacesView): boolean {
  const own = hostedDrivers.get(stream)
  const seen = interfaces.find(({ name }) => name === config.name) as { up?: boolean } | undefined
  return own !== undefined && linkState({ stream }) === 'up' && !(seen?.up ?? own.hasCarrier())
}

/** The MTU of a link with a user's driver, from the same sources as its carrier. */
function ownMtu({ config, stream }: NodeLink, { interfaces }: InterfacesView): number | undefined {
  const own = hostedDrivers.get(stream)
  const seen = interfaces.find(({ name }) => name === config.name) as { mtu?: number } | undefined
  return own && (seen?.mtu ?? own.mtu())
}

const hasHandshake = ({ stream: { bottom } }: NodeLink): boolean =>
  (bottom.info.describe?.(bottom.state) as { hasHandshake?: boolean } | undefined)?.hasHandshake === true

type LearnedStatus = Pick<LinkStatus, 'mtu4' | 'mtu6' | 'dhcp'>

function learnedStatus({ config, stream }: NodeLink, { interfaces }: InterfacesView): LearnedStatus {
  const { mtu4, mtu6 } = (interfaces.find(({ name }) => name === config.name) ?? {}) as LearnedStatus
  const dhcp = dhcpOf(stream)?.state
  return { ...(mtu4 && { mtu4 }), ...(mtu6 && { mtu6 }), ...(dhcp && { dhcp }) }
}

export function linkStatus(
  link: NodeLink,
  network: InterfacesView,
  links: ReadonlyMap<string, NodeLink>,
): LinkStatus {
  const { config, stream, isJoined } = link
  const uppers = linksAbove(config.name, links).map(above => above.config.name)
  const upper = uppers[0] ?? upperOf(config)
  const tun = stream.bottom.state instanceof Tun ? stream.bottom.state : null
  const state = linkState(link)
  const down = tun !== null ? downReason(tun) : cutWires.has(stream) ? 'down' : null
  const mtu = tun?.seen?.mtu ?? ownMtu(link, network)
  return {
    name: config.name,
    driver: driverName(config),
    addresses: liveAddresses(network, config.name),
    modules: stream.modules,
    state: state === 'up' ? (down ?? state) : state,
    ...(mtu !== undefined && { mtu }),
    ...learnedStatus(link, network),
    joined: isJoined(),
    ...(isWireguard(config) && { hasHandshake: hasHandshake(link) }),
    ...(lacksCarrier(link, network) && { state: 'no carrier' }),
    ...(upper !== undefined && { upper }),
    ...(uppers.length > 1 && { uppers }),
  }
}

export interface AddressLinks {
  /** Returns the link of an address, even if that link is down; null if the node has no links. */
  linkOf?(address: string): AddressLink | null
}

export const isDown = (link: AddressLink): boolean =>
  !link.isUp || isUnplugged(link.stream) || linkState(link) !== 'up'
