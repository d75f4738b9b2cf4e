/** The counters of a WireGuard link. */

import {
  type Counters,
  declareCounters,
  limit,
  NO_MEMORY,
  OVERRUN,
  PROTOCOL,
  SPLIT,
  TALLY,
} from '../../base/counters.ts'

export const TUNNEL_COUNTERS = declareCounters({
  'rx-packets': TALLY,
  'rx-bytes': TALLY,
  'tx-packets': TALLY,
  'tx-bytes': TALLY,
  'tx-super': TALLY,
  'tx-waits': TALLY,
  'rx-keepalives': TALLY,
  'tx-keepalives': TALLY,
  'initiations-sent': TALLY,
  'responses-sent': TALLY,
  'responses-received': TALLY,
  // The node received more than 50 handshakes per second, so it now requires a cookie from each sender.
  'cookies-sent': TALLY,
  'cookies-received': TALLY,
  handshakes: TALLY,
  'handshakes-given-up': PROTOCOL,
  'endpoint-changes': TALLY,
  // The sender has the wrong `PublicKey` for this node.
  'handshake-bad-mac': PROTOCOL,
  // While cookies were required, one sender exceeded 20 handshakes per second, or all together exceeded 500.
  'handshake-limited': PROTOCOL,
  // The preshared keys differ, or the message was altered.
  'handshake-invalid': PROTOCOL,
  // No `[Peer]` section has the sender's key.
  'handshake-unknown-peer': PROTOCOL,
  // The handshake was replayed, or the sender's clock went backwards.
  'handshake-replayed': PROTOCOL,
  'handshake-unexpected': PROTOCOL,
  'rx-malformed': PROTOCOL,
  // The packet uses session keys that this node does not have, for example after a restart. The peer recovers within 15
  // seconds.
  'rx-no-session': PROTOCOL,
  // The packet was altered.
  'rx-bad-tag': PROTOCOL,
  // The packet is a duplicate, or its counter is more than 8,160 behind the newest packet's.
  'rx-replayed': PROTOCOL,
  'rx-bad-packet': PROTOCOL,
  // The source of an incoming packet is not in that peer's `AllowedIPs`.
  'rx-source-not-allowed': PROTOCOL,
  'rx-no-buffers': NO_MEMORY,
  'rx-full': SPLIT,
  'rx-errors': PROTOCOL,
  'tx-bad-packet': PROTOCOL,
  // The destination of an outgoing packet is not in any peer's `AllowedIPs`.
  'tx-no-peer': PROTOCOL,
  // The link's own datagram came back to it, because your machine routes the `Endpoint` through this node. The node
  // logs `tunnel.loop`.
  'tx-loop': PROTOCOL,
  // The peer has no `Endpoint`, and has not contacted this node yet.
  'tx-no-endpoint': PROTOCOL,
  // Packets waited 90 s for a handshake, or more than 128 waited for one peer, or 1,024 in total.
  'tx-staged-dropped': SPLIT,
  // Those of `tx-staged-dropped` at the bound for all peers. The bound for one peer is that of Linux.
  'tx-staged-full': limit(
    'overrun',
    'dropped, because too many waited for handshakes',
    'let the peers meet first, as with PersistentKeepalive',
  ),
  'tx-full': OVERRUN,
  // Your machine has no route to the endpoint, or its firewall rejects the packet.
  'tx-errors': PROTOCOL,
})
export type TunnelCounters = Counters<(typeof TUNNEL_COUNTERS.names)[number]>
