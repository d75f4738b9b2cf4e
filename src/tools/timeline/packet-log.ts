/** Puts packets on a timeline: ties a receipt to its sending and a reply to its call, and knows which were lost. */

import type { Outline, PacketEntry } from '../../node/watch/entries.ts'
import { RecentMap } from '../../stack/base/bounded-map.ts'
import { BlindTimes } from './blind-times.ts'
import {
  BARE_ACK,
  type EventTable,
  FORWARDED,
  follow,
  HAS_PAYLOAD,
  MAY_HAVE_ARRIVED,
  SENT,
  SENT_REPEATEDLY,
} from './event-table.ts'
import type { Lanes } from './lanes.ts'
import { capabilitiesOfOutline } from './outline-capabilities.ts'
import { ARP, type PacketHead } from './packet/head.ts'
import { parseRpcStart } from './packet/rpc.ts'
import { PacketEnds } from './packet-ends.ts'
import { type SendMatch, SentPackets } from './sent-packets.ts'
import { type MssLookup, Transfers } from './transfers.ts'

/** Time after which a packet that has not arrived counts as lost, in µs. */
const LOST_US = 1_000_000
const CALLS_MAX = 16_384

export class PacketLog {
  readonly transfers: Transfers
  private readonly table: EventTable
  private readonly ends: PacketEnds
  private readonly sentPackets: SentPackets
  /** Ids of calls that may wait for a reply, by a hash of lane, ports and transaction id. */
  private readonly calls = new RecentMap<number, number>(CALLS_MAX)
  /** By lane. */
  private readonly blind: readonly BlindTimes[]
  /** For each pair of lanes, the id of the second's latest sending that the first has received. */
  private readonly arrived: Float64Array

  constructor(outline: Outline, table: EventTable, lanes: Lanes, mssOf: MssLookup) {
    this.table = table
    this.ends = new PacketEnds(table, lanes)
    this.transfers = new Transfers(table, lanes, mssOf)
    this.sentPackets = new SentPackets(table)
    this.arrived = new Float64Array(lanes.names.length ** 2)
    this.blind = lanes.names.map(() => new BlindTimes())
    // Nodes that are processes are watched one after the other, and kernel hosts never.
    if (capabilitiesOfOutline(outline).hasNodeProcesses)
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
    this.blind[lane]!.noteGap(us, LOST_US)
  }

  /** @returns 0 if the node has received nothing from the other */
  latestFrom(lane: number, other: number): number {
    return this.arrived[lane * this.blind.length + other]!
  }

  add(entry: PacketEntry, lane: number): void {
    const { table, ends } = this
    const index = table.addPacket(entry.us, lane, entry)
    const head = table.headAt(index)
    const { columns } = table
    ends.find(head)
    columns.subject[index] = ends.connection
    columns.size[index] = head.size
    columns.link[index] = table.texts.intern(entry.link)
    columns.peer[index] = entry.isSent ? ends.destinationLane : ends.sourceLane
    if (head.isBareAck) table.setFlag(index, BARE_ACK)
    if (head.payloadBytes > 0 && !head.isIcmp) table.setFlag(index, HAS_PAYLOAD)
    this.linkToCall(index, head)
    if (entry.isSent) this.addSend(index, head, lane)
    else this.linkToSend(index, head)
    if (head.isTcp) this.transfers.addSegment(index, head)
  }

  private addSend(index: number, head: PacketHead, lane: number): void {
    const { table } = this
    const owner = this.ends.sourceLane
    table.setFlag(index, owner === lane || owner === 0 || head.protocol === ARP ? SENT : SENT | FORWARDED)
    const origin = table.has(index, FORWARDED) ? this.latestFrom(lane, owner) : 0
    if (origin > table.first) table.columns.origin[index] = table.first + index - origin
    this.sentPackets.add(index, head)
  }

  /** True for a sent packet that its destination would have reported by `nowUs`, had it arrived. */
  isLost(index: number, nowUs: number): boolean {
    const { flags, peer, lane, us } = this.table.columns
    if ((flags[index]! & (SENT | MAY_HAVE_ARRIVED)) !== SENT) return false
    if (peer[index] === 0 || peer[index] === lane[index]) return false
    const dueUs = us[index]! + LOST_US
    return dueUs < nowUs && !this.blind[peer[index]!]!.overlaps(us[index]!, dueUs)
  }

  private linkToCall(index: number, head: PacketHead): void {
    const start = parseRpcStart(head)
    if (start === null) return
    const { first, columns } = this.table
    const { lane, subject } = columns
    const key =
      start.xid ^
      Math.imul(lane[index]!, 0x9e37_79b1) ^
      Math.imul(columns.peer[index]! + ((head.sourcePort + head.destinationPort) << 10), 0x2c1b_3c6d)
    if (start.isCall) return this.calls.set(key, first + index)
    const call = (this.calls.get(key) ?? -1) - first
    if (call >= 0 && lane[call] === lane[index] && subject[call] === subject[index])
      columns.call[index] = index - call
  }

  private linkToSend(index: number, head: PacketHead): void {
    const { columns } = this.table
    const lane = columns.lane[index]!
    const peer = columns.peer[index]!
    const us = columns.us[index]!
    const found = this.sentPackets.findByBytes(head, lane, us) ?? this.bySequence(head, lane, us)
    if (found !== null) {
      columns.from[index] = index - found.index
      this.noteArrival(lane, found.index)
      this.noteArrival(lane, follow(columns.origin, found.index))
      if (found.hasCopies) this.table.setFlag(index, SENT_REPEATEDLY)
    } else if (peer !== 0 && peer !== lane && !this.blind[peer]!.overlaps(us, us)) {
      // The packet changed on its way, or its sending is reported late. That sending must not count as lost.
      this.blind[lane]!.add(us, us + LOST_US)
    }
  }

  private noteArrival(lane: number, sending: number): void {
    if (sending < 0) return
    const { first, columns } = this.table
    const at = lane * this.blind.length + columns.lane[sending]!
    this.arrived[at] = Math.max(this.arrived[at]!, first + sending)
  }

  private bySequence(head: PacketHead, lane: number, us: number): SendMatch | null {
    const found = this.sentPackets.findBySequence(head, us)
    if (found === null) return null
    const { columns } = this.table
    const [sender, sentUs] = [columns.lane[found.index]!, columns.us[found.index]!]
    // A retransmission looks like the first sending if that one was left out.
    return sender === lane || this.blind[sender]!.overlaps(sentUs - LOST_US, sentUs - 1) ? null : found
  }
}
