/**
 * A loan records how a persistent TUN or TAP device was before a node used it, so that the node or its guard can put
 * that back. Linux resets none of it when the descriptor closes (drivers/net/tun.c).
 */
import { statSync } from 'node:fs'
import { resolve } from 'node:path'
import { prefixBytes } from '../base/address/address.ts'
import { activeFeatures } from './ethtool.ts'
import { orThrow } from './host-error.ts'
import { LinkControl } from './netlink/links.ts'
import { encodeAddressDelete, encodeLinkChange, type KernelLink } from './netlink/rtnetlink.ts'
import type { Shim } from './shim.ts'
import { VNET_HEADER_SIZE } from './tun.ts'

/** The bits of TUNSETOFFLOAD, by the feature that shows each. The kernel has no call that reads them. */
const OFFLOADS: Readonly<Record<string, number>> = {
  'tx-checksum-ip-generic': 0x01,
  'tx-tcp-segmentation': 0x02,
  'tx-tcp6-segmentation': 0x04,
  'tx-tcp-ecn-segmentation': 0x08,
  'tx-udp-segmentation': 0x60,
  'tx-udp_tnl-segmentation': 0x80,
  'tx-udp_tnl-csum-segmentation': 0x100,
}

const SETTINGS = ['master', 'up', 'mtu', 'transmitQueueLength'] as const
export type DeviceSettings = Partial<Pick<KernelLink, (typeof SETTINGS)[number]>>

/** Addresses of a device, and its routes as the kernel lists them. */
interface DeviceEntries {
  readonly addresses: string[]
  readonly routes: string[]
}

/** Plain data, because the guard gets it as JSON. */
export interface DeviceLoan {
  readonly namespace: string
  /** Identifies the namespace, since its path may mean another one in another process, or later. */
  readonly namespaceInode: number | undefined
  /** The index identifies the device even after it was renamed. */
  readonly index: number
  /** Flags of TUNSETIFF. */
  readonly flags: number
  readonly offloads: number
  readonly headerBytes: number
  readonly found: DeviceSettings & DeviceEntries
  /** Settings that the node has changed, with their new values. */
  readonly changed: DeviceSettings
  readonly addedAddresses: string[]
  readonly addedRoutes: { readonly to: string; readonly gateway: string | undefined }[]
}

const inodeOf = (namespace: string): number | undefined =>
  statSync(namespace || '/proc/self/ns/net', { throwIfNoEntry: false })?.ino

/** Adapts the loan of a dead node to this process. @param namespace - where this process found that node's guard */
export function inheritLoan(loan: DeviceLoan, namespace: string): DeviceLoan {
  if (inodeOf(namespace) !== loan.namespaceInode) return loan
  return { ...loan, namespace: absolute(namespace) }
}

/** The guard has another working directory. */
const absolute = (namespace: string): string => namespace && resolve(namespace)

function readDeviceEntries(control: LinkControl, name: string): DeviceEntries {
  const routes = control.routes().filter(({ device, origin }) => device === name && origin !== 'connected')
  return { addresses: control.addresses(name), routes: routes.map(({ message }) => message) }
}

/** @returns null if the device cannot be opened; the caller's own attempt then reports why */
export function borrowDevice(shim: Shim, control: LinkControl, link: KernelLink): DeviceLoan | null {
  const { namespace } = control
  const { index, name, tunFlags: flags, master, up, mtu, transmitQueueLength } = link
  if (flags === undefined) return null
  const fd = shim.tunOpen(namespace, name, flags)
  if (fd < 0) return null
  const headerBytes = shim.tunGetVnetHdrSize?.(fd) ?? VNET_HEADER_SIZE
  shim.fdClose(fd)
  const features = activeFeatures(shim, namespace, name, Object.keys(OFFLOADS))
  return {
    namespace: absolute(namespace),
    namespaceInode: inodeOf(namespace),
    index,
    flags,
    offloads: features.reduce((bits, feature) => bits | OFFLOADS[feature]!, 0),
    headerBytes,
    found: { master, up, mtu, transmitQueueLength, ...readDeviceEntries(control, name) },
    changed: {},
    addedAddresses: [],
    addedRoutes: [],
  }
}

/** Runs one step, and notes its failure so that the other steps still run. */
type Attempt = (step: () => unknown) => void

/**
 * Undoes the node's changes. A setting that the user has changed since then stays. Close the device first.
 * @returns a message for each step that failed
 */
export function returnDevice(shim: Shim, loan: DeviceLoan): string[] {
  const failures: string[] = []
  const attempt: Attempt = step => {
    try {
      step()
    } catch (error) {
      // The device or its namespace is gone, or the entry to remove is.
      if ((error as { code?: string }).code !== 'ERR_NOT_FOUND') failures.push((error as Error).message)
    }
  }
  attempt(() => {
    if (inodeOf(loan.namespace) !== loan.namespaceInode) {
      if (loan.namespace === '') failures.push('it is in the namespace of a dead node')
      return
    }
    using control = new LinkControl(shim, loan.namespace)
    const link = control.list().find(({ index }) => index === loan.index)
    if (link?.tunFlags === undefined) return
    attempt(() => resetDriver(shim, loan, link.name))
    resetKernelSide(control, loan, link, attempt)
  })
  return failures
}

/** Only opening a device sets its flags. */
function resetDriver(shim: Shim, loan: DeviceLoan, name: string): void {
  const fd = orThrow(shim.tunOpen(loan.namespace, name, loan.flags), `open ${name} to reset its offloads`)
  shim.tunVnetHdrSize(fd, loan.headerBytes)
  if (shim.tunOffload(fd, loan.offloads) < 0) shim.tunOffload(fd, 0)
  shim.fdClose(fd)
}

function resetKernelSide(control: LinkControl, loan: DeviceLoan, link: KernelLink, attempt: Attempt): void {
  const { index, name } = link
  const { found, changed, addedAddresses, addedRoutes } = loan
  if (Object.keys(changed).length + addedAddresses.length + addedRoutes.length === 0) return
  for (const { to, gateway } of addedRoutes.toReversed())
    attempt(() => control.removeRoute({ to, device: name, ...(gateway && { via: gateway }) }))
  const before = readDeviceEntries(control, name)
  // Removing a subnet's first address removes the later ones too.
  for (const address of addedAddresses.toReversed().filter(one => before.addresses.includes(one)))
    attempt(() =>
      control.request(`remove ${address} from ${name}`, sequence =>
        encodeAddressDelete(sequence, { ...prefixBytes(address), link: index }),
      ),
    )
  for (const key of SETTINGS.filter(one => changed[one] === link[one]))
    attempt(() =>
      control.request(`restore ${key} of ${name}`, sequence =>
        encodeLinkChange(sequence, index, { [key]: found[key] }),
      ),
    )
  // Linux drops the user's own entries as a side effect: IPv6 addresses when the device goes down or its MTU is too
  // small for IPv6, and IPv4 routes with the last address.
  const early = changed.mtu !== undefined && changed.mtu < 1_280 ? found : { addresses: [], routes: [] }
  const isUserAddress = (address: string): boolean =>
    !addedAddresses.includes(address) && (!address.startsWith('fe80:') || found.addresses.includes(address))
  const left = readDeviceEntries(control, name)
  for (const address of new Set([...before.addresses, ...early.addresses]))
    if (isUserAddress(address) && !left.addresses.includes(address))
      attempt(() => control.addAddress(name, address))
  for (const route of new Set([...before.routes, ...early.routes]))
    try {
      if (!left.routes.includes(route)) control.restoreRoute(route)
    } catch {
      // The route exists, or it needed an address or the up state that the node had provided.
    }
}
