/** Puts packets on a timeline: ties a receipt to its sending and a reply to its call, and knows which were lost. */
import { BlindTimes } from './blind-times.ts'
import type { Outline, PacketEntry } from './entries.ts'
import {
  BARE_ACK,
  type EventTable,
  follow,
  HAS_PAYLOAD,
  MAY_HAVE_ARRIVED,
  PACKET,
  PASSED_ON,
  SENT,
  SENT_REPEATEDLY,
} from './event-table.ts'
import type { Lanes } from './lanes.ts'
import { protocolOf } from './packet/dissect.ts'
import { ARP, PacketHead } from './packet/head.ts'
import { rpcStartOf } from './packet/rpc.ts'
import { RecentMap } from './recent-map.ts'
import { type FoundSending, Sendings } from './sendings.ts'

/** Time after which a packet that has not arrived counts as lost, in µs. */
const LOST_US = 1_000_000
const CALLS_KEPT = 16_384
const HEAD_BYTES_MAX = 2_048

export function headOf({ head, bytes }: PacketEntry): PacketHead {
  const decoded = Buffer.from(head, 'base64')
  const length = Math.min(decoded.length, HEAD_BYTES_MAX)
  return new PacketHead(new Uint8Array(decoded.buffer, decoded.byteOffset, length), bytes)
}

export class PacketLog {
  private readonly table: EventTable
  private readonly lanes: Lanes
  private readonly sendings: Sendings
  /** Ids of calls that may wait for a reply, by lane, connection and transaction id. */
  private readonly calls = new RecentMap<string, number>(CALLS_KEPT)
  /** By lane. */
  private readonly blind: readonly BlindTimes[]
  /** For each pair of lanes, the id of the second's latest sending that the first has received. */
  private readonly heard: Float64Array

  constructor({ mode }: Outline, table: EventTable, lanes: Lanes) {
    this.table = table
    this.lanes = lanes
    this.sendings = new Sendings(table)
    this.heard = new Float64Array(lanes.names.length ** 2)
    this.blind = lanes.names.map(() => new BlindTimes())
    // Nodes that are processes are watched one after the other, and kernel hosts never.
    if (mode === 'netns')
      for (const lane of lanes.names.keys()) this.noteStart(lane, Number.NEGATIVE_INFINITY)
  }

  /** A node that starts again has its first packets before it is watched. */
  noteStart(lane: number, us: number): void {
    this.blind[lane]!.begin(us)
  }

  noteReport(lane: number, us: number): void {
    this.blind[lane]!.report(us)
  }

  noteGap(lane: number, us: number): void {
    this.blind[lane]!.leaveOut(us, LOST_US)
  }

  /** @returns 0 if the node has received nothing from the other */
  heardOf(lane: number, other: number): number {
    return this.heard[lane * this.blind.length + other]!
  }

  add(entry: PacketEntry, lane: number): void {
    const { table, lanes } = this
    const head = headOf(entry)
    const { source, destination } = head
    const ends = [this.endOf(source, head.sourcePort), this.endOf(destination, head.destinationPort)] as const
    const connection = `${protocolOf(head)} ${ends[0] < ends[1] ? `${ends[0]} ${ends[1]}` : `${ends[1]} ${ends[0]}`}`
    const place = table.add(entry.us, lane, PACKET, connection, head.bytes)
    const { columns } = table
    columns.size[place] = head.size
    columns.link[place] = table.texts.numberOf(entry.link)
    columns.peer[place] = lanes.ofAddress(entry.isSent ? destination : source)
    if (head.isBareAck) table.setFlag(place, BARE_ACK)
    if (head.payloadBytes > 0 && !head.isIcmp) table.setFlag(place, HAS_PAYLOAD)
    this.tieToCall(place, head, connection)
    if (!entry.isSent) return this.tieToSending(place, head)
    const owner = lanes.ofAddress(source)
    table.setFlag(place, owner === lane || owner === 0 || head.protocol === ARP ? SENT : SENT | PASSED_ON)
    const origin = table.has(place, PASSED_ON) ? this.heardOf(lane, owner) : 0
    if (origin > table.first) columns.origin[place] = table.first + place - origin
    this.sendings.add(place, head)
  }

  /** True for a sent packet that its destination would have reported by `nowUs`, had it arrived. */
  isLost(place: number, nowUs: number): boolean {
    const { flags, peer, lane, us } = this.table.columns
    if ((flags[place]! & (SENT | MAY_HAVE_ARRIVED)) !== SENT) return false
    if (peer[place] === 0 || peer[place] === lane[place]) return false
    const dueUs = us[place]! + LOST_US
    return dueUs < nowUs && !this.blind[peer[place]!]!.overlaps(us[place]!, dueUs)
  }

  private endOf(address: string, port: number): string {
    return port === 0 ? this.lanes.nameOf(address) : `${this.lanes.nameOf(address)}:${port}`
  }

  private tieToCall(place: number, head: PacketHead, connection: string): void {
    const start = rpcStartOf(head)
    if (start === null) return
    const { first, columns } = this.table
    const key = `${start.xid} ${columns.lane[place]} ${connection}`
    if (start.isCall) return this.calls.set(key, first + place)
    const call = (this.calls.get(key) ?? -1) - first
    if (call >= 0) columns.call[place] = place - call
  }

  private tieToSending(place: number, head: PacketHead): void {
    const { columns } = this.table
    const [lane, peer, us] = [columns.lane[place]!, columns.peer[place]!, columns.us[place]!]
    const found = this.sendings.withBytesOf(head, lane, us) ?? this.bySequence(head, lane, us)
    if (found !== null) {
      columns.from[place] = place - found.place
      this.noteHeard(lane, found.place)
      this.noteHeard(lane, follow(columns.origin, found.place))
      if (found.hasCopies) this.table.setFlag(place, SENT_REPEATEDLY)
    } else if (peer !== 0 && peer !== lane && !this.blind[peer]!.overlaps(us, us)) {
      // The packet changed on its way, or its sending is reported late. That sending must not count as lost.
      this.blind[lane]!.add(us, us + LOST_US)
    }
  }

  private noteHeard(lane: number, sending: number): void {
    if (sending < 0) return
    const { first, columns } = this.table
    const at = lane * this.blind.length + columns.lane[sending]!
    this.heard[at] = Math.max(this.heard[at]!, first + sending)
  }

  private bySequence(head: PacketHead, lane: number, us: number): FoundSending | null {
    const found = this.sendings.withSequenceOf(head, us)
    if (found === null) return null
    const { columns } = this.table
    const [sender, sentUs] = [columns.lane[found.place]!, columns.us[found.place]!]
    // A retransmission looks like the first sending if that one was left out.
    return sender === lane || this.blind[sender]!.overlaps(sentUs - LOST_US, sentUs - 1) ? null : found
  }
}
