/** All events of a lab on one axis. It takes entries, and answers the page's questions. */
import {
  type Extent,
  LAB_LANE,
  type Moment,
  type PlumbingAnswer,
  type RowsAnswer,
  type RowsQuestion,
  type ShownEvent,
  type WhyAnswer,
} from './answers.ts'
import { Describer, dissectEntry } from './describe.ts'
import type { EventEntry, MarkEntry, Outline, PacketEntry, TimelineEntry } from './entries.ts'
import { EventTable } from './event-table.ts'
import { Moments } from './moments.ts'
import { collect, matcherOf, relationsOf, rowsOf } from './rows.ts'
import { CauseFinder } from './why.ts'

/** Events of an answer on each side of the one that is asked for. */
const SHOWN_AROUND = 100
const FINDINGS_SHOWN = 20

export class Timeline {
  readonly outline: Outline
  private readonly table = new EventTable()
  private readonly describer: Describer
  private readonly moments: Moments
  /** Ids of sent packets by their identity, and of marks by their name. */
  private readonly sent = new Map<string, number>()
  private readonly named = new Map<string, number>()
  private readonly findings: number[] = []
  private leftOut = 0

  constructor(outline: Outline) {
    this.outline = outline
    this.describer = new Describer(outline, this.table)
    this.moments = new Moments(outline)
  }

  /** @param entries - in an order in which each message is sent before it arrives */
  add(entries: readonly TimelineEntry[]): void {
    const { describer } = this
    for (const entry of entries) {
      if (Number.isNaN(describer.startUs)) describer.startUs = entry.us
      describer.endUs = Math.max(describer.endUs, entry.us)
      if (entry.type === 'counts' || entry.type === 'plumbing') this.moments.addSample(entry)
      else this.addEvent(entry)
    }
  }

  private addEvent(entry: EventEntry): void {
    const { table } = this
    switch (entry.type) {
      case 'packet':
        return this.addPacket(entry)
      case 'mark':
        return this.addMark(entry)
      case 'gap':
        this.leftOut += entry.count
        return void table.add(entry, entry.node, 'gap', '', -1)
      case 'finding':
        return void this.findings.push(table.add(entry, LAB_LANE, 'finding', entry.key ?? '', -1))
      case 'fault': {
        const lane = this.outline.nodes.find(({ name }) => name === entry.targets[0])?.name ?? LAB_LANE
        return this.moments.addChange(table.add(entry, lane, 'fault', '', -1), entry)
      }
    }
  }

  private addPacket(entry: PacketEntry): void {
    const packet = dissectEntry(entry)
    const from = entry.isSent ? -1 : (this.sent.get(packet.identity) ?? -1)
    const id = this.table.add(entry, entry.node, 'packet', this.describer.connectionOf(packet), from)
    if (entry.isSent) this.sent.set(packet.identity, id)
  }

  private addMark(entry: MarkEntry): void {
    const { table } = this
    const causes = (entry.because ?? []).map(name => this.named.get(name) ?? -1)
    const from = causes.find(id => id >= table.first && table.laneOf(id - table.first) !== entry.node) ?? -1
    const id = table.add(entry, entry.node, entry.kind, entry.key ?? '', from)
    if (entry.name !== undefined) this.named.set(entry.name, id)
    if (entry.role !== undefined) this.moments.addChange(id, entry)
  }

  get extent(): Extent {
    const { table, describer, leftOut } = this
    const seconds = describer.secondsOf(describer.endUs)
    const kinds = [...table.kinds]
    return { first: table.first, last: table.first + table.length - 1, seconds, leftOut, kinds }
  }

  latestFindings(): ShownEvent[] {
    const { first } = this.table
    return this.findings
      .slice(-FINDINGS_SHOWN)
      .flatMap(id => (id < first ? [] : this.describer.show(id - first)))
  }

  rows({ around, selected, ...filter }: RowsQuestion): RowsAnswer {
    const { table } = this
    const chosen = this.placeOf(selected)
    const passes = matcherOf(table, filter)
    const matches = (place: number): boolean => place === chosen || passes(place)
    const middle = this.placeOf(around) ?? table.length - 1
    const earlier = collect(table, matches, middle, -1, SHOWN_AROUND + 1)
    const later = collect(table, matches, middle + 1, 1, SHOWN_AROUND + 1)
    const shown = [...earlier.slice(0, SHOWN_AROUND).reverse(), ...later.slice(0, SHOWN_AROUND)]
    const rows = rowsOf(table, shown)
    const relations = chosen === null ? null : relationsOf(table, shown, chosen)
    return {
      events: shown.map((place, at) => ({
        ...this.describer.show(place),
        row: rows[at]!,
        ...(relations !== null && { relation: relations[at]! }),
      })),
      hasEarlier: earlier.length > SHOWN_AROUND,
      hasLater: later.length > SHOWN_AROUND,
    }
  }

  /** @returns null while there are no events */
  why(id: number): WhyAnswer | null {
    const { table, describer } = this
    const place = this.placeOf(id)
    if (place === null) return null
    const entry = table.entries[place]!
    const details = entry.type === 'packet' ? dissectEntry(entry).fields : []
    return {
      event: describer.show(place),
      summary: describer.show(place).text,
      details,
      causes: new CauseFinder(table, describer).causesOf(place),
    }
  }

  /** @param id - the newest event by default */
  moment(id?: number): Moment {
    const us = this.usOf(id)
    return { seconds: this.describer.secondsOf(us), ...this.moments.at(id ?? Number.POSITIVE_INFINITY, us) }
  }

  plumbing(node: string, id?: number): PlumbingAnswer {
    return this.moments.plumbingAt(node, this.usOf(id))
  }

  private usOf(id: number | undefined): number {
    return this.table.entries[this.placeOf(id) ?? -1]?.us ?? this.describer.endUs
  }

  /** The place of the kept event that is nearest to an id. */
  private placeOf(id: number | undefined): number | null {
    const { first, length } = this.table
    return id === undefined || length === 0 ? null : Math.min(length - 1, Math.max(0, id - first))
  }
}
