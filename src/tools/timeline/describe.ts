/** The words with which the page shows an event. */
import type { EventView } from './api-types.ts'
import type { FaultSpec } from './conditions.ts'
import {
  EVENT_KINDS,
  type EventTable,
  FORWARDED,
  follow,
  type KeptEntry,
  REPEATED,
  SENT,
} from './event-table.ts'
import type { Lanes } from './lanes.ts'
import { isArpReply } from './packet/arp.ts'
import { dissect, fragmentText, pingOf } from './packet/dissect.ts'
import { ARP } from './packet/head.ts'
import type { Dissection, PacketFieldList } from './packet/payload-dissectors.ts'
import type { PacketLog } from './packet-log.ts'

const ADDRESS = /\b\d{1,3}(?:\.\d{1,3}){3}\b|\b[\da-f]{1,4}(?::[\da-f]{0,4}){1,6}:[\da-f]{1,4}\b/g

export const formatFault = ({ action, targets, options }: FaultSpec): string =>
  [action, ...targets, ...Object.entries(options).map(one => one.join('='))].join(' ')

export class Describer {
  /** Times of the timeline's start and of its newest entry. */
  startUs = Number.NaN
  endUs = Number.NEGATIVE_INFINITY
  private readonly table: EventTable
  private readonly lanes: Lanes
  private readonly packets: PacketLog

  constructor(table: EventTable, lanes: Lanes, packets: PacketLog) {
    this.table = table
    this.lanes = lanes
    this.packets = packets
  }

  secondsOf(us: number): number {
    return Math.max(0, Math.round(us - this.startUs) / 1e6) || 0
  }

  laneAt(index: number): string {
    return this.lanes.names[this.table.columns.lane[index]!]!
  }

  isLost(index: number): boolean {
    return this.packets.isLost(index, this.endUs)
  }

  describe(index: number): EventView {
    const { table } = this
    const { columns } = table
    const entry = table.entryAt(index)
    const subject = table.texts.texts[columns.subject[index]!]!
    const sender = table.senderOf(index)
    return {
      id: table.first + index,
      seconds: this.secondsOf(columns.us[index]!),
      lane: this.laneAt(index),
      kind: EVENT_KINDS[columns.kind[index]!]!,
      text: entry === null ? this.packetText(index) : this.entryText(entry),
      ...(subject !== '' && (entry === null ? { connection: subject } : { key: subject })),
      ...(sender >= 0 && { from: { id: table.first + sender, lane: this.laneAt(sender) } }),
      ...(entry?.type === 'mark' && entry.role?.[1] != null && { role: entry.role[1] }),
      ...(this.isLost(index) && { isLost: true }),
      ...(table.has(index, REPEATED) && { isRetransmission: true }),
      ...(entry?.type === 'fault' && { action: entry.action }),
      ...(entry?.type === 'finding' && { isProblem: entry.isProblem }),
      ...(entry?.type === 'finding' && entry.isWarning && { isWarning: true }),
    }
  }

  detailsOf(index: number): PacketFieldList {
    const { table } = this
    const entry = table.entryAt(index)
    if (entry === null)
      return [['interface', table.texts.texts[table.columns.link[index]!]!], ...this.dissectAt(index).fields]
    if (entry.type !== 'mark' || entry.role === undefined) return []
    return [[`role in ${entry.role[0]}`, entry.role[1] ?? 'none']]
  }

  /** @param index - of a packet */
  dissectAt(index: number): Dissection {
    const { table } = this
    const call = follow(table.columns.call, index)
    return dissect(table.headAt(index), call < 0 ? null : table.headAt(call))
  }

  /** Whether the text of a packet begins with "to" or "from". A sent ARP request is for all on the link. */
  namesPeer(index: number): boolean {
    const head = this.table.headAt(index)
    return head.protocol !== ARP || isArpReply(head) || !this.table.has(index, SENT)
  }

  private packetText(index: number): string {
    const { table, lanes } = this
    const head = table.headAt(index)
    const [from, to] = [lanes.nameOf(head.source), lanes.nameOf(head.destination)]
    const summary = this.summaryAt(index)
    if (!this.namesPeer(index)) return summary
    // A request that probes has no source.
    if (head.protocol === ARP && !isArpReply(head)) {
      const sender = table.senderOf(index)
      return `from ${sender < 0 ? from : this.laneAt(sender)}: ${summary}`
    }
    if (table.has(index, FORWARDED)) return `to ${to}, from ${from}: ${summary}`
    if (table.has(index, SENT)) return `to ${to}${table.has(index, REPEATED) ? ' again' : ''}: ${summary}`
    return `from ${from}${to === this.laneAt(index) ? '' : `, for ${to}`}: ${summary}`
  }

  /** `putnext ping` runs ping(8) anew for each request of a kernel host, so only their identifiers differ. */
  private summaryAt(index: number): string {
    const { summary } = this.dissectAt(index)
    const head = this.table.headAt(index)
    const ping = pingOf(head)
    if (ping?.sequence !== 1 || fragmentText(head) !== null) return summary
    const pinger = ping.isReply ? head.destination : head.source
    return this.lanes.isKernelAddress(pinger) ? `${summary}, id ${ping.id}` : summary
  }

  private entryText(entry: KeptEntry): string {
    switch (entry.type) {
      case 'mark':
        return entry.text.replace(ADDRESS, address => this.lanes.nameOf(address))
      case 'fault':
        return formatFault(entry)
      case 'gap':
        return `${entry.count} event${entry.count === 1 ? '' : 's'} left out`
      case 'finding':
        return entry.text
    }
  }
}
