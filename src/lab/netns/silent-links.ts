/** Makes links drop frames while they keep their carrier, so that a sender gets silence and no error. */
import { addressBytes } from '../../stack/base/address/address.ts'
import { sendingDevice } from '../file/end-devices.ts'
import { macBytes, macOfEnd } from '../file/end-mac.ts'
import { cidrAddress } from '../topology/addressing.ts'
import { endsHere, isHere } from '../topology/placement.ts'
import { FABRIC, type LabLink, type LinkEnd, nodeOf, type Topology } from '../topology/topology.ts'
import { forEachBestEffort } from './kernel-routes.ts'
import type { RunningLab } from './running-lab.ts'

/** Chooses pairs among the ends of a link. */
export type EndPair = (one: LinkEnd, other: LinkEnd) => boolean

/**
 * Drops the frames that the chosen ends of a pair send, and passes those of the others.
 * @returns true if an end that was silent is so no longer
 */
export function silenceEnds(lab: RunningLab, link: LabLink, isSilent: (end: LinkEnd) => boolean): boolean {
  const haveEnded = endsHere(lab.topology, link).map(end => {
    const { node, device } = sendingDevice(lab.topology, link, end)
    return lab.links(node, control => {
      if (!isSilent(end))
        return [control.setBlackhole(device, false), control.setDropFilter(device, false)].includes(true)
      // Every kernel has `blackhole`, but it would replace a queueing discipline that the user has set.
      const { qdisc = 'blackhole' } = control.get(device)
      control[node === FABRIC || qdisc === 'blackhole' ? 'setBlackhole' : 'setDropFilter'](device, true)
      return false
    })
  })
  return haveEnded.includes(true)
}

/** True among kernel hosts. A stack and its neighbours always have each other's entries. */
export const needsPins = (topology: Topology, ...ends: readonly LinkEnd[]): boolean =>
  topology.ethernet !== true && ends.every(({ node }) => nodeOf(topology, node).kind === 'linux')

/**
 * Across a silent link, neither kernel can ask for the other's MAC address. It would report the host as unreachable,
 * and notice the repair late. On an Ethernet that is a part of the fault.
 */
export function pinNeighbours(
  lab: RunningLab,
  link: LabLink,
  isPermanent: boolean,
  isChosen: EndPair = () => true,
): void {
  const { topology } = lab
  const hosts = link.ends.filter(end => needsPins(topology, end))
  const macs = new Map<LinkEnd, Uint8Array>()
  const readMac = (end: LinkEnd): Uint8Array =>
    isHere(topology, end.node)
      ? lab.links(end.node, control => control.get(end.interface)).hardwareAddress
      : macBytes(macOfEnd(end)!)
  const macOf = (end: LinkEnd): Uint8Array => macs.getOrInsertComputed(end, readMac)
  for (const end of hosts.filter(({ node }) => isHere(topology, node))) {
    const entries = hosts
      .filter(other => other !== end && isChosen(end, other))
      .flatMap(other =>
        other.addresses.map(cidr => ({
          address: addressBytes(cidrAddress(cidr)),
          hardwareAddress: macOf(other),
          isPermanent,
        })),
      )
    if (entries.length > 0)
      lab.links(end.node, control =>
        forEachBestEffort(entries, one => control.setNeighbour(end.interface, one)),
      )
  }
}
