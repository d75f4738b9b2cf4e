/**
 * All TCP counters: traffic and drop reasons. Names follow MIB-2 (RFC 4022) and Linux's netstat where possible, in our
 * spelling.
 */

import {
  type Counters,
  declareCounters,
  limit,
  NO_MEMORY,
  PROTOCOL,
  SPLIT,
  TALLY,
} from '../../base/counters.ts'

const MORE_MEMORY =
  'raise "tcp: {memoryBytes}", by default 48MiB or 6 times the largest buffer; ' +
  'a lab then adds packet memory, and a node file needs a larger "arena: {size}"'
const MORE_SEGMENTS =
  'raise "tcp: {reassemblySegments}", by default 8192 or one for each KiB of the largest buffer'
const TCP_MEMORY = limit('memory', "dropped for lack of TCP's memory", MORE_MEMORY, 'segment')

/** The limits that only the verdict shows. */
export const TCP_SHORTAGES = declareCounters({
  'reassembly-no-memory': TCP_MEMORY,
  'reassembly-too-many': limit(
    'cap',
    'dropped, because too many had arrived out of order',
    MORE_SEGMENTS,
    'segment',
  ),
  'window-no-memory': limit('memory', 'kept small, as memory was short', MORE_MEMORY, 'window'),
  'connect-table-full': limit(
    'cap',
    "not opened, because TCP's table was full",
    'raise "tcp: {connectionsMax}"',
    'connection',
  ),
  'half-open-too-many': limit(
    'overrun',
    'answered by a cookie or dropped, because too many connections were half open',
    'raise "tcp: {synBacklog}"',
    'SYN',
  ),
  'backlog-at-most': limit(
    'overrun',
    'dropped, because an accept queue of the largest size was full',
    'start fewer connections in one instant, as with "every=" or a "rate" for the link',
    'segment',
  ),
  'time-wait-missed': limit(
    'cap',
    'answered by a reset, after connections had to leave TIME-WAIT early',
    'raise "tcp: {timeWaitMax}"',
    'FIN',
  ),
  'sack-records-full': limit(
    'cap',
    'used only in part, because a connection tracked too many segments',
    MORE_SEGMENTS,
    'SACK block',
  ),
  'resent-forgotten': limit(
    'cap',
    'ignored, because a connection had resent too many ranges to remember',
    'use a smaller window, or let the path reorder less',
    'D-SACK',
  ),
  'growth-no-memory': limit(
    'memory',
    'to enlarge a buffer refused, as memory was short',
    MORE_MEMORY,
    'request',
  ),
})

export const TCP_COUNTERS = declareCounters({
  // Connections
  'active-opens': TALLY,
  'passive-opens': TALLY,
  'opens-failed': PROTOCOL,
  'established-resets': PROTOCOL,
  accepted: TALLY,
  closed: TALLY,
  'timed-out': TALLY,
  // In
  'segments-in': TALLY,
  'super-segments-in': TALLY,
  'bytes-in': TALLY,
  'pure-acks-in': TALLY,
  'indication-malformed': PROTOCOL,
  'header-truncated': PROTOCOL,
  'data-offset-short': PROTOCOL,
  'data-offset-beyond': PROTOCOL,
  'checksum-wrong': PROTOCOL,
  'option-malformed': PROTOCOL,
  'mss-clamped': TALLY,
  'window-scale-clamped': TALLY,
  'not-unicast': PROTOCOL,
  land: PROTOCOL,
  'no-connection': PROTOCOL,
  'no-listener': PROTOCOL,
  'flags-invalid': PROTOCOL,
  'out-of-window': PROTOCOL,
  'duplicate-data': PROTOCOL,
  'data-after-close': PROTOCOL,
  'data-after-fin': PROTOCOL,
  'timestamp-missing': PROTOCOL,
  'paws-rejected': PROTOCOL,
  'ack-unacceptable': PROTOCOL,
  'ack-beyond-sent': TALLY,
  'ack-old': PROTOCOL,
  'duplicate-acks-in': TALLY,
  'reset-accepted': PROTOCOL,
  'reset-challenged': PROTOCOL,
  'reset-out-of-window': PROTOCOL,
  'syn-challenged': PROTOCOL,
  'challenge-acks-out': TALLY,
  'challenge-acks-limited': PROTOCOL,
  'urgent-in': TALLY,
  'ecn-ce-in': TALLY,
  'ecn-ece-in': TALLY,
  'out-of-order-in': TALLY,
  'reassembly-pruned': SPLIT,
  'reassembly-full': SPLIT,
  'memory-pressure': TCP_MEMORY,
  'no-buffers': NO_MEMORY,
  condensed: TALLY,
  'window-violated': PROTOCOL,
  // SACK
  'sack-blocks-in': TALLY,
  'sack-blocks-invalid': PROTOCOL,
  'sack-reneged': PROTOCOL,
  'dsack-in': TALLY,
  'dsack-out': TALLY,
  // Opening
  'syn-in': TALLY,
  'syn-backlog-full': PROTOCOL,
  'syn-cookies-sent': TALLY,
  'syn-cookies-accepted': TALLY,
  'syn-cookies-wrong': PROTOCOL,
  'accept-queue-full': PROTOCOL,
  'ended-unaccepted': PROTOCOL,
  'connections-full': limit(
    'cap',
    "refused, because TCP's table was full",
    'raise "tcp: {connectionsMax}"',
    'segment',
  ),
  'half-open-expired': PROTOCOL,
  // Out
  'segments-out': TALLY,
  'super-segments-out': TALLY,
  'bytes-out': TALLY,
  'pure-acks-out': TALLY,
  'acks-delayed': TALLY,
  'resets-out': TALLY,
  'resets-limited': limit(
    'cap',
    'not sent, because too many were due in one second',
    'raise "tcp: {resetsPerSecond}"',
    'reset',
  ),
  'retransmitted-segments': TALLY,
  'retransmitted-bytes': TALLY,
  'fast-retransmits': TALLY,
  'retransmission-timeouts': TALLY,
  'delivery-doubted': TALLY,
  'spurious-timeouts': TALLY,
  'spurious-recoveries': TALLY,
  'congestion-faults': TALLY,
  'tail-loss-probes': TALLY,
  'window-probes-out': TALLY,
  'keep-alives-out': TALLY,
  'link-blocked': TALLY,
  // Closing
  'time-wait-entered': TALLY,
  'time-wait-recycled': TALLY,
  'time-wait-evicted': PROTOCOL,
  'time-wait-reset-ignored': PROTOCOL,
  'fin-wait-2-expired': PROTOCOL,
  'orphans-ended': limit(
    'cap',
    'reset after close, to make room for others',
    'raise "tcp: {memoryBytes}" or "tcp: {connectionsMax}"',
    'connection',
  ),
  'zero-window-killed': limit(
    'cap',
    'reset while the receiver did not read, to make room for others',
    'raise "tcp: {zeroWindowPerSource}" or "tcp: {memoryBytes}"',
    'connection',
  ),
  // ICMP and path MTU
  'errors-in': TALLY,
  'errors-unmatched': PROTOCOL,
  'errors-out-of-flight': PROTOCOL,
  'errors-soft': PROTOCOL,
  'path-mtu-lowered': TALLY,
  'path-mtu-probes': TALLY,
  'path-mtu-black-holes': PROTOCOL,
})

export type TcpCounter = (typeof TCP_COUNTERS.names)[number]
export type TcpCounters = Counters<TcpCounter>
