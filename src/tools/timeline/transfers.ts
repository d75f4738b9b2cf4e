/**
 * Finds bulk transfers: runs of large TCP segments in one direction of a connection. Their packets at every node on the
 * way, their acknowledgements and the gaps among them get the transfer's number, so that the page can show one row.
 * A bulk transfer is 32 KiB or more of large TCP segments in one direction. At most four are expanded at once.
 */
import { RecentMap } from '../../stack/base/bounded-map.ts'
import { SYN } from '../../stack/base/wire.ts'
import type { TransferView } from './api-types.ts'
import { type EventTable, FORWARDED, REPEATED, SENT } from './event-table.ts'
import type { Lanes } from './lanes.ts'
import type { PacketHead } from './packet/head.ts'

/** Least payload of a large segment, in bytes: TCP's default MSS without the room for options. */
const LARGE_BYTES = 496
/** Bytes and events from which a run is a bulk transfer. */
const [BULK_BYTES, BULK_EVENTS] = [32_768, 16]
/** Events from which a run is one whatever its bytes. */
const PENDING_MAX = 512
/** Pause after which new data begins another transfer, in µs. */
const IDLE_US = 5_000_000
/** Most connections that are followed, and most transfers that are kept. Older ones show as packets again. */
const TRACKED_MAX = 4_096
/** Most runs to which one gap is attributed. */
const PASSING_MAX = 256

interface SegmentRun {
  /** 0 until the run is a bulk transfer. Until then, `pending` has the ids of its events. */
  number: number
  readonly pending: number[]
  readonly from: string
  readonly to: string
  readonly firstId: number
  readonly firstUs: number
  lastId: number
  lastUs: number
  /** Sequence numbers after its highest byte, and after that of a large segment. */
  end: number
  largeEnd: number
  bytes: number
  /** Lane of the node that makes the segments; 0 while it has reported none. */
  sender: number
  /** Number of the retransmitted packets, by their payload's size. A GSO packet stands for several segments. */
  readonly resent: Map<number, number>
}

/** @returns the segment size with which an end of a connection sends; undefined if it was not sampled */
export type MssLookup = (from: string, to: string) => number | undefined

export class Transfers {
  private readonly table: EventTable
  private readonly lanes: Lanes
  private readonly mssOf: MssLookup
  /** The latest run of each direction, by connection. */
  private readonly runs = new RecentMap<string, (SegmentRun | undefined)[]>(TRACKED_MAX)
  private readonly bulk = new Map<number, SegmentRun>()
  /** The latest runs that have passed each lane, and those whose events a gap may have held. */
  private readonly passing: Set<SegmentRun>[]
  private readonly incomplete = new WeakSet<SegmentRun>()
  private count = 0

  constructor(table: EventTable, lanes: Lanes, mssOf: MssLookup) {
    this.mssOf = mssOf
    this.table = table
    this.lanes = lanes
    this.passing = lanes.names.map(() => new Set())
  }

  /** Notes the TCP segment that was just added to the table, with its flags. */
  addSegment(index: number, head: PacketHead): void {
    const { columns, texts } = this.table
    const connection = texts.texts[columns.subject[index]!]!
    const isLarge = head.payloadBytes >= LARGE_BYTES
    const runs = this.runs.get(connection) ?? (isLarge ? [] : undefined)
    if (runs === undefined) return
    if (head.flags & SYN) return void runs.splice(0)
    const { sourcePort, destinationPort, sequence } = head
    const direction = Number(
      sourcePort === destinationPort ? head.source < head.destination : sourcePort < destinationPort,
    )
    const back = runs[1 - direction]
    if (head.isBareAck && back && ((head.acknowledgment - back.end) | 0) <= 0) this.join(back, index)
    if (head.payloadBytes === 0) return
    // Calls with their replies are a conversation, whose messages stay in view.
    if (!isLarge && back?.number === 0) runs[1 - direction] = undefined
    let run = runs[direction]
    if (run && columns.us[index]! - run.lastUs > IDLE_US && ((sequence - run.end) | 0) >= 0) run = undefined
    if (run === undefined && isLarge) run = runs[direction] = this.begin(index, head)
    if (run === undefined || (!isLarge && ((sequence - run.largeEnd) | 0) > 0)) return
    this.runs.set(connection, runs)
    this.addData(run, index, head)
  }

