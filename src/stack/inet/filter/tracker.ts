/**
 * Gives each packet its `ct state`, as the connection tracking of Linux does with `nf_conntrack_tcp_be_liberal`:
 * segments outside the window are left to the endpoints. Sequence numbers decide only whether a handshake is complete
 * and whether a reset ends a connection, so that a blind sender can neither fill the table nor remove an entry.
 *
 * A TCP entry lasts 10 s after a reset. One that was first seen in mid-connection lasts 5 minutes until both ends have
 * sent a packet.
 *
 * As in Linux, a UDP flow is safe from eviction once either end sends a packet about 2 s or more after the first reply.
 * The same holds for protocols without ports, such as ESP, but not for ICMP, SCTP or users' transports. Any other flow
 * that has had a reply is spared as long as it sends a packet each time the table turns over.
 */
import { u16 } from '../../base/bytes.ts'
import {
  ACK,
  FIN,
  ICMP_HEADER_SIZE,
  IPPROTO_SCTP,
  IPPROTO_TCP,
  IPPROTO_UDP,
  RST,
  SYN,
  TCP_DATA_OFFSET,
  TCP_FLAGS,
  TCP_HEADER_SIZE,
  TCP_SEQUENCE,
  UDP_HEADER_SIZE,
  UDP_LENGTH,
  URG,
} from '../../base/wire.ts'
import { isIcmp4Error } from '../wire/icmp.ts'
import { ENTRY, type TrackingTable } from './connection-table.ts'
import { CT_ESTABLISHED, CT_INVALID, CT_NEW, CT_RELATED, CT_UNTRACKED } from './fields.ts'
import { FilteredPacket, LATER_FRAGMENT, UNFRAGMENTED } from './packet.ts'

// Local constants, as in `packet.ts`.
const { ACKED, EXPIRES, IN_USE, STATE, STREAM_FROM } = ENTRY

/** Phases of TCP, in the lowest bits of `STATE`. */
const SYN_SENT = 0
const SYN_RECEIVED = 1
/** The first packet that the filter saw was from the middle of a connection. */
const PICKED_UP = 2
const OPEN = 3
const CLOSED = 4
const PHASE = 0x07
/** Further bits of `STATE`. `FIN_SEEN` is shifted left by the direction. */
const FROM_HIGHER = 0x08
const REPLIED = 0x10
const FIN_SEEN = 0x20
const BOTH_FINS = 0x60

/** Timeouts in seconds. Those of Linux, except that a half-closed connection may idle for longer. */
const OPENING_SECONDS = 60
const PICKED_UP_SECONDS = 300
const OPEN_SECONDS = 5 * 86_400
const HALF_CLOSED_SECONDS = 3_600
const TIME_WAIT_SECONDS = 120
const RESET_SECONDS = 10
const SHORT_SECONDS = 30
const UDP_STREAM_SECONDS = 120
const OTHER_SECONDS = 600
/** Datagrams that go on for this long after the first reply are a stream. One exchange, as of DNS, ends earlier. */
const STREAM_AGE_SECONDS = 2
const NEVER = 0x7fff_ffff

/** How far a number may lie beyond the expected one, in bytes: for a reset, and for the end of a handshake. */
const RESET_WINDOW = 1 << 20
const HANDSHAKE_WINDOW = 1 << 16
const TCP_ACKNOWLEDGMENT = 8
const REQUESTER_BIT = 1 << 28

const CONTROL_FLAGS = FIN | SYN | RST | ACK | URG

/** For `verdict-cache.ts`, which tracks the most common packets itself. */
export const TRACKING = {
  BOTH_FINS,
  CONTROL_FLAGS,
  FROM_HIGHER,
  OPEN,
  OPEN_SECONDS,
  PHASE,
  REPLIED,
  SHORT_SECONDS,
  TCP_ACKNOWLEDGMENT,
  UDP_STREAM_SECONDS,
} as const

const VALID_FLAGS = new Uint8Array(CONTROL_FLAGS + 1)
for (const flags of [SYN, SYN | URG, SYN | ACK, RST, RST | ACK, FIN | ACK, FIN | ACK | URG, ACK, ACK | URG])
  VALID_FLAGS[flags] = 1

