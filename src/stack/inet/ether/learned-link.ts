/** Keeps IP's tables equal to the configuration that a link derives from its network (`configuration.ts`). */

import {
  formatAddress,
  formatV4Word,
  formatV6Words,
  network,
  type Prefix,
  sameAddress,
} from '../../base/address/address.ts'
import { StackError } from '../../base/errors.ts'
import { noteNetworkChange } from '../../transport/network-changes.ts'
import type { IpInterface } from '../ip/addresses/interfaces.ts'
import { addAddress, removeAddress, resizeSubnet } from '../ip/control.ts'
import type { IpRoute } from '../ip/routing/routes.ts'
import type { DhcpReply } from '../wire/dhcp.ts'
import { deriveConfiguration, LEASE_ROUTES_MAX, type LearnedRoute } from './configuration.ts'
import type { Ether } from './ether.ts'
import type { LearnedConfiguration, NameServers } from './link-configurer.ts'

export class LearnedLink implements LearnedConfiguration {
  names: NameServers = { servers: [], search: [] }
  private readonly ether: Ether
  /** The addresses that were added here. One that was lost as a duplicate stays listed, and so is not added again. */
  private readonly added = new Map<string, Prefix>()
  /** What the last update could not do. Each fault is logged once. */
  private faults = new Set<string>()
  /** The last configuration, as JSON. */
  private applied = ''
  /** The part of it that distinguishes one network from another. */
  private network = ''

  constructor(ether: Ether) {
    this.ether = ether
  }

  has(address: string): boolean {
    return this.added.has(address)
  }

  retry(address: string): void {
    this.added.delete(address)
    this.applied = ''
    this.update()
  }

  forget(): void {
    this.added.clear()
    this.names = { servers: [], search: [] }
    this.applied = ''
  }

  update(reason?: string): void {
    const { dhcp, ip, link, lostAddresses: lost, mac, slaac } = this.ether
    if (link === null) return
    const lease = dhcp?.activeLease ?? null
    const statements = slaac?.statements ?? { all: [], attachment: 0 }
    const identity = { name: link.name, zone: link.zone, mac, lost }
    const wanted = deriveConfiguration(identity, lease, statements, ip.now())
    const text = JSON.stringify(wanted)
    const { faults } = this
    if (text === this.applied && faults.size === 0) return
    this.applied = text
    this.faults = new Set()
    this.names = wanted.names
    const key = JSON.stringify([wanted.addresses, wanted.names, wanted.routes.map(keyOf).sort()])
    if (key !== this.network) noteNetworkChange(ip.runtime)
    this.network = key
    link.advertise(wanted.advertised)
    this.setAddresses(link, wanted.addresses, lease, reason)
    this.setRoutes(link, wanted.routes)
    if (lease !== null && lease.routes.length > LEASE_ROUTES_MAX)
      this.faults.add(
        `the DHCP server gives ${lease.routes.length} routes, and there is room for ${LEASE_ROUTES_MAX}`,
      )
    for (const fault of this.faults) if (!faults.has(fault)) this.log('warn', 'ether.not-configured', fault)
    ip.destinations.invalidate()
  }

  private setAddresses(
    link: IpInterface,
    prefixes: readonly Prefix[],
    lease: DhcpReply | null,
    why?: string,
  ): void {
    const { added } = this
    const { ip } = this.ether
    const wanted = new Map(prefixes.map(prefix => [formatAddress(prefix.address), prefix]))
    for (const [text, { address, length }] of added) {
      const prefix = wanted.get(text)
      if (prefix === undefined) {
        added.delete(text)
        this.ether.lostAddresses.remove(text)
      } else added.set(text, prefix)
      if (!ip.addresses.all.some(own => own.interface === link && sameAddress(own.prefix.address, address)))
        continue
      if (prefix === undefined) {
        removeAddress(ip, link.name, text)
        const reason = why ?? 'its prefix has expired, or belongs to another network'
        this.log(why === undefined ? 'info' : 'warn', 'ether.address-gone', `${text} is gone: ${reason}`)
      } else if (prefix.length !== length) this.attempt(() => resizeSubnet(ip, link, prefix))
    }
    for (const [text, prefix] of wanted) {
      if (added.has(text) || !this.attempt(() => addAddress(ip, link.name, `${text}/${prefix.length}`)))
        continue
      added.set(text, prefix)
      this.log(
        'info',
        'ether.address',
        prefix.address.family === 4 ? `${text} ${formatOrigin(lease!)}` : text,
      )
    }
  }

  /** A route that stays is not touched, and so keeps what is known of its gateway. */
  private setRoutes(link: IpInterface, routes: readonly LearnedRoute[]): void {
    const { ip } = this.ether
    const isOurs = (route: IpRoute): boolean => route.interface === link && route.origin === 'advertised'
    const before = ip.routes.all.filter(isOurs)
    const had = new Set(before.map(keyOf))
    const wanted = new Set(routes.map(keyOf))
    ip.routes.remove(route => isOurs(route) && !wanted.has(keyOf(route)))
    for (const route of routes) {
      if (had.has(keyOf(route))) continue
      if (!this.attempt(() => ip.routes.add({ ...route, interface: link, origin: 'advertised' }))) continue
      const { gateway, prefix } = route
      if (gateway?.family !== 6 || prefix.length > 0) continue
      if (
        before.some(
          old => old.prefix.length === 0 && old.gateway !== null && sameAddress(old.gateway, gateway),
        )
      )
        continue
      const [w0, , w2, w3] = gateway.words
      this.log('info', 'ether.router', `default router ${formatV6Words(w0, 0, w2, w3)}`)
    }
  }

  /** @returns false if IP refuses: a table is full, or the address or route was configured by hand */
  private attempt(change: () => void): boolean {
    try {
      change()
      return true
    } catch (error) {
      if (!(error instanceof StackError)) throw error
      this.faults.add(error.message)
      return false
    }
  }

  private log(level: 'info' | 'warn', name: string, text: string): void {
    const { closed, ip, link } = this.ether
    if (!closed) ip.runtime.event(level, name, `${link?.name}: ${text}`)
  }
}

const keyOf = ({ prefix, gateway, metric }: LearnedRoute): string =>
  [network(prefix).address.words, prefix.length, gateway?.words, metric].join()

const formatOrigin = ({ server, leaseSeconds }: DhcpReply): string =>
  `from ${formatV4Word(server)}, ${leaseSeconds === 0xffffffff ? 'for ever' : `for ${leaseSeconds} s`}`
