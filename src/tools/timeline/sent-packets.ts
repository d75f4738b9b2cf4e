/**
 * Finds the sending from which a received packet provably follows: one with the same bytes, or, where a kernel on the
 * way has split or merged TCP segments, the one that first carried its last sequence number. If the same bytes were
 * sent several times, only the first sending is certain to precede the receipt.
 */
import { RecentMap } from '../../stack/base/bounded-map.ts'
import { u16 } from '../../stack/base/bytes.ts'
import { SYN, TCP_CSUM_OFFSET, UDP_CSUM_OFFSET } from '../../stack/base/wire.ts'
import { type EventTable, FORWARDED, follow, MAY_HAVE_ARRIVED, REPEATED } from './event-table.ts'
import { NO_PROTOCOL, type PacketHead } from './packet/head.ts'

/** Longest lifetime of a packet, in µs: the maximum segment lifetime of RFC 9293. */
const LIFETIME_US = 120_000_000
const HASH_BITS = 19
const HASH_PRIME = 0x0100_0193
/** Bytes of the transport header and payload that go into a hash. */
const HASHED_BYTES = 32
/** Most sendings that one search compares. With more of them it finds nothing. */
const SAME_HASH_MAX = 32
const SAME_FLOW_MAX = 2_048
const FLOWS_MAX = 32_768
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

export interface SendMatch {
  readonly index: number
  /** True if a later sending may be the one that arrived. */
  readonly hasCopies: boolean
}

function flowKey(head: PacketHead): string {
  const { bytes, sourceAt: at, sourcePort, destinationPort } = head
  if (head.version === 6) return `${head.source} ${sourcePort} ${head.destination} ${destinationPort}`
  // A short string in one piece is found much faster.
  return String.fromCharCode(
    u16(bytes, at),
    u16(bytes, at + 2),
    u16(bytes, at + 4),
    u16(bytes, at + 6),
    sourcePort,
    destinationPort,
  )
}

/** One bit for each byte after the IP header that may change on the way: checksums, and the ports of TCP. */
const changingBits = (head: PacketHead): number =>
  head.isTcp ? 0b1111 | (0b11 << TCP_CSUM_OFFSET) : head.hasPorts ? 0b11 << UDP_CSUM_OFFSET : 0

function hashOf(head: PacketHead): number {
  const { bytes, transportAt, sourceAt } = head
  const changing = changingBits(head)
  let hash = Math.imul(head.size, 65_599) ^ head.identification ^ (head.fragmentOffset << 16)
  const addressesEnd = head.isTcp ? sourceAt : sourceAt + head.addressBytes * 2
  for (let at = sourceAt; at < addressesEnd; at++) hash = Math.imul(hash ^ bytes[at]!, HASH_PRIME)
  const count = Math.min(HASHED_BYTES, bytes.length - transportAt)
  for (let at = 0; at < count; at++)
    if (((changing >>> at) & 1) === 0) hash = Math.imul(hash ^ bytes[transportAt + at]!, HASH_PRIME)
  return Math.imul(hash, 0x9e37_79b1) >>> (32 - HASH_BITS)
}

function hasSameAddress(a: PacketHead, b: PacketHead, start: number): boolean {
  for (let at = start + a.addressBytes - 1; at >= start; at--) if (a.bytes[at] !== b.bytes[at]) return false
  return true
}

/** Address translation changes one end of a TCP segment. Its two sequence numbers identify it all the same. */
export function isSamePacket(a: PacketHead, b: PacketHead): boolean {
  if (a.size !== b.size || a.identification !== b.identification || a.protocol !== b.protocol) return false
  if (a.transportAt !== b.transportAt || a.fragmentOffset !== b.fragmentOffset) return false
  const hasSameSource = a.sourcePort === b.sourcePort && hasSameAddress(a, b, a.sourceAt)
  const hasSameDestination = a.destinationPort === b.destinationPort && hasSameAddress(a, b, a.destinationAt)
  if (!(a.isTcp ? hasSameSource || hasSameDestination : hasSameSource && hasSameDestination)) return false
  const { bytes, transportAt } = a
  const otherBytes = b.bytes
  const changing = changingBits(a)
  for (let at = Math.min(bytes.length, otherBytes.length) - 1; at >= transportAt; at--) {
    const offset = at - transportAt
    if (bytes[at] !== otherBytes[at] && (offset >= HASHED_BYTES || ((changing >>> offset) & 1) === 0))
      return false
  }
  return true
}

