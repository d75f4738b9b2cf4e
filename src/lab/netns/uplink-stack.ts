/** Joins a stack to the kernel that leads out of its lab. */
import { addressBytes } from '../../stack/base/address/address.ts'
import type { LinkControl } from '../../stack/host/netlink/links.ts'
import { macBytes } from '../file/end-mac.ts'
import { writtenRoutes } from '../file/routes/routes.ts'
import { outerNamespace, UPLINK_OF_STACK } from '../file/stack-uplink.ts'
import { cidrAddress, familyOf } from '../topology/addressing.ts'
import type { LabNode } from '../topology/topology.ts'
import { addTap, TAP_FRAMES } from './link-devices.ts'
import { withLinkControl } from './namespaces.ts'
import type { RunningLab } from './running-lab.ts'

const { kernel, mac } = UPLINK_OF_STACK
const { device } = kernel
const STACK = cidrAddress(UPLINK_OF_STACK.address)

/**
 * Makes the TAP device of the link `uplink1`, and routes the lab's addresses into it. Call it again after each change of
 * the lab. A stack whose `processors` have changed must have ended.
 * @param prefixes - the lab's own, of IPv4
 */
export function joinStack({ site, topology }: RunningLab, node: LabNode, prefixes: readonly string[]): void {
  const namespace = outerNamespace(topology.name)
  const isMultiQueue = node.processors !== undefined
  // The stack also forwards for the addresses behind the routes of the file.
  const written = writtenRoutes(topology, node.name).map(({ to }) => to)
  const further = written.filter(to => familyOf(to) === 4 && to !== '0.0.0.0/0')
  withLinkControl(site, namespace, control => {
    const found = control.find(device)
    // The device is up only when it has its addresses.
    if (found === null || !found.up || (found.queues !== undefined) !== isMultiQueue) {
      if (found !== null) control.remove(device)
      addTap(site, namespace, device, isMultiQueue)
      const settings = { hardwareAddress: macBytes(kernel.mac), transmitQueueLength: TAP_FRAMES }
      control.set(device, { ...settings, alias: site.mark })
      control.addAddress(device, kernel.address)
      control.setUp(device)
    }
    control.setNeighbour(device, {
      address: addressBytes(STACK),
      hardwareAddress: macBytes(mac),
      isPermanent: true,
    })
    routeToStack(control, new Set([...prefixes, ...further]))
  })
}

function routeToStack(control: LinkControl, prefixes: ReadonlySet<string>): void {
  const routeTo = (to: string) => ({ to, via: STACK, device })
  for (const { to, via } of control.routes())
    if (via === STACK && !prefixes.has(to)) control.removeRoute(routeTo(to))
  control.addRoutes([...prefixes].map(routeTo), { replace: true })
}
