/**
 * The neighbour entries of kernel hosts. Large labs must stay out of the limit of the table: all namespaces of a machine share one table, by default of
 * 1,024 entries for each family, and a full table drops packets.
 */
import { addressBytes } from '../../stack/base/address/address.ts'
import { reserveEntries } from '../../stack/host/netlink/neighbours.ts'
import { macBytes, macOfEnd } from '../file/end-mac.ts'
import { asRouted } from '../file/expand/switched.ts'
import { cidrAddress, familyOf } from '../topology/addressing.ts'
import { isHere } from '../topology/placement.ts'
import { type LinkEnd, linksOf, namespaceName, nodeOf, type Topology } from '../topology/topology.ts'
import { forEachBestEffort } from './kernel-routes.ts'
import { withLinkControl } from './namespaces.ts'
import type { LabProcessContext } from './node-process.ts'

/** Entries of a family that a lab may take from the shared table. Sixteen such labs fit in a default kernel. */
const SHARE = 64
/** Entries of a family for one neighbour: its address on the link, and the one from which it sends its requests. */
const ENTRIES_PER_NEIGHBOUR = 2

type LabOnSite = Pick<LabProcessContext, 'site' | 'topology'>

function exceedsShare(lab: Topology): boolean {
  let neighbours = 0
  for (const { ends } of lab.links) {
    for (const { node } of ends) if (nodeOf(lab, node).kind === 'linux') neighbours += ends.length - 1
    if (neighbours * ENTRIES_PER_NEIGHBOUR > SHARE) return true
  }
  return false
}

/** The link-local address that belongs to a MAC address (RFC 4291, appendix A). */
function linkLocal(mac: Uint8Array): Uint8Array {
  const address = addressBytes('fe80::')
  address.set([mac[0]! ^ 0x02, mac[1]!, mac[2]!, 0xff, 0xfe, mac[3]!, mac[4]!, mac[5]!], 8)
  return address
}

/** The addresses under which an end appears in the tables of its neighbours. */
function addressesOfEnd({ site, topology }: LabOnSite, end: LinkEnd): Uint8Array[] {
  const node = nodeOf(topology, end.node)
  const own = node.addresses.filter(address => familyOf(address) === 4)
  const addresses = [...new Set([...end.addresses, ...own].map(cidrAddress))].map(addressBytes)
  if (!end.addresses.some(address => familyOf(address) === 6)) return addresses
  const planned = macBytes(macOfEnd(end)!)
  addresses.push(linkLocal(planned))
  if (node.exec.length === 0 || !isHere(topology, node.name)) return addresses
  // Its commands may have changed its MAC address.
  const device = withLinkControl(site, namespaceName(topology.name, node.name), control =>
    control.find(end.interface),
  )
  if (device !== null && !planned.equals(device.hardwareAddress))
    addresses.push(linkLocal(device.hardwareAddress))
  return addresses
}

/** The addresses of ends whose MAC address no command can change. Each kernel host asks for those of its neighbours. */
const fixedAddresses = new WeakMap<Topology, Map<LinkEnd, Uint8Array[]>>()

/**
 * Gives the kernel hosts among these nodes their entries. Call it again whenever the kernel has emptied an interface's
 * table: after the interface was down, or its MAC address was set.
 */
export function reserveNeighbours(context: LabOnSite, nodes: Iterable<string>): void {
  const { topology } = context
  const hosts = [...new Set(nodes)].filter(
    name => isHere(topology, name) && nodeOf(topology, name).kind === 'linux',
  )
  if (topology.ethernet !== true) for (const host of hosts) pinStacks(context, host)
  reserveInLargeLab(context, hosts)
}

/** Without `ethernet`, no result depends on ARP: a stack that is paused or dead is silent, as in the other modes. */
function pinStacks({ site, topology }: LabOnSite, host: string): void {
  const entries = linksOf(topology, host).flatMap(({ ends }) => {
    const device = ends.find(({ node }) => node === host)!.interface
    return ends
      .filter(({ node }) => nodeOf(topology, node).kind === 'stack')
      .flatMap(end => end.addresses.map(address => ({ device, address, mac: macOfEnd(end)! })))
  })
  if (entries.length === 0) return
  withLinkControl(site, namespaceName(topology.name, host), control =>
    forEachBestEffort(entries, ({ device, address, mac }) =>
      control.setNeighbour(device, {
        address: addressBytes(cidrAddress(address)),
        hardwareAddress: macBytes(mac),
        isPermanent: true,
      }),
    ),
  )
}

function reserveInLargeLab(context: LabOnSite, hosts: readonly string[]): void {
  const lab = asRouted(context.topology)
  if (!exceedsShare(lab)) return
  const fixed = fixedAddresses.getOrInsert(lab, new Map())
  const current = new Map<LinkEnd, Uint8Array[]>()
  const addressesOf = (end: LinkEnd): Uint8Array[] => {
    const known = nodeOf(lab, end.node).exec.length === 0 ? fixed : current
    return known.getOrInsertComputed(end, () => addressesOfEnd(context, end))
  }
  for (const node of hosts) {
    withLinkControl(context.site, namespaceName(lab.name, node), control => {
      for (const { ends } of linksOf(lab, node)) {
        const own = ends.find(end => end.node === node)!
        const device = control.find(own.interface)
        if (!device?.up) continue
        const addresses = ends.filter(end => end !== own).flatMap(addressesOf)
        const entries = addresses.map(address => ({ link: device.index, address }))
        const families = [4, 16].map(bytes => entries.filter(({ address }) => address.length === bytes))
        forEachBestEffort(families, family => reserveEntries(control, family))
      }
    })
  }
}