export class SentPackets {
  private readonly table: EventTable
  /** For each hash, the id of its latest sending plus 1. */
  private latest: Float64Array | null = null
  private readonly flows = new RecentMap<string, SentFlow>(FLOWS_MAX)

  constructor(table: EventTable) {
    this.table = table
  }

  /** Notes the sent packet that was just added to the table. */
  add(index: number, head: PacketHead): void {
    if (head.protocol === NO_PROTOCOL) return
    const { table } = this
    const id = table.first + index
    const hash = hashOf(head)
    this.latest ??= new Float64Array(2 ** HASH_BITS)
    table.columns.sameHash[index] = this.distanceTo(id, this.latest[hash]! - 1)
    this.latest[hash] = id + 1
    if (head.sequenceCount === 0 || table.has(index, FORWARDED)) return
    const name = flowKey(head)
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
    else table.setFlag(index, REPEATED)
    table.columns.sameFlow[index] = this.distanceTo(id, flow.lastId)
    flow.lastId = id
    this.flows.set(name, flow)
  }

  private distanceTo(id: number, earlier: number): number {
    return earlier < this.table.first ? 0 : id - earlier
  }

  /** Finds the sending with the same bytes, at the nearest node on the way. Flags all that may have arrived. */
  findByBytes(head: PacketHead, lane: number, us: number): SendMatch | null {
    if (this.latest === null || head.protocol === NO_PROTOCOL) return null
    const { table } = this
    const { columns } = table
    let found = -1
    let hops = 256
    let count = 0
    let isOfOneLane = true
    let index = this.latest[hashOf(head)]! - 1 - table.first
    for (let steps = 0; index >= 0 && columns.us[index]! > us - LIFETIME_US; steps++) {
      if (steps === SAME_HASH_MAX) return null
      const sent = columns.size[index] === head.size ? table.headAt(index) : null
      if (sent !== null && sent.hops >= head.hops && isSamePacket(sent, head)) {
        table.setFlag(index, MAY_HAVE_ARRIVED)
        if (columns.lane[index] !== lane && sent.hops <= hops) {
          const isNearer = sent.hops < hops
          isOfOneLane = isNearer || (isOfOneLane && columns.lane[index] === columns.lane[found])
          count = isNearer ? 1 : count + 1
          found = index
          hops = sent.hops
        }
      }
      index = follow(columns.sameHash, index)
    }
    // A copy that another node sent follows from the original, but not from a third node's copy.
    if (found < 0 || (!isOfOneLane && table.has(found, FORWARDED))) return null
    return { index: found, hasCopies: count > 1 }
  }

  /** Finds the first sending of a TCP segment's last sequence number. Flags all that may have arrived. */
  findBySequence(head: PacketHead, us: number): SendMatch | null {
    const { table } = this
    const count = head.sequenceCount
    const flow = count === 0 ? undefined : this.flows.get(flowKey(head))
    if (flow === undefined) return null
    let [found, copies] = [-1, 0]
    let index = flow.lastId - table.first
    for (let steps = 0; index >= 0 && table.columns.us[index]! > us - LIFETIME_US; steps++) {
      if (steps === SAME_FLOW_MAX) return null
      const sent = table.headAt(index)
      const start = (sent.sequence - head.sequence) | 0
      const end = start + sent.sequenceCount
      const isNew = !table.has(index, REPEATED)
      if (isNew && end <= 0) break
      if (start < count && end > 0) table.setFlag(index, MAY_HAVE_ARRIVED)
      if (start < count && end >= count) {
        copies++
        if (isNew) found = index
      }
      index = follow(table.columns.sameFlow, index)
    }
    return found < 0 ? null : { index: found, hasCopies: copies > 1 }
  }
}
