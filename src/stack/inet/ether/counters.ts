/** All counters of the "ether" module: traffic and drop reasons. */
import {
  type CountersOf,
  declareCounters,
  limit,
  NO_MEMORY,
  PROTOCOL,
  SPLIT,
  TALLY,
} from '../../base/counters.ts'

export const ETHER_COUNTERS = declareCounters({
  'frames-in': TALLY,
  'frames-out': TALLY,
  // Frames
  'frame-truncated': PROTOCOL,
  'frame-not-ours': PROTOCOL,
  'frame-from-us': PROTOCOL,
  'frame-source-group': PROTOCOL,
  'frame-type-unknown': PROTOCOL,
  'frame-vlan': PROTOCOL,
  'frame-802.2': PROTOCOL,
  'frame-version': PROTOCOL,
  'frame-group-to-host': PROTOCOL,
  // ARP
  'arp-requests-in': TALLY,
  'arp-replies-in': TALLY,
  'arp-requests-out': TALLY,
  'arp-replies-out': TALLY,
  'arp-malformed': PROTOCOL,
  // IPv6 neighbour discovery
  'ndp-solicitations-in': TALLY,
  'ndp-advertisements-in': TALLY,
  'ndp-solicitations-out': TALLY,
  'ndp-advertisements-out': TALLY,
  'ndp-router-advertisements-in': TALLY,
  'ndp-router-solicitations-out': TALLY,
  'ndp-malformed': PROTOCOL,
  // Multicast groups: IGMP, MLD
  'group-queries-in': TALLY,
  'group-reports-out': TALLY,
  'group-messages-ignored': PROTOCOL,
  // DHCP
  'dhcp-in': TALLY,
  'dhcp-out': TALLY,
  'dhcp-ignored': PROTOCOL,
  // Neighbours and addresses
  'neighbours-unanswered': PROTOCOL,
  'neighbours-evicted': limit(
    'cap',
    "forgotten, because the link's table of neighbours was full",
    'put fewer hosts on one network, or leave out "ethernet"',
    'neighbour',
  ),
  'waiting-dropped': SPLIT,
  // Those of `waiting-dropped` whose neighbour then answered.
  'waiting-overflow': limit(
    'overrun',
    'dropped by the full queue for ARP or neighbour discovery',
    'let the neighbours meet first, as with a ping before the traffic starts',
  ),
  'addresses-lost': TALLY,
  'addresses-defended': TALLY,
  // Packets from above
  'packet-malformed': PROTOCOL,
  'no-buffers': NO_MEMORY,
})

export type EtherCounter = keyof EtherCounters
export type EtherCounters = CountersOf<typeof ETHER_COUNTERS>
