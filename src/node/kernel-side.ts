/**
 * Configures the kernel's side of a node's device (addresses and routes), and detects conflicts with its existing
 * setup.
 */

import {
  formatAddress,
  formatPrefix,
  network,
  type Prefix,
  parsePrefix,
  prefixContains,
} from '../base/address.ts'
import { StackError } from '../base/errors.ts'
import { noteDeviceMtu } from '../driver/tun.ts'
import { type WatchedLink, watchLink } from '../host/link-watch.ts'
import { LinkControl } from '../host/links.ts'
import type { Shim } from '../host/shim.ts'
import type { Stream } from '../streams/index.ts'
import type { DeviceLinkConfig } from './config.ts'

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
  const { index } = control.get(device)
  const plain = (text: string): string =>
    prefixesOf([text])
      .map(prefix => formatPrefix(network(prefix)))
      .join()
  return control.staticRoutes().some(route => route.link === index && plain(route.to) === plain(to))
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

/** Expands `default` to the zero-length prefix of the next hop's family. */
export function prefixOf(to: string, via: string | undefined): string {
  if (to !== 'default') return to
  return via?.includes(':') === true ? '::/0' : '0.0.0.0/0'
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
