/** All events of a lab on one axis. It takes entries, and answers the page's questions. */

import type { FaultEntry, FindingEntry, MarkEntry, Outline, TimelineEntry } from '../../node/watch/entries.ts'
import { pingKey } from '../../node/watch/ping-finding.ts'
import type {
  EventKind,
  EventView,
  Extent,
  Moment,
  PlumbingReply,
  RowsQuery,
  RowsReply,
  WhyReply,
} from './api-types.ts'
import { Conditions } from './conditions.ts'
import type { ConnectionsReply, PlotsReply, SecondsSpan } from './connection-api-types.ts'
import { ConnectionLog } from './connection-log.ts'
import { ConnectionReport } from './connection-report.ts'
import { Describer } from './describe.ts'
import { EVENT_KINDS, EventTable, fitsBlock, type KeptEntry, type StoredMark } from './event-table.ts'
import { Lanes } from './lanes.ts'
import { MarkNames } from './mark-names.ts'
import { buildMoment } from './moments.ts'
import { PacketLog } from './packet-log.ts'
import { assignRows, computeRelations } from './rows.ts'
import { Samples } from './samples.ts'
import { Selection } from './selection.ts'
import { SERIES_HEADER, TimeSeries } from './time-series.ts'
import { parseTraffic } from './traffic.ts'
import { explain } from './why.ts'

/** Events of an answer on each side of the one that is asked for. */
const CONTEXT_EVENTS = 100
const FINDINGS_SHOWN = 20
/** Longest text and key of an event, in characters. The rest is cut off. */
const TEXT_MAX = 2_000
const KEY_MAX = 256

export class Timeline {
  readonly outline: Outline
  private readonly table: EventTable
  private readonly lanes: Lanes
  private readonly packets: PacketLog
  private readonly describer: Describer
  private readonly conditions = new Conditions()
  private readonly samples = new Samples()
  private readonly connectionLog: ConnectionLog
  private readonly connectionReport: ConnectionReport
  private readonly markNames: MarkNames
  /** The findings that are shown as notices. */
  private findings: { readonly id: number; readonly key: string | undefined }[] = []
  private omitted = 0

  /** @param capacity - most events that are kept */
  constructor(outline: Outline, capacity?: number) {
    this.outline = outline
    this.table = new EventTable(capacity)
    this.lanes = new Lanes(outline)
    this.packets = new PacketLog(outline, this.table, this.lanes, (from, to) =>
      this.connectionLog.mssOf(from, to),
    )
    this.markNames = new MarkNames(this.table, (lane, other) => this.packets.latestFrom(lane, other))
    this.describer = new Describer(this.table, this.lanes, this.packets)
    this.connectionLog = new ConnectionLog(this.lanes)
    this.connectionReport = new ConnectionReport(outline, this.connectionLog, this.describer)
    // A link's own impairment is in force before the first event.
    for (const { name, impair: options } of outline.links)
      if (options !== null)
        this.conditions.addFault(-1, { type: 'fault', us: 0, action: 'impair', targets: [name], options })
  }

  /**
   * An entry of a node that the outline lacks counts as left out.
   * @param entries - in an order in which each message is sent before it arrives
   */
  add(entries: readonly TimelineEntry[]): void {
    const { describer } = this
    for (const entry of entries) {
      if (Number.isNaN(describer.startUs)) describer.startUs = entry.us
      describer.endUs = Math.max(describer.endUs, entry.us)
      if (entry.type === 'fault') this.addFault(entry)
      else if (entry.type === 'finding') this.addFinding(entry)
      else if (entry.type === 'tunnel') this.connectionLog.addTunnelLoss(entry)
      else this.addNodeEntry(entry, this.lanes.ofNode(entry.node))
    }
  }

  get extent(): Extent {
    const { table, describer, omitted: leftOut } = this
    const seconds = describer.secondsOf(describer.endUs)
    const kinds = EVENT_KINDS.filter((_, kind) => (table.kindBits >> kind) & 1)
    return { first: table.first, last: table.first + table.length - 1, seconds, leftOut, kinds }
  }

  latestFindings(): EventView[] {
    const { first } = this.table
    return this.findings.flatMap(({ id }) => (id < first ? [] : this.describer.describe(id - first)))
  }

  rows({ around, selected, count = CONTEXT_EVENTS, ...filter }: RowsQuery): RowsReply {
    const { table } = this
    const most = Math.min(count, CONTEXT_EVENTS)
    const { names } = this.lanes
    const selectedIndex = this.retainedIndexOf(selected)
    const selection = new Selection(table, this.packets.transfers, names, filter, selectedIndex ?? -1)
    const middle = this.indexOf(around) ?? table.length - 1
    const earlier = selection.collect(middle, -1, most + 1)
    const later = selection.collect(middle + 1, 1, most + 1)
    const visible = [...earlier.slice(0, most).reverse(), ...later.slice(0, most)]
    const rows = assignRows(table, names.length, visible)
    const relations =
      selectedIndex === null ? null : computeRelations(table, names.length, visible, selectedIndex)
    return {
      events: visible.map((index, at) => ({
        ...this.describer.describe(index),
        ...selection.transferAt(index),
        row: rows[at]!,
        ...(relations !== null && { relation: relations[at]! }),
      })),
      hasEarlier: earlier.length > most,
      hasLater: later.length > most,
      ...(filter.opened && {
        pinned: selection.pinnedTransfers(visible.filter(index => index <= (selectedIndex ?? middle))),
      }),
    }
  }

  /** @returns null for an event that is not kept */
  why(id: number): WhyReply | null {
    const { outline, table, lanes, conditions, describer, samples } = this
    const index = this.retainedIndexOf(id)
    return index === null ? null : explain({ outline, table, lanes, conditions, describer, samples }, index)
  }