/** The type of the request that an ICMP message is or answers; -1 for other messages. */
function icmpRequestType(family: number, type: number): number {
  if (family === 6) return type === 128 || type === 129 ? 128 : type === 139 || type === 140 ? 139 : -1
  if (type === 8 || type === 0) return 8
  return type >= 13 && type <= 18 ? (type - 1) | 1 : -1
}

/** Neighbour discovery and multicast listeners, which belong to no connection. */
const isUntracked6 = (type: number): boolean => (type >= 130 && type <= 136) || type === 143 || type === 151

export function isIcmpError({ family, ports }: FilteredPacket): boolean {
  return family === 4 ? isIcmp4Error(ports >>> 24) : ports >>> 24 < 128
}

const isWithin = (number: number, first: number, window: number): boolean =>
  ((number - first) & ~(window - 1)) === 0

export class Tracker {
  readonly table: TrackingTable
  /** The time in seconds. The filter's timer advances it, so that no packet reads a clock. */
  nowSeconds = 0
  /** The connection of the last packet, if it has one and is no ICMP error. */
  entry = 0
  /** 1 if the last packet went against its connection's first packet, else 0. */
  direction = 0
  /** The flags of the last packet if it was TCP, else 0. */
  flags = 0
  /** The last packet ended a connection that never had a reply, and must not begin one. */
  isAborted = false
  private readonly quote = new FilteredPacket()
  /** Further protocols whose packets begin with ports. */
  private readonly withPorts: ReadonlySet<number>

  constructor(table: TrackingTable, withPorts: ReadonlySet<number> = new Set()) {
    this.withPorts = withPorts
    this.table = table
  }

  /** Looks a packet up, and updates its connection. @returns its `CT_*` state */
  track(packet: FilteredPacket): number {
    this.entry = 0
    this.direction = 0
    this.isAborted = false
    this.flags = 0
    if (packet.protocol === IPPROTO_TCP) return this.trackTcp(packet)
    if (packet.isIcmp) return this.trackIcmp(packet)
    if (packet.protocol !== IPPROTO_UDP) return this.trackDatagram(packet, OTHER_SECONDS, OTHER_SECONDS)
    const length = u16(packet.bytes, packet.transport + UDP_LENGTH)
    const isTooLong =
      packet.fragment === UNFRAGMENTED && length > packet.size - (packet.transport - packet.at)
    if (length < UDP_HEADER_SIZE || isTooLong) return CT_INVALID
    return this.trackDatagram(packet, SHORT_SECONDS, UDP_STREAM_SECONDS)
  }

  /** True if this processor does not track the packet's connection, and another one may. */
  mayBeOnOtherProcessor(packet: FilteredPacket): boolean {
    const isError = packet.isIcmp && isIcmpError(packet)
    if (isError && !this.readQuote(packet)) return false
    return this.findAny(isError ? this.quote : packet) === 0 && this.table.mayBeOnOtherProcessor
  }

  /** Gives the last packet the state with which it entered the loopback. Its connection has no entry. */
  adopt(state: number): number {
    this.direction = state === CT_NEW ? 0 : 1
    this.isAborted = true
    return state
  }

  /**
   * Creates the connection of a packet that was new and had none. Only accepted packets get one, so dropped ones cost
   * no memory.
   * @returns false if the table is full
   */
  confirm(packet: FilteredPacket): boolean {
    const { table } = this
    const { words } = table
    const entry = table.add()
    if (entry === 0) return false
    let state = table.side === 1 ? FROM_HIGHER : 0
    let seconds = packet.protocol === IPPROTO_UDP || packet.isIcmp ? SHORT_SECONDS : OTHER_SECONDS
    if (packet.protocol === IPPROTO_TCP) {
      const { bytes, transport } = packet
      const isSyn = (bytes[transport + TCP_FLAGS]! & SYN) !== 0
      state |= isSyn ? SYN_SENT : PICKED_UP
      seconds = isSyn ? OPENING_SECONDS : PICKED_UP_SECONDS
      words[entry + ACKED] = packet.word(transport + TCP_ACKNOWLEDGMENT)
      words[entry + ACKED + 1] = packet.word(transport + TCP_SEQUENCE) + (isSyn ? 1 : 0)
    }
    words[entry + STATE] = state
    words[entry + EXPIRES] = this.nowSeconds + seconds
    return true
  }

