/** All UDP counters: traffic and drop reasons. */

import {
  ASKED,
  declareCounters,
  limit,
  NO_MEMORY,
  PROTOCOL,
  SPLIT,
  TALLY,
} from '../../base/counter-classes.ts'
import type { Counters } from '../../base/counters.ts'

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
  'request-malformed': ASKED,
  'request-no-destination': ASKED,
  'request-port-zero': ASKED,
  'request-family': ASKED,
  'request-too-long': ASKED,
  'request-segments': ASKED,
  'request-no-port': ASKED,
  'request-no-ip': ASKED,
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
