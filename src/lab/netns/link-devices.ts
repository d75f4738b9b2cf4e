/** Makes the devices of a lab's links: veth pairs, bridges, and the TAP devices of stacks. */
import { orThrow } from '../../stack/host/host-error.ts'
import { netnsPath } from '../../stack/host/namespace.ts'
import type { LinkControl, LinkSettings } from '../../stack/host/netlink/links.ts'
import { openTun } from '../../stack/host/tun.ts'
import { macBytes, macOfEnd } from '../file/end-mac.ts'
import type { CableEnd, KernelObjectOf } from '../file/kernel-objects.ts'
import type { LabJournal } from '../state/journal.ts'
import type { DeviceValues } from '../topology/link-keys.ts'
import { type NamespaceSite, setIfSupported, withLinkControl } from './namespaces.ts'
import { redirectFrames } from './redirects.ts'

/** Frames that the kernel holds for a stack while it is busy. */
export const TAP_FRAMES = 4_096

/** The kernel's settings for every device of a link: both ends of its veth pairs, and its bridges. */
const deviceSettings = ({ mtu }: DeviceValues): LinkSettings => ({ mtu })

function addVeth(
  site: NamespaceSite,
  control: LinkControl,
  name: string,
  peer: CableEnd,
  link: DeviceValues,
): void {
  const settings = deviceSettings(link)
  const other = firstDevice(peer)
  const namespace = netnsPath(other.namespace, site.directory)
  control.createVeth(name, { ...settings, name: other.name, namespace }, settings)
}

/** The device of an end that is made first: its veth, if it has one. */
export const firstDevice = ({
  namespace,
  interface: name,
  devices,
}: CableEnd): { namespace: string; name: string } =>
  devices ? { namespace: devices.namespace, name: devices.veth ?? devices.tap } : { namespace, name }

/** Makes a TAP device that outlives the stacks that open it. It is down. */
export function addTap(site: NamespaceSite, namespace: string, name: string, multiQueue: boolean): void {
  const { shim, directory } = site
  const path = netnsPath(namespace, directory)
  const { fd } = openTun(shim, {
    kind: 'tap',
    name,
    namespace: path,
    multiQueue,
    exclusive: true,
    offload: false,
  })
  try {
    orThrow(shim.tunPersist(fd, 1), `keep the TAP device ${name}`)
  } finally {
    shim.fdClose(fd)
  }
}

/** Sends all that arrives on one device out through the other. Unlike a bridge, this passes LLDP and LACP too. */
function joinDevices(control: LinkControl, one: string, other: string): void {
  redirectFrames(control, one, other)
  redirectFrames(control, other, one)
}

/** Makes the TAP devices of the stacks among these ends, and joins each to its veth or to the other. */
function addTaps(
  site: NamespaceSite,
  journal: LabJournal,
  ends: readonly CableEnd[],
  link: DeviceValues,
): void {
  const all = ends.flatMap(({ devices }) => devices ?? [])
  if (all.length === 0) return
  withLinkControl(site, all[0]!.namespace, control => {
    for (const { namespace, tap, veth, isMultiQueue } of all) {
      journal.write({ kind: 'link', namespace, name: tap })
      addTap(site, namespace, tap, isMultiQueue)
      const settings = { alias: site.mark, up: true }
      control.set(tap, { ...deviceSettings(link), ...settings, transmitQueueLength: TAP_FRAMES })
      if (veth !== null) control.set(veth, settings)
    }
    joinDevices(control, all[0]!.tap, all[0]!.veth ?? all[1]!.tap)
  })
}

/** Makes the bridge of a segment, or that of one of its groups in a partition. */
export function addBridge(site: NamespaceSite, control: LinkControl, name: string, link: DeviceValues): void {
  control.createBridge(name, deviceSettings(link))
  control.set(name, { alias: site.mark, up: true })
}

export function makePair(
  site: NamespaceSite,
  journal: LabJournal,
  kernelObject: KernelObjectOf<'pair'>,
): void {
  const { name, ends, hasMemory } = kernelObject
  const [first, second] = ends
  if (hasMemory) journal.write({ kind: 'memory', link: name })
  if (first!.devices?.veth !== null) {
    const { namespace, name: device } = firstDevice(first!)
    journal.write({ kind: 'link', namespace, name: device })
    withLinkControl(site, namespace, control => addVeth(site, control, device, second!, kernelObject))
  }
  addTaps(site, journal, ends, kernelObject)
  for (const end of ends.filter(isOfHost)) finishHostEnd(site, end)
}

export function makeBridge(
  site: NamespaceSite,
  journal: LabJournal,
  kernelObject: KernelObjectOf<'bridge'>,
): void {
  const { name, namespace } = kernelObject
  journal.write({ kind: 'link', namespace, name })
  withLinkControl(site, namespace, control => addBridge(site, control, name, kernelObject))
}

export function makePort(
  site: NamespaceSite,
  journal: LabJournal,
  kernelObject: KernelObjectOf<'port'>,
): void {
  const { name, namespace, bridge, end } = kernelObject
  journal.write({ kind: 'link', namespace, name })
  withLinkControl(site, namespace, control => {
    addVeth(site, control, name, end, kernelObject)
    control.set(name, { alias: site.mark, up: true })
    if (bridge !== null) control.setMaster(name, bridge)
  })
  addTaps(site, journal, [end], kernelObject)
  if (isOfHost(end)) finishHostEnd(site, end)
}

export const isOfHost = ({ devices }: CableEnd): boolean => devices === undefined

function finishHostEnd(site: NamespaceSite, end: CableEnd): void {
  const { namespace, interface: device, addresses } = end
  const path = netnsPath(namespace, site.directory)
  const mac = macOfEnd(end)
  // The MAC address comes first, since the kernel derives the link-local address from it at once.
  if (mac !== null)
    withLinkControl(site, namespace, control => control.set(device, { hardwareAddress: macBytes(mac) }))
  // The kernel needs a link-local address to send solicitations for the packets that it forwards.
  setIfSupported(site, path, `net/ipv6/conf/${device}/addr_gen_mode`, 0)
  // A running host may have IPv6 off. Its `sysctls` turn it off again.
  if (addresses.some(address => address.includes(':')))
    setIfSupported(site, path, `net/ipv6/conf/${device}/disable_ipv6`, 0)
  withLinkControl(site, namespace, control => {
    control.set(device, { alias: site.mark, up: true })
    for (const address of addresses) control.addAddress(device, address)
  })
}

/**
 * Turns duplicate address detection on for addresses that a user adds to a kernel host later. The lab file's addresses
 * are known to be free, and skipped it.
 */
export const detectDuplicates = (site: NamespaceSite, { namespace, interface: device }: CableEnd): void =>
  void setIfSupported(site, netnsPath(namespace, site.directory), `net/ipv6/conf/${device}/accept_dad`, 1)
