/** The events of a timeline, in an order that no message contradicts. Scans read the typed columns. */
import { MARK_KINDS } from '../base/mark.ts'
import type { EventKind } from './answers.ts'
import type { EventEntry } from './entries.ts'

export const EVENT_KINDS: readonly EventKind[] = [...MARK_KINDS, 'packet', 'fault', 'finding', 'gap']

/** Most events that are kept. When the table is full, the oldest quarter goes. */
export const EVENTS_MAX = 1_500_000

/** Numbers for texts that many events share. 0 is the empty text. */
export class TextNumbers {
  readonly texts: string[] = ['']
  private readonly numbers = new Map<string, number>([['', 0]])

  numberOf(text: string): number {
    let number = this.numbers.get(text)
    if (number === undefined) this.numbers.set(text, (number = this.texts.push(text) - 1))
    return number
  }

  /** @returns -1 for a text that no event has */
  find(text: string): number {
    return this.numbers.get(text) ?? -1
  }
}

/** Columns are indexed by place, which is an event's id minus `first`. */
export class EventTable {
  first = 0
  readonly entries: EventEntry[] = []
  readonly kinds = new Set<EventKind>()
  readonly lanes = new TextNumbers()
  /** Connections of packets, and keys of other events. */
  readonly subjects = new TextNumbers()
  readonly lane: Uint16Array
  readonly kind: Uint8Array
  readonly subject: Int32Array
  /** Distance back to the event of another node from which a message led here; 0 for none. */
  readonly from: Int32Array
  /** 1 for a sent packet that a node received. */
  readonly hasArrived: Uint8Array
  private readonly capacity: number

  constructor(capacity = EVENTS_MAX) {
    this.capacity = capacity
    this.lane = new Uint16Array(capacity)
    this.kind = new Uint8Array(capacity)
    this.subject = new Int32Array(capacity)
    this.from = new Int32Array(capacity)
    this.hasArrived = new Uint8Array(capacity)
  }

  get length(): number {
    return this.entries.length
  }

  /** @param from - id of the sending event, or -1 @returns the id */
  add(entry: EventEntry, lane: string, kind: EventKind, subject: string, from: number): number {
    if (this.length === this.capacity) this.forget(this.capacity >> 2)
    const place = this.entries.push(entry) - 1
    const id = this.first + place
    this.lane[place] = this.lanes.numberOf(lane)
    this.kinds.add(kind)
    this.kind[place] = EVENT_KINDS.indexOf(kind)
    this.subject[place] = this.subjects.numberOf(subject)
    this.from[place] = from < this.first ? 0 : id - from
    this.hasArrived[place] = 0
    if (from >= this.first) this.hasArrived[from - this.first] = 1
    return id
  }

  /** The place of the event that sent to the one at `place`; -1 for none. */
  senderOf(place: number): number {
    const distance = this.from[place]!
    return distance === 0 || distance > place ? -1 : place - distance
  }

  laneOf(place: number): string {
    return this.lanes.texts[this.lane[place]!]!
  }

  private forget(count: number): void {
    this.entries.splice(0, count)
    for (const column of [this.lane, this.kind, this.subject, this.from, this.hasArrived])
      column.copyWithin(0, count)
    this.first += count
  }
}
