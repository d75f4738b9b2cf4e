/** Chooses the events that the page shows. A search may pass all events, so its loop reads only tables of numbers. */
import type { EventFilter, PinnedTransfer, PlacedEvent } from './api-types.ts'
import { BARE_ACK, EVENT_KINDS, type EventTable, FAULT, GAP, PACKET, SKIP_SPAN } from './event-table.ts'
import type { Transfers } from './transfers.ts'

/** Bits that a subject has, and of which a kind needs one. A subject without any has not been looked at. */
const ANY = 1
const CONNECTION = 2
const KEY = 4
/** Events below the row of a running transfer from which it is pinned, and most transfers that are pinned. */
const [PINNED_AFTER, PINNED_MAX] = [8, 4]

export class Selection {
  private readonly table: EventTable
  private readonly transfers: Transfers
  private readonly opened: EventFilter['opened']
  /** Results of {@link firstOf}, by transfer. */
  private readonly firsts: number[] = []
  private readonly selected: number
  private readonly search: (subject: number) => void
  private readonly hiddenFlags: number
  private readonly hasLane: Uint8Array
  /** By kind; 0 for one that is hidden. */
  private readonly requiredBits: Uint8Array
  private readonly kindBits: number
  private readonly subjects: Uint8Array

  /**
   * @param lanes - their names by number
   * @param selected - a place that passes in any case
   */
  constructor(
    table: EventTable,
    transfers: Transfers,
    lanes: readonly string[],
    filter: EventFilter,
    selected: number,
  ) {
    const { kinds, nodes, connection, key, acks = true } = filter
    this.table = table
    this.transfers = transfers
    this.opened = filter.opened
    this.selected = selected
    this.hiddenFlags = acks ? 0 : BARE_ACK
    const wanted = nodes && new Set(nodes)
    this.hasLane = Uint8Array.from(lanes, (name, lane) => Number(lane === 0 || (wanted?.has(name) ?? true)))
    this.requiredBits = Uint8Array.from(EVENT_KINDS, (name, kind) => {
      if (kinds?.includes(name) === false) return 0
      if ((connection === undefined && key === undefined) || kind === FAULT || kind === GAP) return ANY
      // Only packets have a connection, and they have no key.
      return kind === PACKET ? (connection === undefined ? 0 : CONNECTION) : key === undefined ? 0 : KEY
    })
    this.kindBits = this.requiredBits.reduce(
      (bits, required, kind) => (required === 0 ? bits : bits | (1 << kind)),
      0,
    )
    this.subjects = new Uint8Array(table.texts.texts.length).fill(key === undefined ? ANY : 0)
    this.search = table.texts.searcher(key ?? '', this.subjects, ANY | KEY, ANY)
    const number = connection === undefined ? -1 : table.texts.find(connection)
    if (number >= 0) this.subjects[number] = this.bitsOf(number) | CONNECTION
  }

  /** Up to `count` matching places, from `start` on in the direction `step`. */
  collect(start: number, step: 1 | -1, count: number): number[] {
    const indexes: number[] = []
    const { length, spanKinds: stretchKinds } = this.table
    for (let index = start; index >= 0 && index < length && indexes.length < count;) {
      const span = Math.floor(index / SKIP_SPAN)
      const end = step === 1 ? Math.min(length, (span + 1) * SKIP_SPAN) : span * SKIP_SPAN - 1
      if ((stretchKinds[span]! & this.kindBits) !== 0 || span === Math.floor(this.selected / SKIP_SPAN))
        this.scan(index, end, step, indexes)
      index = end
    }
    return indexes.slice(0, count)
  }

  /** The closed transfer for which the event at a place stands, if any. */
  transferAt(index: number): Pick<PlacedEvent, 'transfer'> {
    const number = this.table.columns.transfer[index]!
    const isRow = this.opened?.includes(number) === false && this.firstOf(number) === index
    return isRow ? { transfer: this.transfers.describe(number) } : {}
  }

  /** @param above - the shown places up to the one at which the page stands */
  pinnedTransfers(above: readonly number[]): PinnedTransfer[] {
    return [...new Set([...(this.opened ?? []), ...this.transfers.activeAt(above.at(-PINNED_AFTER) ?? -1)])]
      .filter(number => this.firstOf(number) >= 0)
      .slice(0, PINNED_MAX)
      .sort((a, b) => a - b)
      .map(number => ({
        ...this.transfers.describe(number),
        firstId: this.table.first + this.firstOf(number),
        retransmissionId: this.transfers.retransmissionAfter(number, this.selected),
      }))
  }

  private scan(start: number, end: number, step: number, indexes: number[]): void {
    const { selected, hasLane, requiredBits: needs } = this
    const { transfer, lane, kind } = this.table.columns
    for (let index = start; index !== end; index += step) {
      // The cheap tests come first.
      const isHidden =
        hasLane[lane[index]!] === 0 || needs[kind[index]!] === 0 || this.isFolded(index, transfer[index]!)
      if (index === selected || (!isHidden && this.matches(index))) indexes.push(index)
    }
  }

  private matches(index: number): boolean {
    const { kind, lane, subject, flags } = this.table.columns
    const required = this.hasLane[lane[index]!] === 0 ? 0 : this.requiredBits[kind[index]!]!
    return (
      required !== 0 &&
      (this.bitsOf(subject[index]!) & required) !== 0 &&
      (flags[index]! & this.hiddenFlags) === 0
    )
  }

  /** True if the row of a closed transfer stands for the event. */
  private isFolded(index: number, number: number): boolean {
    const { opened } = this
    if (number === 0 || opened === undefined) return false
    // A gap may have held packets of any transfer, so all gaps show while one is open.
    if (opened.length > 0 && (this.table.columns.kind[index] === GAP || opened.includes(number))) return false
    const first = this.firstOf(number)
    return first >= 0 && first !== index
  }

  /** The place of a transfer's first matching packet; -1 for none. */
  private firstOf(number: number): number {
    const known = this.firsts[number]
    if (known !== undefined) return known
    const { transfer, kind } = this.table.columns
    let [index, last] = this.transfers.spanOf(number) ?? [0, -1]
    while (index <= last && !(transfer[index] === number && kind[index] === PACKET && this.matches(index)))
      index++
    return (this.firsts[number] = index <= last ? index : -1)
  }

  private bitsOf(number: number): number {
    if (this.subjects[number] === 0) this.search(number)
    return this.subjects[number]!
  }
}
