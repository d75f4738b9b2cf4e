/**
 * A new kernel host may reuse a removed node's IP address while the neighbours still cache the old MAC address. Setting
 * a MAC address, even the current one, makes Linux announce it (RFC 5227 §2.3, RFC 4861 §7.2.6).
 */
import { netnsPath } from '../../stack/host/namespace.ts'
import { macOfEnd } from '../file/end-mac.ts'
import { type LabNode, linksOf, namespaceName } from '../file/topology.ts'
import { setIfThere, using } from './namespaces.ts'
import type { LabPlace } from './node-process.ts'

const SETTINGS = [
  ['ipv4', 'arp_notify'],
  ['ipv6', 'ndisc_notify'],
] as const

/**
 * Announces a kernel host's addresses. Call it once the switches and stacks at the other ends have set up its links.
 */
export function announceHost({ site, topology }: LabPlace, { name }: LabNode): void {
  const namespace = namespaceName(topology.name, name)
  const ends = linksOf(topology, name).flatMap(link => link.ends.filter(({ node }) => node === name))
  for (const { interface: device, addresses } of ends) {
    const mac = macOfEnd(addresses)
    if (mac === null) continue
    for (const [family, setting] of SETTINGS)
      setIfThere(site, netnsPath(namespace, site.directory), `net/${family}/conf/${device}/${setting}`, 1)
    const hardwareAddress = Buffer.from(mac.replaceAll(':', ''), 'hex')
    using(site, namespace, control => control.set(device, { hardwareAddress }))
  }
}
