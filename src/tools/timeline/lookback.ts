/** Searches among the events around one. All searches for one question share a bound. */
import { type EventTable, HAS_PAYLOAD, PACKET, SENT } from './event-table.ts'
import { isSamePacket } from './sent-packets.ts'

/** Most events that one search looks at, and that all of them do. */
const SEARCH_STEPS_MAX = 300_000
const STEPS_MAX = 600_000
/** Most events that a search for all returns. */
const RESULTS_MAX = 10_000

type IndexPredicate = (index: number) => boolean

export class Lookback {
  private readonly table: EventTable
  private stepsLeft = STEPS_MAX

  constructor(table: EventTable) {
    this.table = table
  }

  /** The latest place between two others that passes a test; -1 for none. */
  latest(before: number, after: number, test: IndexPredicate): number {
    const end = Math.max(after, before - 1 - Math.min(SEARCH_STEPS_MAX, this.stepsLeft))
    let index = before - 1
    while (index > end && !test(index)) index--
    this.stepsLeft -= before - 1 - index
    return index > end ? index : -1
  }

  /** As {@link latest}, among the events since a time. */
  since(before: number, sinceUs: number, test: IndexPredicate): number {
    const { us } = this.table.columns
    const index = this.latest(before, -1, at => us[at]! < sinceUs || test(at))
    return index >= 0 && us[index]! >= sinceUs ? index : -1
  }

  /** As {@link latest}, with a dear test, which at most `count` candidates take. */
  read(
    before: number,
    after: number,
    isCandidate: IndexPredicate,
    test: IndexPredicate,
    count: number,
  ): number {
    let left = count
    const index = this.latest(before, after, at => isCandidate(at) && (--left < 0 || test(at)))
    return left < 0 ? -1 : index
  }

  /** The first place after one that passes a test, up to a time; -1 for none. */
  next(after: number, untilUs: number, test: IndexPredicate): number {
    const { columns, length } = this.table
    const end = Math.min(length, after + 1 + Math.min(SEARCH_STEPS_MAX, this.stepsLeft))
    let index = after + 1
    while (index < end && columns.us[index]! <= untilUs && !test(index)) index++
    this.stepsLeft -= index - after - 1
    return index < end && columns.us[index]! <= untilUs ? index : -1
  }

  /** All places between two others that pass a test, the latest first. */
  all(before: number, after: number, test: IndexPredicate, most = RESULTS_MAX): number[] {
    const indexes: number[] = []
    this.latest(before, after, index => test(index) && indexes.push(index) === most)
    return indexes
  }

  /** @param direction - `SENT`, or 0 for a received packet */
  isPacket(index: number, lane: number, direction: number): boolean {
    const { columns } = this.table
    return (
      columns.lane[index] === lane &&
      columns.kind[index] === PACKET &&
      (columns.flags[index]! & SENT) === direction
    )
  }

  /** True for a packet between two nodes that has a payload. */
  isData(index: number, lane: number, peer: number, direction: number): boolean {
    const { table } = this
    return (
      this.isPacket(index, lane, direction) &&
      table.columns.peer[index] === peer &&
      table.has(index, HAS_PAYLOAD)
    )
  }

  /** The sending of a received packet at the node that made it, also behind routers; -1 if it is not known. */
  originOf(receipt: number, lane: number): number {
    const { table } = this
    const { subject, lane: lanes } = table.columns
    let sending = table.senderOf(receipt)
    while (sending >= 0 && lanes[sending] !== lane) {
      const [router, head] = [lanes[sending]!, table.headAt(sending)]
      const isSame = (at: number): boolean =>
        subject[at] === subject[receipt] &&
        this.isPacket(at, router, 0) &&
        isSamePacket(table.headAt(at), head)
      const passed = this.latest(sending, -1, isSame)
      sending = passed < 0 ? -1 : table.senderOf(passed)
    }
    return sending
  }
}
