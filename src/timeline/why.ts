/** Finds the causes of an event. */
import type { Cause } from './answers.ts'
import { type Describer, dissectEntry } from './describe.ts'
import type { MarkEntry } from './entries.ts'
import type { EventTable } from './event-table.ts'

const CAUSES_MAX = 40
/** Most events that one search looks back over. */
const SEARCHED_MAX = 200_000

export class CauseFinder {
  private readonly table: EventTable
  private readonly describer: Describer
  private readonly causes: Cause[] = []
  private readonly seen = new Set<number>()

  constructor(table: EventTable, describer: Describer) {
    this.table = table
    this.describer = describer
  }

  causesOf(place: number, depth = 1): readonly Cause[] {
    const entry = this.table.entries[place]!
    if (entry.type === 'mark') this.ofMark(place, entry, depth)
    else this.follow(this.table.senderOf(place), depth, 'sent as', true)
    return this.causes
  }

  private ofMark(place: number, { node, because = [], misses }: MarkEntry, depth: number): void {
    const { table } = this
    for (const name of because) {
      const cause = this.latest(place, at => (table.entries[at] as MarkEntry).name === name)
      const lane = cause < 0 ? node : table.laneOf(cause)
      if (lane !== node) this.note(this.lastPacket(place, node, lane), depth, 'carried by', true)
      this.follow(cause, depth, 'because', true)
    }
    if (misses === undefined) return
    const peer = this.describer.nameOf(misses)
    this.note(this.lastPacket(place, node, peer), depth, `last packet from ${peer}`, true)
    this.note(
      this.latest(place, at => table.entries[at]!.type === 'fault'),
      depth,
      'after the fault',
      false,
    )
  }

  private lastPacket(before: number, node: string, peer: string): number {
    return this.latest(before, at => {
      const entry = this.table.entries[at]!
      if (entry.type !== 'packet' || entry.isSent || entry.node !== node) return false
      const { source, payloadBytes } = dissectEntry(entry)
      return payloadBytes > 0 && this.describer.nameOf(source) === peer
    })
  }

  private latest(before: number, test: (place: number) => boolean): number {
    for (let place = before - 1; place >= Math.max(0, before - SEARCHED_MAX); place--)
      if (test(place)) return place
    return -1
  }

  private note(place: number, depth: number, link: string, isProved: boolean): boolean {
    if (place < 0 || this.seen.has(place) || this.causes.length >= CAUSES_MAX) return false
    this.seen.add(place)
    this.causes.push({ event: this.describer.show(place), depth, link, isProved })
    return true
  }

  private follow(place: number, depth: number, link: string, isProved: boolean): void {
    if (this.note(place, depth, link, isProved)) this.causesOf(place, depth + 1)
  }
}
