/**
 * Configures the kernel's side of a node's device (addresses and routes), and detects conflicts with its existing
 * setup.
 */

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
import { StackError } from '../../stack/base/errors.ts'
import { IPV6_MTU_MIN } from '../../stack/base/wire.ts'
import { noteDeviceMtu } from '../../stack/driver/tun.ts'
import { type WatchedLink, watchLink } from '../../stack/host/netlink/link-watch.ts'
import { LinkControl } from '../../stack/host/netlink/links.ts'
import type { Shim } from '../../stack/host/shim.ts'
import { TAP_MTU_MAX } from '../../stack/host/tun.ts'
import { addressFault } from '../../stack/inet/ip/addresses/addresses.ts'
import type { Stream } from '../../stack/streams/stream.ts'
import type { DeviceLinkConfig, NodeConfig } from '../config/config.ts'
import { prefixOf } from '../config/network.ts'

/** The loopback, and the names that Linux keeps for its settings (`sysctl_dev_name_is_allowed`). */
const RESERVED_NAMES = ['lo', 'all', 'default']

type KernelRoute = DeviceLinkConfig['kernel']['routes'][number]

/**
 * Checks the name first, because the kernel would report only a generic EINVAL.
 * @throws StackError if the name belongs to an interface that is not a TUN or TAP device, such as `eth0`
 */
export function refuseOtherDevice(
  control: LinkControl,
  device: string,
  driver: DeviceLinkConfig['driver'],
): void {
  const found = control.find(device)
  if (found === null || found.kind === 'tun') return
  throw new StackError(
    'ERR_BAD_ARGUMENT',
    `there is an interface ${device} already, and it is not a ${driver.toUpperCase()} device`,
    {
      hint: 'choose another name for "device": the node makes a device of its own',
    },
  )
}

/**
 * The kernel lets any process add a queue to a device that has several, and would divide the packets between two nodes.
 * @throws StackError `ERR_BUSY` if the queue that was just opened is not the only one
 */
export function refuseSharedDevice(control: LinkControl, device: string): void {
  if ((control.find(device)?.queues ?? 1) > 1)
    throw new StackError('ERR_BUSY', `the device ${device} is in use`, {
      hint: 'choose another name, or end the process that holds the device',
    })
}

export function setUpKernelSide(control: LinkControl, device: string, config: DeviceLinkConfig): void {
  const { txqueuelen } = config
  control.set(device, {
    mtu: config.mtu,
    up: true,
    ...(txqueuelen === undefined ? {} : { transmitQueueLength: txqueuelen }),
  })
  if ('bridge' in config.kernel && config.kernel.bridge !== undefined)
    joinBridge(control, device, config.kernel.bridge)
  addAddressesAndRoutes(control, device, config)
}

/**
 * A persistent device, or one that a guard has kept, may have them already. The kernel drops most when it goes down.
 * @returns whether any was missing
 */
function addAddressesAndRoutes(control: LinkControl, device: string, config: DeviceLinkConfig): boolean {
  let wasMissing = false
  const add = (act: () => void, isOurs = (): boolean => true): void => {
    try {
      act()
      wasMissing = true
    } catch (error) {
      if (!(error instanceof StackError && error.code === 'ERR_ALREADY' && isOurs())) throw error
    }
  }
  for (const address of config.kernel.addresses) add(() => control.addAddress(device, address))
  for (const { to, via } of config.kernel.routes) {
    const route = { to: prefixOf(to, via), device, ...(via === undefined ? {} : { via }) }
    add(
      () => control.addRoute(route),
      () => leadsTo(control, device, route.to),
    )
  }
  return wasMissing
}

function leadsTo(control: LinkControl, device: string, to: string): boolean {
  const plain = (text: string): string =>
    prefixesOf([text])
      .map(prefix => formatPrefix(network(prefix)))
      .join()
  const statics = control.routes().filter(({ isMain, origin }) => isMain && origin === 'static')
  return statics.some(route => route.device === device && plain(route.to) === plain(to))
}

