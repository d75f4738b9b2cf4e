/**
 * Finds the sending from which a received packet provably follows: one with the same bytes, or, where a kernel on the
 * way has split or merged TCP segments, the one that first carried its last sequence number. If the same bytes were
 * sent several times, only the first sending is certain to precede the receipt.
 */
import { SYN, TCP_CSUM_OFFSET, UDP_CSUM_OFFSET } from '../base/wire.ts'
import { type EventTable, follow, MAY_HAVE_ARRIVED, PASSED_ON, REPEATED } from './event-table.ts'
import { NO_PROTOCOL, type PacketHead } from './packet/head.ts'
import { RecentMap } from './recent-map.ts'

/** Longest life of a packet, in µs: the maximum segment lifetime of RFC 9293. */
const LIFETIME_US = 120_000_000
const HASH_BITS = 19
/** Bytes of the transport header and payload that go into a hash. */
const HASHED_BYTES = 32
/** Most sendings that one search compares. With more of them it finds nothing. */
const SAME_HASH_MAX = 32
const SAME_FLOW_MAX = 2_048
const FLOWS_KEPT = 32_768
/** Largest distance at which sequence numbers count as one connection's. Ports are used again. */
const SEQUENCE_SPAN = 2 ** 26

/** The TCP segments of one direction of a connection, at the node that made them. */
interface SentFlow {
  /** The sequence number after the highest one that was sent. */
  end: number
  /** The sequence number of its SYN; null if that was not seen. */
  readonly start: number | null
  lastId: number
}

export interface FoundSending {
  readonly place: number
  /** True if a later sending may be the one that arrived. */
  readonly hasCopies: boolean
}

const flowOf = (head: PacketHead): string =>
  `${head.source} ${head.sourcePort} ${head.destination} ${head.destinationPort}`

/** True for a byte after the IP header that may change on the way: checksums, and the ports of TCP. */
function mayChange(head: PacketHead, offset: number): boolean {
  const word = offset & ~1
  return head.isTcp ? offset < 4 || word === TCP_CSUM_OFFSET : head.hasPorts && word === UDP_CSUM_OFFSET
}

function hashOf(head: PacketHead): number {
  const { bytes, transportAt, sourceAt } = head
  let hash = Math.imul(head.size, 65_599) ^ head.identification ^ (head.fragmentOffset << 16)
  const mix = (byte: number): void => {
    hash = Math.imul(hash ^ byte, 0x0100_0193)
  }
  if (!head.isTcp) for (let at = 0; at < head.addressBytes * 2; at++) mix(bytes[sourceAt + at]!)
  for (let at = 0; at < HASHED_BYTES; at++) if (!mayChange(head, at)) mix(bytes[transportAt + at]!)
  return Math.imul(hash, 0x9e37_79b1) >>> (32 - HASH_BITS)
}

/** Address translation changes one end of a TCP segment. Its two sequence numbers identify it all the same. */
export function isSamePacket(a: PacketHead, b: PacketHead): boolean {
  if (a.size !== b.size || a.identification !== b.identification || a.protocol !== b.protocol) return false
  if (a.transportAt !== b.transportAt || a.fragmentOffset !== b.fragmentOffset) return false
  const hasSameEnd = (end: 0 | 1): boolean => {
    const start = end === 0 ? a.sourceAt : a.destinationAt
    for (let at = start; at < start + a.addressBytes; at++) if (a.bytes[at] !== b.bytes[at]) return false
    return end === 0 ? a.sourcePort === b.sourcePort : a.destinationPort === b.destinationPort
  }
  if (!(a.isTcp ? hasSameEnd(0) || hasSameEnd(1) : hasSameEnd(0) && hasSameEnd(1))) return false
  const length = Math.min(a.bytes.length, b.bytes.length)
  for (let at = a.transportAt; at < length; at++)
    if (a.bytes[at] !== b.bytes[at] && !mayChange(a, at - a.transportAt)) return false
  return true
}

