/** The words with which the page shows an event. */
import type { ShownEvent } from './answers.ts'
import { type Dissection, dissect } from './dissect.ts'
import type { EventEntry, Outline, PacketEntry } from './entries.ts'
import { EVENT_KINDS, type EventTable } from './event-table.ts'

/** Time after which a packet that has not arrived counts as lost, in µs. */
const LOST_US = 1_000_000
const ADDRESS = /\b\d{1,3}(?:\.\d{1,3}){3}\b|\b[\da-f]{1,4}(?::[\da-f]{0,4}){2,7}\b/g

export const dissectEntry = ({ head, bytes }: PacketEntry): Dissection =>
  dissect(Buffer.from(head, 'base64'), bytes)

export class Describer {
  /** Times of the timeline's start and of its newest entry. */
  startUs = Number.NaN
  endUs = Number.NEGATIVE_INFINITY
  private readonly table: EventTable
  private readonly names: ReadonlyMap<string, string>

  constructor(outline: Outline, table: EventTable) {
    this.table = table
    this.names = new Map(outline.nodes.flatMap(({ name, addresses }) => addresses.map(one => [one, name])))
  }

  /** The node that has an address, or else the address. */
  nameOf(address: string): string {
    return this.names.get(address) ?? address
  }

  secondsOf(us: number): number {
    return Math.max(0, Math.round(us - this.startUs) / 1e6) || 0
  }

  /** A name that the packets of both directions share. */
  connectionOf({ protocol, source, sourcePort, destination, destinationPort }: Dissection): string {
    const end = (address: string, port: number): string =>
      this.nameOf(address) + (port === 0 ? '' : `:${port}`)
    return [protocol, ...[end(source, sourcePort), end(destination, destinationPort)].sort()].join(' ')
  }

  show(place: number): ShownEvent {
    const { table } = this
    const entry = table.entries[place]!
    const subject = table.subjects.texts[table.subject[place]!]!
    const sender = table.senderOf(place)
    const isPacket = entry.type === 'packet'
    const isLost =
      isPacket && entry.isSent && table.hasArrived[place] === 0 && entry.us + LOST_US < this.endUs
    return {
      id: table.first + place,
      seconds: this.secondsOf(entry.us),
      lane: table.laneOf(place),
      kind: EVENT_KINDS[table.kind[place]!]!,
      text: this.textOf(entry),
      ...(subject !== '' && (isPacket ? { connection: subject } : { key: subject })),
      ...(sender >= 0 && { from: { id: table.first + sender, lane: table.laneOf(sender) } }),
      ...(entry.type === 'mark' && entry.role?.[1] != null && { role: entry.role[1] }),
      ...(isLost && { isLost }),
      ...(entry.type === 'finding' && { isProblem: entry.isProblem }),
    }
  }

  private textOf(entry: EventEntry): string {
    switch (entry.type) {
      case 'packet': {
        const { source, destination, summary } = dissectEntry(entry)
        return `${entry.isSent ? `to ${this.nameOf(destination)}` : `from ${this.nameOf(source)}`}: ${summary}`
      }
      case 'mark':
        return entry.text.replace(ADDRESS, address => this.nameOf(address))
      case 'fault':
        return [
          entry.action,
          ...entry.targets,
          ...Object.entries(entry.options).map(one => one.join('=')),
        ].join(' ')
      case 'gap':
        return `${entry.count} events left out`
      case 'finding':
        return entry.text
    }
  }
}
