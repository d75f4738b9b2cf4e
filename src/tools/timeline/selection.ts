/** Chooses the events that the page shows. A search may pass all events, so its loop reads only tables of numbers. */
import type { EventFilter } from './answers.ts'
import { BARE_ACK, EVENT_KINDS, type EventTable, FAULT, GAP, PACKET, STRETCH } from './event-table.ts'

/** Bits that a subject has, and of which a kind needs one. A subject without any has not been looked at. */
const ANY = 1
const CONNECTION = 2
const KEY = 4

export class Selection {
  private readonly table: EventTable
  private readonly selected: number
  private readonly search: (subject: number) => void
  private readonly hiddenFlags: number
  private readonly hasLane: Uint8Array
  /** By kind; 0 for one that is hidden. */
  private readonly needs: Uint8Array
  private readonly kindBits: number
  private readonly subjects: Uint8Array

  /**
   * @param lanes - their names by number
   * @param selected - a place that passes in any case
   */
  constructor(table: EventTable, lanes: readonly string[], filter: EventFilter, selected: number) {
    const { kinds, nodes, connection, key, acks = true } = filter
    this.table = table
    this.selected = selected
    this.hiddenFlags = acks ? 0 : BARE_ACK
    const wanted = nodes && new Set(nodes)
    this.hasLane = Uint8Array.from(lanes, (name, lane) => Number(lane === 0 || (wanted?.has(name) ?? true)))
    this.needs = Uint8Array.from(EVENT_KINDS, (name, kind) => {
      if (kinds?.includes(name) === false) return 0
      if ((connection === undefined && key === undefined) || kind === FAULT || kind === GAP) return ANY
      // Only packets have a connection, and they have no key.
      return kind === PACKET ? (connection === undefined ? 0 : CONNECTION) : key === undefined ? 0 : KEY
    })
    this.kindBits = this.needs.reduce((bits, need, kind) => (need === 0 ? bits : bits | (1 << kind)), 0)
    this.subjects = new Uint8Array(table.texts.texts.length).fill(key === undefined ? ANY : 0)
    this.search = table.texts.searcher(key ?? '', this.subjects, ANY | KEY, ANY)
    const number = connection === undefined ? -1 : table.texts.find(connection)
    if (number >= 0) this.subjects[number] = this.bitsOf(number) | CONNECTION
  }

  /** Up to `count` matching places, from `start` on in the direction `step`. */
  collect(start: number, step: 1 | -1, count: number): number[] {
    const places: number[] = []
    const { length, stretchKinds } = this.table
    for (let place = start; place >= 0 && place < length && places.length < count; ) {
      const stretch = Math.floor(place / STRETCH)
      const end = step === 1 ? Math.min(length, (stretch + 1) * STRETCH) : stretch * STRETCH - 1
      if ((stretchKinds[stretch]! & this.kindBits) !== 0 || stretch === Math.floor(this.selected / STRETCH))
        this.scan(place, end, step, places)
      place = end
    }
    return places.slice(0, count)
  }

  private scan(start: number, end: number, step: number, places: number[]): void {
    const { selected, hiddenFlags, hasLane, needs, subjects } = this
    const { kind, lane, subject, flags } = this.table.columns
    for (let place = start; place !== end; place += step) {
      const need = hasLane[lane[place]!] === 0 ? 0 : needs[kind[place]!]!
      const number = subject[place]!
      const matches =
        need !== 0 &&
        ((subjects[number]! || this.bitsOf(number)) & need) !== 0 &&
        (flags[place]! & hiddenFlags) === 0
      if (matches || place === selected) places.push(place)
    }
  }

  private bitsOf(number: number): number {
    if (this.subjects[number] === 0) this.search(number)
    return this.subjects[number]!
  }
}
