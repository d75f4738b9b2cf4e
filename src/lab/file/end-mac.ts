/** The MAC address at a node's end of a link. */
import { formatMac, macOfName } from '../../stack/base/address/mac.ts'
import { cidrAddress } from '../topology/addressing.ts'
import type { LabKeyPath, ReportDiagnostic } from '../topology/diagnostics.ts'
import { type LabLink, type LinkEnd, linksOf, nodeOf, type Topology } from '../topology/topology.ts'
import { asRouted } from './expand/switched.ts'

/**
 * The file's `mac`, or else one that is derived from the end's first IP address. A new node that inherits a removed
 * node's addresses then gets the same MAC, so the neighbours' caches stay valid.
 * @returns text such as `02:00:5e:10:00:01`; null for an end without addresses, such as a switch port
 */
export function macOfEnd({ mac, addresses: [first] }: LinkEnd): string | null {
  if (mac !== undefined) return mac
  if (first === undefined) return null
  const { high, low } = macOfName(cidrAddress(first))
  return formatMac(high, low)
}

export const macBytes = (mac: string): Buffer => Buffer.from(mac.replaceAll(':', ''), 'hex')

/** @returns the reason why an end cannot have its `mac`, or null */
function macProblem(topology: Topology, link: LabLink, end: LinkEnd): string | null {
  const { mode, ethernet } = topology
  if (nodeOf(topology, end.node).kind === 'switch') return 'the port of a switch has no MAC address'
  if (mode !== 'netns' && link.kind === 'segment')
    return `in mode ${mode} a segment has no MAC addresses: use a switch and "ethernet: true", or --mode netns`
  if (mode !== 'netns' && ethernet !== true)
    return `in mode ${mode} links have MAC addresses only with "ethernet: true": add that, or use --mode netns`
  const subnet = linksOf(asRouted(topology), end.node).find(({ ends }) => ends.includes(end))
  const duplicate = subnet?.ends.find(other => other !== end && macOfEnd(other) === end.mac)
  return duplicate ? `${duplicate.node} has ${end.mac} too, in the same subnet: give each end its own` : null
}

export function checkMacs(
  topology: Topology,
  link: LabLink,
  path: LabKeyPath,
  report: ReportDiagnostic,
): void {
  for (const end of link.ends) {
    const problem = end.mac === undefined ? null : macProblem(topology, link, end)
    if (problem !== null) report([...path, 'at', end.node, 'mac'], problem)
  }
}