  /** Finds the entry of a packet, and sets {@link direction}. */
  private find(
    packet: FilteredPacket,
    kind: number,
    ports: number,
    sideBit: number,
    isReply: boolean,
  ): number {
    const { table } = this
    const entry = table.find(packet, kind, ports, sideBit, isReply)
    if (entry === 0) return 0
    if (table.words[entry + EXPIRES]! > this.nowSeconds) {
      this.direction = table.side ^ ((table.words[entry + STATE]! & FROM_HIGHER) >> 3)
      return entry
    }
    table.expire(entry)
    return table.find(packet, kind, ports, sideBit, isReply)
  }

  /** True if ports distinguish the connections of a protocol. */
  hasPorts(protocol: number): boolean {
    const isKnown = protocol === IPPROTO_UDP || protocol === IPPROTO_TCP || protocol === IPPROTO_SCTP
    return isKnown || this.withPorts.has(protocol)
  }

  private findAny(packet: FilteredPacket): number {
    const { protocol, ports } = packet
    if (!packet.isIcmp) return this.find(packet, protocol, this.hasPorts(protocol) ? ports : 0, 0, false)
    const type = ports >>> 24
    const request = icmpRequestType(packet.family, type)
    if (request < 0) return 0
    const id = u16(packet.bytes, packet.transport + 4)
    const kind = protocol | (request << 8) | (ports & 0xff0000)
    return this.find(packet, kind, (id << 16) | id, REQUESTER_BIT, type !== request)
  }

  private trackDatagram(packet: FilteredPacket, unrepliedSeconds: number, repliedSeconds: number): number {
    const entry = this.findAny(packet)
    if (entry === 0) return CT_NEW
    const { words } = this.table
    this.entry = entry
    if ((words[entry + STATE]! & REPLIED) !== 0) words[entry + STATE]! |= IN_USE
    else if (this.direction === 1) {
      words[entry + STATE]! |= REPLIED
      // Pings, and connections whose end is not seen here, would pile up and keep new connections out.
      const { protocol } = packet
      const mayStream = protocol === IPPROTO_UDP || !(packet.isIcmp || this.hasPorts(protocol))
      words[entry + STREAM_FROM] = mayStream ? this.nowSeconds + STREAM_AGE_SECONDS + repliedSeconds : NEVER
    }
    const isReplied = (words[entry + STATE]! & REPLIED) !== 0
    words[entry + EXPIRES] = this.nowSeconds + (isReplied ? repliedSeconds : unrepliedSeconds)
    return isReplied ? CT_ESTABLISHED : CT_NEW
  }

  private trackIcmp(packet: FilteredPacket): number {
    const type = packet.ports >>> 24
    if (isIcmpError(packet)) {
      if (!this.readQuote(packet) || this.findAny(this.quote) === 0) return CT_INVALID
      this.direction ^= 1
      return CT_RELATED
    }
    if (packet.family === 6 && isUntracked6(type)) return CT_UNTRACKED
    const state = this.trackDatagram(packet, SHORT_SECONDS, SHORT_SECONDS)
    return this.entry !== 0 || type === icmpRequestType(packet.family, type) ? state : CT_INVALID
  }

  /** @returns whether an ICMP error quotes a packet, and goes to the sender of that packet */
  private readQuote(packet: FilteredPacket): boolean {
    const { quote } = this
    const end = Math.min(packet.end, packet.at + packet.size)
    if (!quote.read(packet.bytes, packet.transport + ICMP_HEADER_SIZE, end, true)) return false
    if (quote.family !== packet.family || quote.fragment === LATER_FRAGMENT) return false
    if (quote.source !== packet.destination) return false
    for (let i = 0; i < 3 && packet.family === 6; i++)
      if (quote.sourceWord(i) !== packet.destinationWord(i)) return false
    return true
  }

  private trackTcp(packet: FilteredPacket): number {
    const { transport } = packet
    const control = packet.word(transport + TCP_DATA_OFFSET) >>> 16
    const flags = control & CONTROL_FLAGS
    const headerBytes = (control >> 12) << 2
    this.flags = control & 0xff
    if (VALID_FLAGS[flags] === 0 || headerBytes < TCP_HEADER_SIZE) return CT_INVALID
    if (transport - packet.at + headerBytes > packet.size) return CT_INVALID
    const entry = this.find(packet, IPPROTO_TCP, packet.ports, 0, false)
    if (entry === 0) return (flags & (FIN | RST)) !== 0 || flags === (SYN | ACK) ? CT_INVALID : CT_NEW
    const { words } = this.table
    this.entry = entry
    if (flags !== ACK || (words[entry + STATE]! & (PHASE | BOTH_FINS)) !== OPEN)
      return this.advance(packet, entry, flags)
    words[entry + ACKED + this.direction] = packet.word(transport + TCP_ACKNOWLEDGMENT)
    words[entry + EXPIRES] = this.nowSeconds + OPEN_SECONDS
    return CT_ESTABLISHED
  }

