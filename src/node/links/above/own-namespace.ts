/** Checks and sets up the namespace whose kernel goes above a node, before the node's device is up. */
import { StackError } from '../../../stack/base/errors.ts'
import type { LinkControl } from '../../../stack/host/netlink/links.ts'
import type { Shim } from '../../../stack/host/shim.ts'
import { setSysctl } from '../../../stack/host/sysctl.ts'
import { unless } from '../../base/attempt.ts'

const IN6_ADDR_GEN_MODE_NONE = 1

/**
 * The node replaces the namespace's default routes, and its servers admit every program there as the node itself.
 * @throws StackError `ERR_BAD_CONFIG` if the namespace looks like that of a machine or a container
 */
export function refuseSharedNamespace(control: LinkControl, device: string): void {
  const others = control.list().filter(({ name }) => name !== 'lo' && name !== device)
  const hardware = others.find(({ kind }) => kind === '')
  const defaultRoute = (others.some(({ up }) => up) ? control.routes() : []).find(
    route => route.isMain && route.to.endsWith('/0') && route.device !== device,
  )
  if (hardware === undefined && defaultRoute === undefined) return
  const sign = hardware === undefined ? 'a default route' : `the interface ${hardware.name}`
  throw new StackError(
    'ERR_BAD_CONFIG',
    `"above" needs a network namespace of its own, but this one has ${sign}`,
    {
      hint: 'make one with "ip netns add NAME", and give the link "netns: NAME"',
    },
  )
}

export function prepareDevice(shim: Shim, namespace: string, device: string): void {
  // The stack sends up what has one of the node's addresses as its source.
  setSysctl(shim, namespace, `net/ipv4/conf/${device}/accept_local`, 1)
  // With a link-local address, the kernel would look for routers, and send from an address that the stack lacks.
  unless('ERR_NOT_FOUND', () =>
    setSysctl(shim, namespace, `net/ipv6/conf/${device}/addr_gen_mode`, IN6_ADDR_GEN_MODE_NONE),
  )
  // As a router on this device, the kernel would make the node join the groups of all routers.
  unless('ERR_NOT_FOUND', () => setSysctl(shim, namespace, `net/ipv6/conf/${device}/forwarding`, 0))
  // The stack limits the rate of the kernel's ICMP errors, as it does its own.
  setSysctl(shim, namespace, 'net/ipv4/icmp_ratemask', 0)
  unless('ERR_NOT_FOUND', () => setSysctl(shim, namespace, 'net/ipv6/icmp/ratemask', 0))
}