  addGap(index: number): void {
    const { lane, us } = this.table.columns
    const passing = this.passing[lane[index]!]!
    for (const run of passing)
      if (us[index]! - run.lastUs > IDLE_US) passing.delete(run)
      else {
        this.incomplete.add(run)
        this.join(run, index)
      }
  }

  /** The places of a transfer's first and last event that are kept; null for an unknown transfer. */
  spanOf(number: number): readonly [first: number, last: number] | null {
    const [run, { first }] = [this.bulk.get(number), this.table]
    return run === undefined || run.lastId < first
      ? null
      : [Math.max(0, run.firstId - first), run.lastId - first]
  }

  /** The transfers that are under way at a place, which is -1 for none. */
  activeAt(index: number): number[] {
    const [id, us] = [this.table.first + index, this.table.columns.us[index] ?? Number.POSITIVE_INFINITY]
    return [...this.bulk.values()].flatMap(run =>
      run.firstId < id && us - run.lastUs < IDLE_US ? run.number : [],
    )
  }

  /** @param number - of a known transfer */
  describe(number: number): TransferView {
    const run = this.bulk.get(number)!
    const { from, to, bytes } = run
    const mss = this.mssOf(from, to)
    let retransmissions = 0
    for (const [size, packets] of run.resent) retransmissions += packets * (mss ? Math.ceil(size / mss) : 1)
    const hasGaps = run.sender === 0 || this.incomplete.has(run)
    return { number, from, to, bytes, retransmissions, hasGaps, seconds: (run.lastUs - run.firstUs) / 1e6 }
  }

  /** The id of a known transfer's first retransmission after a place; null for none. */
  retransmissionAfter(number: number, after: number): number | null {
    const [{ table }, { sender }, [first, last]] = [this, this.bulk.get(number)!, this.spanOf(number)!]
    const { transfer, lane } = table.columns
    for (let index = Math.max(first, after + 1); index <= last; index++)
      if (table.has(index, REPEATED) && transfer[index] === number && lane[index] === sender)
        return table.first + index
    return null
  }

  private begin(index: number, head: PacketHead): SegmentRun {
    const [id, us] = [this.table.first + index, this.table.columns.us[index]!]
    return {
      number: 0,
      pending: [],
      from: `${this.lanes.nameOf(head.source)}:${head.sourcePort}`,
      to: `${this.lanes.nameOf(head.destination)}:${head.destinationPort}`,
      firstId: id,
      firstUs: us,
      lastId: id,
      lastUs: us,
      end: head.sequence,
      largeEnd: head.sequence,
      bytes: 0,
      sender: 0,
      resent: new Map(),
    }
  }

  private addData(run: SegmentRun, index: number, { sequence, payloadBytes }: PacketHead): void {
    const { table } = this
    const lane = table.columns.lane[index]!
    // Sequence numbers count each byte once, however many nodes report it, and also count those in a gap.
    const gained = Math.max(0, (sequence + payloadBytes - run.end) | 0)
    run.bytes += gained
    run.end = (run.end + gained) | 0
    if (gained > 0 && payloadBytes >= LARGE_BYTES) run.largeEnd = run.end
    if (table.has(index, SENT) && !table.has(index, FORWARDED)) run.sender ||= lane
    if (lane === run.sender && table.has(index, REPEATED))
      run.resent.set(payloadBytes, (run.resent.get(payloadBytes) ?? 0) + 1)
    run.lastUs = Math.max(run.lastUs, table.columns.us[index]!)
    const passing = this.passing[lane]!
    if (passing.add(run).size > PASSING_MAX) passing.delete(passing.values().next().value!)
    this.join(run, index)
  }

  private join(run: SegmentRun, index: number): void {
    const { first, columns } = this.table
    run.lastId = first + index
    if (run.number !== 0) return void (columns.transfer[index] = run.number)
    if (run.pending.push(run.lastId) < (run.bytes < BULK_BYTES ? PENDING_MAX : BULK_EVENTS)) return
    run.number = ++this.count
    this.bulk.set(run.number, run).delete(run.number - TRACKED_MAX)
    for (const id of run.pending.splice(0)) if (id >= first) columns.transfer[id - first] = run.number
  }
}
