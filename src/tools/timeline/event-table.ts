/**
 * The events of a timeline, in an order that no message contradicts. They are kept in typed columns, which scans read
 * and the garbage collector does not. A column is indexed by place, which is an event's id minus `first`.
 */

import type { EventEntry, MarkEntry, PacketEntry } from '../../node/watch/entries.ts'
import { MARK_KINDS, type Mark } from '../../stack/base/mark.ts'
import type { EventKind } from './api-types.ts'
import { PacketHead } from './packet/head.ts'
import { StringTable } from './string-table.ts'

export const EVENT_KINDS: readonly EventKind[] = [...MARK_KINDS, 'packet', 'fault', 'finding', 'gap']
export const CALL = EVENT_KINDS.indexOf('call')
export const LINK = EVENT_KINDS.indexOf('link')
/** The kinds before this one are those of marks. */
export const PACKET = EVENT_KINDS.indexOf('packet')
export const FAULT = EVENT_KINDS.indexOf('fault')
export const GAP = EVENT_KINDS.indexOf('gap')

/** Most events that are kept. When the table is full, the oldest quarter goes. */
export const EVENTS_MAX = 1_500_000
/** Most bytes of heads and texts that are kept for each event, on average. */
const BODY_BYTES_MEAN = 256
/** Size of the blocks in which heads and texts lie, and so the most that one event may have. */
const BODY_BYTES_MAX = 65_535
/** Most bytes that are kept of a packet. */
export const HEAD_BYTES_MAX = 2_048
const INITIAL_CAPACITY = 256
/** Places that a search skips at once if they have no event of a kind that it seeks. */
export const SKIP_SPAN = 256

/** Bits of the column `flags`. */
export const SENT = 1
export const BARE_ACK = 2
/** A sent packet that a node received, or one of its identical copies. */
export const MAY_HAVE_ARRIVED = 4
/** A sent TCP segment whose sequence numbers the node has all sent before. */
export const REPEATED = 8
/** A sent packet whose source address is not the node's own. */
export const FORWARDED = 16
/** A received packet that was sent more than once. It follows from the first sending, whichever one arrived. */
export const SENT_REPEATEDLY = 32
export const HAS_PAYLOAD = 64

/** A mark without the fields that the columns have. `causes` has the ids of the marks that its `because` names. */
export interface StoredMark {
  readonly type: 'mark'
  readonly text: string
  readonly name: Mark['name']
  readonly causes: readonly number[]
  readonly misses: Mark['misses']
  readonly role: Mark['role']
  readonly term: Mark['term']
}

/** An event other than a packet. */
export type KeptEntry = Exclude<EventEntry, PacketEntry | MarkEntry> | StoredMark

const decoder = new TextDecoder()

/** True if the JSON of an event fits into a block. A character takes three bytes at most. */
export const fitsBlock = (json: string): boolean =>
  json.length * 3 < BODY_BYTES_MAX || Buffer.byteLength(json) < BODY_BYTES_MAX

/** A distance leads back to an earlier event; 0 is none. */
const makeColumns = (capacity: number) => ({
  us: new Float64Array(capacity),
  lane: new Uint16Array(capacity),
  kind: new Uint8Array(capacity),
  flags: new Uint8Array(capacity),
  /** The connection of a packet, or the key of another event, among the table's `texts`. */
  subject: new Int32Array(capacity),
  /** Distance to the event of another node from which a message led here. */
  from: new Int32Array(capacity),
  /** Position of a packet's head, or of another event's JSON, among all bytes that were ever kept. */
  body: new Float64Array(capacity),
  bodyBytes: new Uint16Array(capacity),
  /** Number of the bulk transfer to which a packet or a gap belongs; 0 for none. */
  transfer: new Int32Array(capacity),
  // The rest is for packets.
  size: new Int32Array(capacity),
  /** The interface, among `texts`. */
  link: new Int32Array(capacity),
  /** Lane of the destination of a sent packet, or of the source of a received one; 0 if that is no node. */
  peer: new Uint16Array(capacity),
  /** Distance from a reply to its remote procedure call. */
  call: new Int32Array(capacity),
  /** Distance from a packet that is passed on to a sending of the node that made it: its own, or a later one. */
  origin: new Int32Array(capacity),
  /** Distances to the previous sending with the same hash, and to that with sequence numbers of the same flow. */
  sameHash: new Int32Array(capacity),
  sameFlow: new Int32Array(capacity),
})

export type EventColumns = ReturnType<typeof makeColumns>

/** The place to which a column of distances leads; -1 for none, and for an event that is no longer kept. */
export function follow(distances: Int32Array, index: number): number {
  const distance = distances[index]!
  return distance === 0 || distance > index ? -1 : index - distance
}

export class EventTable {
  first = 0
  length = 0
  /** Adding an event may replace the columns and the texts, and move all places. */
  columns = makeColumns(INITIAL_CAPACITY)
  texts = new StringTable()
  /** The kinds of which there have been events, one bit for each. */
  kindBits = 0
  /** The same for each {@link SKIP_SPAN} of places. */
  readonly spanKinds: Int32Array
  private readonly blocks: ArrayBuffer[] = []
  /** The last of the blocks, for writing. */
  private writer = Buffer.alloc(0)
  private firstBlock = 0
  private bodyEnd = 0
  private readonly capacity: number

