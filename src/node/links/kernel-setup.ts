/**
 * Configures the kernel's side of a node's device (addresses and routes), and detects conflicts with its existing
 * setup.
 *
 * If a bridge would take the MAC address of the node's device, it is set back to its previous one, and keeps that.
 */

import {
  formatAddress,
  formatPrefix,
  isUnspecified,
  network,
  type Prefix,
  parseAddress,
  parsePrefix,
  prefixContains,
} from '../../stack/base/address/address.ts'
import { StackError } from '../../stack/base/errors.ts'
import type { DeviceLoan, DeviceSettings } from '../../stack/host/device-loan.ts'
import type { LinkControl } from '../../stack/host/netlink/links.ts'
import type { KernelLink } from '../../stack/host/netlink/rtnetlink.ts'
import { unless } from '../base/attempt.ts'
import type { DeviceLinkConfig } from '../config/config.ts'
import { setsMtu } from '../config/link-mtu.ts'
import { prefixOf } from '../config/network.ts'

/**
 * Checks the name first, because the kernel would report only a generic EINVAL.
 * @throws StackError if the name belongs to an interface that is not a TUN or TAP device, such as `eth0`
 */
export function refuseOtherDevice(
  found: KernelLink | null,
  device: string,
  driver: DeviceLinkConfig['driver'],
): void {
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
 * @param own - the number of queues that this node has open
 * @throws StackError `ERR_BUSY` if there are more
 */
export function refuseSharedDevice(found: KernelLink | null, device: string, own: number): void {
  if ((found?.queues ?? 0) > own)
    throw new StackError('ERR_BUSY', `the device ${device} is in use`, {
      hint: 'choose another name, or end the process that holds the device',
    })
}

/**
 * Changes only what differs from the configuration, so that the owner of a prepared device needs no capability.
 * @param loan - records the changes, if the node did not make the device
 */
export function setUpKernelSide(
  control: LinkControl,
  device: string,
  config: DeviceLinkConfig,
  loan: DeviceLoan | null,
): void {
  const link = control.get(device)
  const record = (settings: DeviceSettings): void => void Object.assign(loan?.changed ?? {}, settings)
  const set = (settings: DeviceSettings, words: string): void => {
    withAdvice(control, `link set ${device} ${words}`, () =>
      settings.up ? control.setUp(device) : control.set(device, settings),
    )
    record(settings)
  }
  const { mtu, txqueuelen = link.transmitQueueLength } = config
  if (setsMtu(config) && mtu !== link.mtu) set({ mtu }, `mtu ${mtu}`)
  if (txqueuelen !== link.transmitQueueLength)
    set({ transmitQueueLength: txqueuelen }, `txqueuelen ${txqueuelen}`)
  if (!link.up) set({ up: true }, 'up')
  const bridge = 'bridge' in config.kernel ? config.kernel.bridge : undefined
  if (bridge !== undefined) {
    const master = control.get(bridge).index
    if (master !== link.master) {
      record({ master })
      withAdvice(control, `link set ${device} master ${bridge}`, () => joinBridge(control, device, bridge))
    }
  }
  addAddressesAndRoutes(control, device, config.kernel, loan)
}

/** If the node may not make a change, the error names the command that makes it. @param words - those after `ip` */
function withAdvice({ namespace }: LinkControl, words: string, change: () => void): void {
  try {
    change()
  } catch (error) {
    if (!(error instanceof StackError && error.code === 'ERR_PERMISSION')) throw error
    const where = namespace === '' ? "the node's namespace" : namespace
    throw new StackError(error.code, error.message, {
      cause: error,
      hint: `run "ip ${words}" as root in ${where}, or give the node CAP_NET_ADMIN`,
    })
  }
}

/**
 * A persistent device, or one that a guard has kept, may have them already. The kernel drops most when it goes down.
 * @returns whether any was missing
 */
export function addAddressesAndRoutes(
  control: LinkControl,
  device: string,
  kernel: Pick<DeviceLinkConfig['kernel'], 'addresses' | 'routes'>,
  loan: DeviceLoan | null = null,
): boolean {
  let wasMissing = false
  const present = kernel.addresses.length === 0 ? [] : control.addresses(device)
  for (const address of parsePrefixes(kernel.addresses).map(prefix => formatPrefix(prefix))) {
    if (present.includes(address)) continue
    unless('ERR_ALREADY', () => {
      withAdvice(control, `address add ${address} dev ${device}`, () => control.addAddress(device, address))
      loan?.addedAddresses.push(address)
      wasMissing = true
    })
  }
  for (const { to: written, via } of kernel.routes) {
    const to = prefixOf(written, via)
    if (hasRoute(control, device, to, via)) continue
    withAdvice(control, `route add ${to}${via === undefined ? '' : ` via ${via}`} dev ${device}`, () =>
      control.addRoute({ to, device, ...(via === undefined ? {} : { via }) }),
    )
    loan?.addedRoutes.push({ to, gateway: via })
    wasMissing = true
  }
  return wasMissing
}

function hasRoute(control: LinkControl, device: string, to: string, via: string | undefined): boolean {
  const canonical = (text: string): string =>
    parsePrefixes([text])
      .map(prefix => formatPrefix(network(prefix)))
      .join()
  const canonicalHop = (text = ''): string => {
    const hop = parseAddress(text)
    return hop === null || isUnspecified(hop) ? '' : formatAddress(hop)
  }
  return control
    .routes()
    .some(
      route =>
        route.isMain &&
        route.origin !== 'connected' &&
        route.device === device &&
        canonical(route.to) === canonical(to) &&
        canonicalHop(route.via) === canonicalHop(via),
    )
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
  const own = parsePrefixes(config.kernel.addresses)
  if (own.length === 0) return []
  const { index } = control.get(device)
  const others = control.allAddresses().filter(({ link }) => link !== index)
  return parsePrefixes(config.addresses).flatMap(({ address }) => {
    const ownPrefix = own.find(prefix => prefixContains(prefix, address))
    if (ownPrefix === undefined) return []
    const conflict = others.find(({ prefix: text }) => {
      const prefix = parsePrefix(text)
      return prefix !== null && prefix.length >= ownPrefix.length && prefixContains(prefix, address)
    })
    if (conflict === undefined) return []
    const name = control.list().find(link => link.index === conflict.link)?.name ?? 'another interface'
    return [
      `${formatAddress(address)} is in the subnet of ${name} (${conflict.prefix}) too, so the kernel sends its packets there: give ${device} another subnet`,
    ]
  })
}

function parsePrefixes(texts: readonly string[]): Prefix[] {
  return texts.flatMap(text => parsePrefix(text) ?? [])
}