export class Sendings {
  private readonly table: EventTable
  /** For each hash, the id of its latest sending plus 1. */
  private latest: Float64Array | null = null
  private readonly flows = new RecentMap<string, SentFlow>(FLOWS_KEPT)

  constructor(table: EventTable) {
    this.table = table
  }

  /** Notes the sent packet that was just added to the table. */
  add(place: number, head: PacketHead): void {
    if (head.protocol === NO_PROTOCOL) return
    const { table } = this
    const id = table.first + place
    const distanceTo = (earlier: number): number => (earlier < table.first ? 0 : id - earlier)
    const hash = hashOf(head)
    this.latest ??= new Float64Array(2 ** HASH_BITS)
    table.columns.sameHash[place] = distanceTo(this.latest[hash]! - 1)
    this.latest[hash] = id + 1
    if (head.sequenceCount === 0 || table.has(place, PASSED_ON)) return
    const name = flowOf(head)
    const end = (head.sequence + head.sequenceCount) | 0
    let flow = this.flows.get(name)
    const start = head.flags & SYN ? head.sequence : null
    if (
      flow === undefined ||
      (start !== null && start !== flow.start) ||
      Math.abs((end - flow.end) | 0) > SEQUENCE_SPAN
    )
      flow = { end, start, lastId: -1 }
    else if (((end - flow.end) | 0) > 0) flow.end = end
    else table.setFlag(place, REPEATED)
    table.columns.sameFlow[place] = distanceTo(flow.lastId)
    flow.lastId = id
    this.flows.set(name, flow)
  }

  /** Finds the sending with the same bytes, at the nearest node on the way. Flags all that may have arrived. */
  withBytesOf(head: PacketHead, lane: number, us: number): FoundSending | null {
    if (this.latest === null || head.protocol === NO_PROTOCOL) return null
    const { table } = this
    const { columns } = table
    let [found, hops, count, isOfOneLane] = [-1, Number.POSITIVE_INFINITY, 0, true]
    let place = this.latest[hashOf(head)]! - 1 - table.first
    for (let steps = 0; place >= 0 && columns.us[place]! > us - LIFETIME_US; steps++) {
      if (steps === SAME_HASH_MAX) return null
      const sent = columns.size[place] === head.size ? table.headAt(place) : null
      if (sent !== null && sent.hops >= head.hops && isSamePacket(sent, head)) {
        table.setFlag(place, MAY_HAVE_ARRIVED)
        if (columns.lane[place] !== lane && sent.hops <= hops) {
          const isNearer = sent.hops < hops
          isOfOneLane = isNearer || (isOfOneLane && columns.lane[place] === columns.lane[found])
          count = isNearer ? 1 : count + 1
          found = place
          hops = sent.hops
        }
      }
      place = follow(columns.sameHash, place)
    }
    // A copy that another node sent follows from the original, but not from a third node's copy.
    if (found < 0 || (!isOfOneLane && table.has(found, PASSED_ON))) return null
    return { place: found, hasCopies: count > 1 }
  }

  /** Finds the first sending of a TCP segment's last sequence number. Flags all that may have arrived. */
  withSequenceOf(head: PacketHead, us: number): FoundSending | null {
    const { table } = this
    const count = head.sequenceCount
    const flow = count === 0 ? undefined : this.flows.get(flowOf(head))
    if (flow === undefined) return null
    let [found, copies] = [-1, 0]
    let place = flow.lastId - table.first
    for (let steps = 0; place >= 0 && table.columns.us[place]! > us - LIFETIME_US; steps++) {
      if (steps === SAME_FLOW_MAX) return null
      const sent = table.headAt(place)
      const start = (sent.sequence - head.sequence) | 0
      const end = start + sent.sequenceCount
      const isNew = !table.has(place, REPEATED)
      if (isNew && end <= 0) break
      if (start < count && end > 0) table.setFlag(place, MAY_HAVE_ARRIVED)
      if (start < count && end >= count) {
        copies++
        if (isNew) found = place
      }
      place = follow(table.columns.sameFlow, place)
    }
    return found < 0 ? null : { place: found, hasCopies: copies > 1 }
  }
}