  constructor(capacity = EVENTS_MAX) {
    this.capacity = capacity
    this.spanKinds = new Int32Array(Math.ceil(capacity / SKIP_SPAN))
  }

  /** @returns the place; its other columns are 0 */
  addPacket(us: number, lane: number, { head, bytes }: PacketEntry): number {
    const index = this.add(us, lane, PACKET)
    this.storeBody(index, head, 'base64', Math.min(head.length, HEAD_BYTES_MAX))
    this.columns.size[index] = bytes
    return index
  }

  /** @param json - of a {@link KeptEntry}; it must pass {@link fitsBlock} @returns the place */
  addEntry(us: number, lane: number, kind: number, key: string, json: string): number {
    const index = this.add(us, lane, kind)
    this.storeBody(index, json, 'utf8', Math.min(json.length * 3, BODY_BYTES_MAX - 1))
    if (key !== '') this.columns.subject[index] = this.texts.intern(key)
    return index
  }

  private add(us: number, lane: number, kind: number): number {
    const storedBytes = this.length === 0 ? 0 : this.bodyEnd - this.columns.body[0]!
    if (this.length >= this.capacity || storedBytes > this.capacity * BODY_BYTES_MEAN)
      this.evict(Math.ceil(this.length / 4))
    if (this.length === this.columns.us.length) this.moveColumns(Math.min(this.capacity, this.length * 2), 0)
    const { columns } = this
    const index = this.length++
    columns.us[index] = us
    columns.lane[index] = lane
    columns.kind[index] = kind
    this.noteKind(index)
    return index
  }

  has(index: number, flag: number): boolean {
    return (this.columns.flags[index]! & flag) !== 0
  }

  setFlag(index: number, flag: number): void {
    this.columns.flags[index]! |= flag
  }

  /** The place of the event that sent to the one at `index`; -1 for none. */
  senderOf(index: number): number {
    return follow(this.columns.from, index)
  }

  /** @param index - of a packet */
  headAt(index: number): PacketHead {
    return new PacketHead(this.bodyAt(index), this.columns.size[index]!)
  }

  /** @returns null for a packet */
  entryAt(index: number): KeptEntry | null {
    return this.columns.kind[index] === PACKET ? null : JSON.parse(decoder.decode(this.bodyAt(index)))
  }

  /** @returns null for another event, and for the place -1 */
  markAt(index: number): StoredMark | null {
    return this.columns.kind[index]! < PACKET ? (this.entryAt(index) as StoredMark) : null
  }

  private noteKind(index: number): void {
    const bit = 1 << this.columns.kind[index]!
    this.kindBits |= bit
    this.spanKinds[Math.floor(index / SKIP_SPAN)]! |= bit
  }

  private bodyAt(index: number): Uint8Array {
    const position = this.columns.body[index]!
    const number = Math.floor(position / BODY_BYTES_MAX)
    const at = position - number * BODY_BYTES_MAX
    return new Uint8Array(this.blocks[number - this.firstBlock]!, at, this.columns.bodyBytes[index]!)
  }

  private storeBody(index: number, body: string, encoding: 'base64' | 'utf8', bytesMax: number): void {
    let blocksEnd = (this.firstBlock + this.blocks.length) * BODY_BYTES_MAX
    if (this.bodyEnd + bytesMax >= blocksEnd) {
      const buffer = new ArrayBuffer(BODY_BYTES_MAX)
      this.blocks.push(buffer)
      this.writer = Buffer.from(buffer)
      this.bodyEnd = blocksEnd
      blocksEnd += BODY_BYTES_MAX
    }
    const bytes = this.writer.write(body, BODY_BYTES_MAX - (blocksEnd - this.bodyEnd), bytesMax, encoding)
    this.columns.body[index] = this.bodyEnd
    this.columns.bodyBytes[index] = bytes
    this.bodyEnd += bytes
  }

  private moveColumns(capacity: number, start: number): void {
    const moved = makeColumns(capacity)
    for (const name of Object.keys(moved) as (keyof EventColumns)[])
      moved[name].set(this.columns[name].subarray(start, this.length))
    this.columns = moved
  }

  private evict(count: number): void {
    const unused = Math.floor(this.columns.body[count - 1]! / BODY_BYTES_MAX) - this.firstBlock
    this.blocks.splice(0, unused)
    this.firstBlock += unused
    this.moveColumns(this.columns.us.length, count)
    this.first += count
    this.length -= count
    this.spanKinds.fill(0)
    for (let index = 0; index < this.length; index++) this.noteKind(index)
    const { texts } = this.texts
    const renumbered = new Int32Array(texts.length).fill(-1)
    this.texts = new StringTable()
    for (const column of [this.columns.subject, this.columns.link])
      for (let index = 0; index < this.length; index++) {
        const old = column[index]!
        if (renumbered[old] === -1) renumbered[old] = this.texts.intern(texts[old]!)
        column[index] = renumbered[old]!
      }
  }
}