  /** Handles every segment of a known connection except plain ones of an open connection. */
  private advance(packet: FilteredPacket, entry: number, flags: number): number {
    const { direction, table } = this
    const { words } = table
    const sequence = packet.word(packet.transport + TCP_SEQUENCE)
    const acked = packet.word(packet.transport + TCP_ACKNOWLEDGMENT)
    const own = entry + ACKED + direction
    const peer = entry + ACKED + 1 - direction
    let state = words[entry + STATE]!
    let phase = state & PHASE
    const result = direction === 1 || (state & REPLIED) !== 0 ? CT_ESTABLISHED : CT_NEW
    const isEnded = phase === CLOSED || (state & BOTH_FINS) === BOTH_FINS
    const isExpected = (flags & ACK) !== 0 && isWithin(acked, words[own]!, HANDSHAKE_WINDOW)
    if ((flags & (SYN | ACK)) === SYN) {
      if (isEnded) {
        table.remove(entry)
        return this.track(packet)
      }
      // Once the handshake is under way, the called side may only repeat the SYN of a simultaneous open.
      const isRepeated = phase === SYN_RECEIVED && ((sequence + 1) | 0) === words[peer]
      if (phase !== SYN_SENT) return direction === 0 || isRepeated ? result : CT_INVALID
      words[peer] = sequence + 1
      // A SYN from the other side is a simultaneous open.
      if (direction === 1) phase = SYN_RECEIVED
    } else if ((flags & RST) !== 0) {
      const isRefusal = phase === SYN_SENT && direction === 1
      if (isRefusal ? !isExpected : !isWithin(sequence, words[peer]!, RESET_WINDOW)) return result
      if ((state & REPLIED) === 0) {
        table.remove(entry)
        this.entry = 0
        this.isAborted = true
        return result
      }
      phase = CLOSED
    } else if ((flags & SYN) !== 0) {
      // The answer to an earlier SYN passes, so that the caller can reset it (RFC 9293 §3.5).
      if (phase === SYN_SENT && (direction === 0 || !isExpected)) return direction === 0 ? CT_INVALID : result
      if (phase > SYN_RECEIVED || (direction === 0 && !isExpected)) return result
      words[peer] = sequence + 1
      phase = direction === 0 ? OPEN : SYN_RECEIVED
    } else if (phase === SYN_SENT) {
      if (direction === 0 || (flags & FIN) !== 0) return CT_INVALID
    } else if (phase === SYN_RECEIVED && (direction === 1 || !isExpected)) return result
    else if (phase === CLOSED && !isExpected) return result
    else {
      // A connection that goes on after a reset is not closed: its peer has refused the reset (RFC 5961 §3.2).
      if (phase === CLOSED) phase = PICKED_UP
      else if (phase !== PICKED_UP || (direction === 0 && (state & REPLIED) !== 0 && isExpected)) phase = OPEN
      if (phase === PICKED_UP && direction === 1) words[peer] = sequence
      if (phase === OPEN || direction === 1) words[own] = acked
      if ((flags & FIN) !== 0) state |= FIN_SEEN << direction
    }
    state = (state & ~PHASE) | phase | (direction === 1 ? REPLIED : 0)
    table.setAssured(entry, phase === OPEN && (state & BOTH_FINS) !== BOTH_FINS)
    words[entry + STATE] = state
    words[entry + EXPIRES] = this.nowSeconds + timeoutSeconds(state)
    return result
  }
}

function timeoutSeconds(state: number): number {
  const phase = state & PHASE
  if (phase === CLOSED) return RESET_SECONDS
  if ((state & BOTH_FINS) === BOTH_FINS) return TIME_WAIT_SECONDS
  if (phase === OPEN) return (state & BOTH_FINS) === 0 ? OPEN_SECONDS : HALF_CLOSED_SECONDS
  return phase === PICKED_UP ? PICKED_UP_SECONDS : OPENING_SECONDS
}
