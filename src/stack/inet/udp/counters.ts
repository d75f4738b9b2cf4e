/** All UDP counters: traffic and drop reasons. */

import {
  type Counters,
  declareCounters,
  limit,
  NO_MEMORY,
  PROTOCOL,
  REQUESTED,
  SPLIT,
  TALLY,
} from '../../base/counters.ts'

export const UDP_COUNTERS = declareCounters({
  // In
  'datagrams-in': TALLY,
  'bytes-in': TALLY,
  'super-datagrams-in': TALLY,
  'super-datagrams-split': TALLY,
  'padding-trimmed': TALLY,
  'indication-malformed': PROTOCOL,
  'header-truncated': PROTOCOL,
  'length-short': PROTOCOL,
  'length-beyond': PROTOCOL,
  'checksum-wrong': PROTOCOL,
  'checksum-missing': PROTOCOL,
  'gso-refused': PROTOCOL,
  'no-listener': PROTOCOL,
  'no-listener-not-unicast': PROTOCOL,
  'rejects-out': TALLY,
  'receive-full': SPLIT,
  'arena-pressure': NO_MEMORY,
  'no-buffers': NO_MEMORY,
  condensed: TALLY,
  'errors-in': TALLY,
  'errors-unmatched': PROTOCOL,
  // Out
  'datagrams-out': TALLY,
  'bytes-out': TALLY,
  'super-datagrams-out': TALLY,
  'send-waited': TALLY,
  'request-malformed': REQUESTED,
  'request-no-destination': REQUESTED,
  'request-port-zero': REQUESTED,
  'request-family': REQUESTED,
  'request-too-long': REQUESTED,
  'request-segments': REQUESTED,
  'request-no-port': REQUESTED,
  'request-no-ip': REQUESTED,
})

/** The drops of a sender that Linux would not have made. */
export const SEND_LIMITS = declareCounters({
  'send-full': limit(
    'overrun',
    'dropped, because a socket had no room to send, or closed while it had none',
    'wait for the callbacks of send',
    'datagram',
  ),
})

export type UdpCounter = (typeof UDP_COUNTERS.names)[number]
/** @sealed */
export type UdpCounters = Counters<UdpCounter>
