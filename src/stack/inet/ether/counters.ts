/** All counters of the "ether" module: traffic and drop reasons. */
import { type Counters, makeCounters } from '../../base/counters.ts'

export const ETHER_COUNTERS = [
  'frames-in',
  'frames-out',
  // Frames
  'frame-truncated',
  'frame-not-ours',
  'frame-from-us',
  'frame-source-group',
  'frame-type-unknown',
  'frame-vlan',
  'frame-802.2',
  'frame-version',
  'frame-group-to-host',
  // ARP
  'arp-requests-in',
  'arp-replies-in',
  'arp-requests-out',
  'arp-replies-out',
  'arp-malformed',
  // IPv6 neighbour discovery
  'ndp-solicitations-in',
  'ndp-advertisements-in',
  'ndp-solicitations-out',
  'ndp-advertisements-out',
  'ndp-router-advertisements-in',
  'ndp-router-solicitations-out',
  'ndp-malformed',
  // Multicast groups: IGMP, MLD
  'group-queries-in',
  'group-reports-out',
  'group-messages-ignored',
  // DHCP
  'dhcp-in',
  'dhcp-out',
  'dhcp-ignored',
  // Neighbours and addresses
  'neighbours-unanswered',
  'neighbours-evicted',
  'waiting-dropped',
  'addresses-lost',
  'addresses-defended',
  // Packets from above
  'packet-malformed',
  'no-buffers',
] as const

export type EtherCounter = (typeof ETHER_COUNTERS)[number]
export type EtherCounters = Counters<EtherCounter>

export const makeEtherCounters = (): EtherCounters => makeCounters(ETHER_COUNTERS)