/** Follows what others do to the device: a raised MTU, and down and up. @returns a function that ends this */
export function followDevice(
  shim: Shim,
  watched: WatchedLink,
  stream: Stream,
  config: DeviceLinkConfig,
): () => void {
  const { runtime } = stream
  let wasDown = false
  return watchLink(shim, watched, link => {
    noteDeviceMtu(stream, link?.mtu ?? Number.POSITIVE_INFINITY)
    const mayBeBack = link === null || (wasDown && link.up)
    wasDown = link?.up !== true
    if (!mayBeBack || (runtime.siblings?.index ?? 0) !== 0) return
    try {
      using control = new LinkControl(shim, watched.namespace)
      const now = link ?? control.list().find(({ index }) => index === watched.index)
      wasDown = now?.up !== true
      if (now?.up !== true || (!addAddressesAndRoutes(control, now.name, config) && link === null)) return
      runtime.event(
        'info',
        'tun.restored',
        `${config.name}: the device was down; the kernel has its addresses and routes again`,
      )
    } catch (error) {
      runtime.event(
        'warn',
        'tun.not-restored',
        `${config.name}: the device was down; ${(error as Error).message}`,
      )
    }
  })
}

/**
 * Adds a device to a bridge and pins the bridge's MAC address. An unpinned bridge borrows its lowest port's address, so
 * the address would change when that port's node ends, and other nodes would use the old one for half a minute.
 */
function joinBridge(control: LinkControl, device: string, bridge: string): void {
  const before = control.find(bridge)?.hardwareAddress
  control.setMaster(device, bridge)
  const after = control.get(bridge).hardwareAddress
  if (before === undefined || Buffer.compare(before, after) === 0) return
  // A bridge without ports has an all-zero address.
  control.set(bridge, { hardwareAddress: before.some(byte => byte !== 0) ? before : after })
}

/**
 * Finds node addresses whose packets the kernel would silently send to another interface with the same subnet. The
 * kernel uses the longest prefix, and the oldest route among equal ones.
 * @returns a sentence for each affected address of the node
 */
export function takenAddresses(control: LinkControl, device: string, config: DeviceLinkConfig): string[] {
  const own = prefixesOf(config.kernel.addresses)
  if (own.length === 0) return []
  const { index } = control.get(device)
  const others = control.allAddresses().filter(({ link }) => link !== index)
  return prefixesOf(config.addresses).flatMap(({ address }) => {
    const ours = own.find(prefix => prefixContains(prefix, address))
    if (ours === undefined) return []
    const rival = others.find(({ prefix: text }) => {
      const prefix = parsePrefix(text)
      return prefix !== null && prefix.length >= ours.length && prefixContains(prefix, address)
    })
    if (rival === undefined) return []
    const name = control.list().find(link => link.index === rival.link)?.name ?? 'another interface'
    return [
      `${formatAddress(address)} is in the subnet of ${name} (${rival.prefix}) too, so the kernel sends its packets there: give ${device} another subnet`,
    ]
  })
}

function prefixesOf(texts: readonly string[]): Prefix[] {
  return texts.flatMap(text => parsePrefix(text) ?? [])
}

/**
 * Predicts what Linux would refuse in {@link setUpKernelSide}, for checks that open no device.
 * @param judgesNextHops - also refuse a next hop outside the kernel's addresses of the link, if it lists any. A
 * persistent device may have more
 * @returns one line for each mistake, which begins with its key
 */
export function kernelSideMistakes({ links }: NodeConfig, judgesNextHops = false): string[] {
  const found: string[] = []
  /** The device of each route, by its namespace and prefix. Null for a subnet, which no route may repeat. */
  const taken = new Map<string, string | null>()
  for (const [i, link] of links.entries()) {
    if (link.driver !== 'tun' && link.driver !== 'tap') continue
    const { device = link.name, kernel, netns } = link
    const reportError = (key: string, why: string): void => void found.push(`links[${i}].${key}: ${why}`)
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
      const why =
        owner !== undefined && owner !== device
          ? `the kernel has a route to ${route.to} already`
          : (destinationFault(to, link) ?? nextHopFault(route, link, judgesNextHops ? near : []))
      if (why !== null) reportError(`kernel.routes[${j}]`, why)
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