  /** @param id - the newest event by default */
  moment(id?: number): Moment {
    const us = this.usOf(id)
    const { first, length } = this.table
    const conditions = this.conditions.at(first + (this.indexOf(id) ?? length))
    return {
      seconds: this.describer.secondsOf(us),
      ...buildMoment(this.outline, conditions, this.samples, us),
    }
  }

  plumbing(node: string, id?: number): PlumbingReply {
    return this.samples.plumbingAt(node, this.usOf(id))
  }

  connections(id?: number): ConnectionsReply {
    return this.connectionReport.list(this.usOf(id))
  }

  /** @param span - the connection's lifetime by default @returns null for a connection without samples */
  plots(name: string, id?: number, span?: SecondsSpan): PlotsReply | null {
    return this.connectionReport.plots(name, this.usOf(id), span)
  }

  /** The kept samples as CSV, in chunks. */
  *seriesCsv(): Generator<string> {
    const series = new TimeSeries(this.outline, this.describer.startUs)
    yield SERIES_HEADER
    for (const sample of this.connectionLog.allSamples()) yield series.formatRows(sample)
  }

  /** The id of the first event from a time on, or of the last one up to it; null for none. */
  eventAt(seconds: number, by: 1 | -1): number | null {
    const { first, length, columns } = this.table
    // Events are in the order of their causes, which is not quite that of their times.
    for (let index = by === 1 ? 0 : length - 1; index >= 0 && index < length; index += by)
      if (by * (this.describer.secondsOf(columns.us[index]!) - seconds) >= 0) return first + index
    return null
  }

  private addNodeEntry(entry: Extract<TimelineEntry, { node: string }>, lane: number): void {
    if (lane === 0) return void this.omitted++
    if (entry.type === 'connection') return this.connectionLog.add(entry)
    if (entry.type === 'queue') return this.connectionLog.addQueue(entry)
    if (entry.type === 'gap') this.packets.noteGap(lane, entry.us)
    // Counts may come from the kernel, so they do not show that the node is watched.
    else if (entry.type !== 'counts') this.packets.noteReport(lane, entry.us)
    switch (entry.type) {
      case 'packet':
        return this.packets.add(entry, lane)
      case 'mark':
        return this.addMark(entry, lane)
      case 'gap':
        this.omitted += entry.count
        if (this.store(entry.us, lane, 'gap', entry) >= 0)
          this.packets.transfers.addGap(this.table.length - 1)
        return
      case 'counts':
        return this.samples.addCounts(entry)
      case 'plumbing':
        return this.samples.addPlumbing(entry)
    }
  }

  private addMark(mark: MarkEntry, lane: number): void {
    const { table } = this
    const { name, misses, role, term } = mark
    const causes: number[] = []
    for (const one of mark.because ?? []) {
      const cause = this.markNames.find(one, lane)
      if (cause >= 0) causes.push(cause)
    }
    const stored: StoredMark = {
      type: 'mark',
      text: mark.text.slice(0, TEXT_MAX),
      name,
      causes,
      misses,
      role,
      term,
    }
    const id = this.store(mark.us, lane, mark.kind, stored, mark.key)
    if (id < 0) return
    const { first, columns } = table
    const from = causes.find(cause => cause >= first && columns.lane[cause - first] !== lane)
    if (from !== undefined) columns.from[id - first] = id - from
    if (name !== undefined) this.markNames.add(name, id)
    if (role !== undefined) this.conditions.addRole(id, mark.node, role, term)
  }

  private addFault(entry: FaultEntry): void {
    const [target = ''] = entry.action === 'partition' ? [] : entry.targets
    const lane =
      this.lanes.ofNode(target) || this.lanes.ofNode(parseTraffic(this.outline, target)?.node ?? '')
    const id = this.store(entry.us, lane, 'fault', entry)
    if (id < 0) return
    this.conditions.addFault(id, entry)
    this.connectionReport.addFault(entry)
    if (entry.action === 'start' || entry.action === 'restart') this.packets.noteStart(lane, entry.us)
    if (entry.action !== 'stop-ping') return
    const ended = pingKey(entry.targets[0]!, entry.targets[1]!)
    this.findings = this.findings.filter(({ key }) => key !== ended)
  }

  private addFinding({ key, ...finding }: FindingEntry): void {
    const id = this.store(
      finding.us,
      0,
      'finding',
      { ...finding, text: finding.text.slice(0, TEXT_MAX) },
      key,
    )
    if (this.findings.push({ id, key }) > FINDINGS_SHOWN) this.findings.shift()
  }

  /** @returns the id; -1 for an event that is too large, and is left out */
  private store(us: number, lane: number, kind: EventKind, entry: KeptEntry, key = ''): number {
    const json = JSON.stringify(entry)
    if (!fitsBlock(json)) {
      this.omitted++
      return -1
    }
    const index = this.table.addEntry(us, lane, EVENT_KINDS.indexOf(kind), key.slice(0, KEY_MAX), json)
    return this.table.first + index
  }

  private usOf(id: number | undefined): number {
    const index = this.indexOf(id)
    return index === null ? this.describer.endUs : this.table.columns.us[index]!
  }

  /** The place of the kept event that is nearest to an id. */
  private indexOf(id: number | undefined): number | null {
    const { first, length } = this.table
    return id === undefined || length === 0 ? null : Math.min(length - 1, Math.max(0, id - first))
  }

  private retainedIndexOf(id: number | undefined): number | null {
    const index = this.indexOf(id)
    return index !== null && this.table.first + index === id ? index : null
  }
}
