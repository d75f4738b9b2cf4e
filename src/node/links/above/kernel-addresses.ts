/** Keeps the addresses, rules and routes of the kernel above a node equal to what the node's stack needs. */
import { addressBytes, prefixBytes } from '../../../stack/base/address/address.ts'
import { HostErrnoError } from '../../../stack/host/host-error.ts'
import type { LinkControl } from '../../../stack/host/netlink/links.ts'
import * as rt from '../../../stack/host/netlink/rtnetlink.ts'
import { encodeLookupRule, type LookupRule } from '../../../stack/host/netlink/rules.ts'
import type { KernelRouteAttributes, KernelView } from '../../../stack/inet/above/kernel-view.ts'
import { unless } from '../../base/attempt.ts'

/** The rules for the node's addresses come before that of the table `local`, which has priority 0 at first. */
const [OWN_PRIORITY, LOCAL_PRIORITY] = [1, 2]
/** The kernel's answers if an address or a route is gone already. */
const ALREADY_REMOVED = ['ESRCH', 'EADDRNOTAVAIL', 'ENODEV', 'ENOENT'] as const

function remove(control: LinkControl, description: string, encode: (sequence: number) => Uint8Array): void {
  try {
    control.request(`remove ${description}`, encode)
  } catch (error) {
    if (!HostErrnoError.is(error, ...ALREADY_REMOVED)) throw error
  }
}

function setRule(control: LinkControl, rule: LookupRule, isOn: boolean): void {
  unless(isOn ? 'ERR_ALREADY' : 'ERR_NOT_FOUND', () =>
    control.request('change a routing rule', sequence => encodeLookupRule(sequence, rule, isOn)),
  )
}

/** Without this rule, a program would reach the address by `lo`, and never a socket of the stack. */
function ruleOf(address: string): LookupRule {
  const sentTo = addressBytes(address)
  return { family: rt.familyOf(sentTo), priority: OWN_PRIORITY, table: 'main', sentTo }
}

const isSameRoute = (a: KernelRouteAttributes | null | undefined, b: KernelRouteAttributes): boolean =>
  a?.source === b.source && a.mtu === b.mtu

export class KernelAddresses {
  private readonly link: number
  /** What the kernel has, as in a {@link KernelView}. Null if the details are not known. */
  private readonly addresses = new Map<string, string | null>()
  private readonly routes = new Map<string, KernelRouteAttributes | null>()

  /** @param link - the index of the device */
  constructor(control: LinkControl, link: number, hasIpv6: boolean) {
    this.link = link
    for (const family of hasIpv6 ? [rt.AF_INET, rt.AF_INET6] : [rt.AF_INET]) {
      setRule(control, { family, priority: LOCAL_PRIORITY, table: 'local' }, true)
      setRule(control, { family, priority: 0, table: 'local' }, false)
    }
  }

  /** Takes over what a former node has left on the device. @returns whether there was any address */
  inherit(control: LinkControl, device: string): boolean {
    for (const { link, prefix } of control.allAddresses())
      if (link === this.link && /\/(32|128)$/.test(prefix)) this.addresses.set(prefix.split('/')[0]!, null)
    if (this.addresses.size === 0) return false
    for (const route of control.routes())
      if (route.isMain && route.device === device && route.origin === 'static')
        this.routes.set(route.to, null)
    return true
  }

  /** The kernel drops routes and IPv6 addresses when a device goes down. */
  invalidate(): void {
    for (const known of [this.addresses, this.routes]) for (const key of known.keys()) known.set(key, null)
  }

  has({ addresses, routes }: KernelView): boolean {
    return (
      addresses.size === this.addresses.size &&
      routes.size === this.routes.size &&
      [...addresses].every(([address, broadcast]) => this.addresses.get(address) === broadcast) &&
      [...routes].every(([to, target]) => isSameRoute(this.routes.get(to), target))
    )
  }

  /** New addresses come first and old ones go last, because the kernel drops the routes that have one as a source. */
  sync(control: LinkControl, view: KernelView): void {
    const { link, addresses, routes } = this
    for (const [address, broadcast] of view.addresses)
      if (addresses.get(address) !== broadcast) this.add(control, address, broadcast)
    for (const [to, target] of view.routes) {
      if (isSameRoute(routes.get(to), target)) continue
      const route = {
        to: prefixBytes(to),
        link,
        source: addressBytes(target.source),
        ...(target.mtu !== null && { mtu: target.mtu }),
      }
      control.request(`add the route to ${to}`, sequence => rt.encodeRouteAdd(sequence, route, true))
      routes.set(to, target)
    }
    for (const to of routes.keys()) {
      if (view.routes.has(to)) continue
      remove(control, `the route to ${to}`, at => rt.encodeRouteDelete(at, { to: prefixBytes(to), link }))
      routes.delete(to)
    }
    for (const address of addresses.keys()) {
      if (view.addresses.has(address)) continue
      this.removeAddress(control, address)
      setRule(control, ruleOf(address), false)
      addresses.delete(address)
    }
  }

  /** The addresses and routes go with the device. */
  removeRules(control: LinkControl): void {
    for (const address of this.addresses.keys()) setRule(control, ruleOf(address), false)
  }

  private add(control: LinkControl, address: string, broadcast: string): void {
    // The kernel changes no broadcast address in place.
    if (typeof this.addresses.get(address) === 'string') {
      this.removeAddress(control, address)
      for (const to of this.routes.keys()) this.routes.set(to, null)
    }
    const change = {
      ...this.changeOf(address),
      ...(broadcast !== '' && { broadcast: addressBytes(broadcast) }),
    }
    setRule(control, ruleOf(address), true)
    unless('ERR_ALREADY', () => control.request(`add ${address}`, at => rt.encodeAddressAdd(at, change)))
    this.addresses.set(address, broadcast)
  }

  private removeAddress(control: LinkControl, address: string): void {
    remove(control, address, sequence => rt.encodeAddressDelete(sequence, this.changeOf(address)))
  }

  private changeOf(text: string): rt.AddressChange {
    const address = addressBytes(text)
    return { address, length: address.length * 8, link: this.link, noDad: true }
  }
}
