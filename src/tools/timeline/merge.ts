/** Merges the entries of several nodes, which arrive in batches and with delays, into one order. */

import type { EntrySink, PacketEntry, TimelineEntry } from '../../node/watch/entries.ts'
import { RecentMap } from '../../stack/base/bounded-map.ts'
import { EventTable, HEAD_BYTES_MAX } from './event-table.ts'
import { PacketHead } from './packet/head.ts'
import { SentPackets } from './sent-packets.ts'
import { StringTable } from './string-table.ts'

/** Longest wait for the batch of a node whose packet another node has reported as received, in µs. */
const LATE_US = 1_000_000
/** Most entries that wait. With more, all are passed on. */
const WAITING_MAX = 200_000
const ADDRESSES_MAX = 4_096
const NODES_MAX = 2_048

const SAMPLES: ReadonlySet<TimelineEntry['type']> = new Set(['counts', 'connection', 'queue'])

/** The entries of one node. */
interface Reporter {
  readonly lane: number
  /** Its oldest and newest entries that wait. */
  first: PendingEntry | null
  last: PendingEntry | null
  latestUs: number
  /** The corrected stamp of its last entry that was passed on. */
  passedUs: number
  /** True while one of its receipts waits for the entries of other nodes to be passed on. */
  isBlocked: boolean
}

interface PendingEntry {
  readonly entry: TimelineEntry
  readonly reporter: Reporter
  /** Its stamp, or a later one of an earlier entry of its node. */
  readonly us: number
  readonly received: PacketHead | null
  /** Id among the sendings; -1 for other entries. */
  readonly id: number
  next: PendingEntry | null
  isPassed: boolean
}

function decodeHead({ head, bytes }: PacketEntry): PacketHead {
  const { buffer, byteOffset, length } = Buffer.from(head, 'base64')
  return new PacketHead(new Uint8Array(buffer, byteOffset, Math.min(length, HEAD_BYTES_MAX)), bytes)
}

/**
 * The order is that of the stamps, except that the entries of a node keep their order, and that a packet's sending
 * stands before its receipt. Stamps are not changed, unless `correctsClockSkew` asks for it.
 */
export class EntryMerger {
  private waiting: PendingEntry[] = []
  private readonly sink: EntrySink
  private readonly correctsClockSkew: boolean
  private readonly nodes = new StringTable()
  private readonly reporters: Reporter[] = []
  /** The node that first sent from an address. */
  private readonly sources = new RecentMap<string, Reporter>(ADDRESSES_MAX)
  private readonly sent = new EventTable(WAITING_MAX * 2)
  private readonly sentPackets = new SentPackets(this.sent)
  private readonly pendingSends = new Map<number, PendingEntry>()

  /** @param correctsClockSkew - for stamps from several clocks: raises each one that would contradict the order */
  constructor(sink: EntrySink, { correctsClockSkew = false } = {}) {
    this.sink = sink
    this.correctsClockSkew = correctsClockSkew
  }

  readonly take: EntrySink = entries => {
    for (const entry of entries) this.enqueue(entry)
    if (this.waiting.length > WAITING_MAX) this.release(Number.POSITIVE_INFINITY)
  }

  /**
   * Passes on all entries up to a time, by which every node should have reported. It stops earlier at a packet from a
   * node whose report is late, for a second at most. `Infinity` passes on all.
   */
  release(untilUs: number): void {
    const passed: TimelineEntry[] = []
    for (const one of this.waiting.sort((a, b) => a.us - b.us)) {
      if (one.us > untilUs || (one.us + LATE_US > untilUs && this.lacksSend(one))) break
      this.emitUpTo(one, passed)
    }
    this.waiting = this.waiting.filter(({ isPassed }) => !isPassed)
    if (passed.length > 0) this.sink(passed)
  }

  private enqueue(entry: TimelineEntry): void {
    const name = 'node' in entry && !SAMPLES.has(entry.type) ? entry.node : ''
    const lane =
      this.nodes.texts.length < NODES_MAX ? this.nodes.intern(name) : Math.max(0, this.nodes.find(name))
    this.reporters[lane] ??= {
      lane,
      first: null,
      last: null,
      latestUs: entry.us,
      passedUs: entry.us,
      isBlocked: false,
    }
    const reporter = this.reporters[lane]
    // Faults, findings and samples have several sources, so only their stamps order them.
    const us = lane === 0 ? entry.us : Math.max(entry.us, reporter.latestUs)
    const isSent = entry.type === 'packet' && entry.isSent
    const id = isSent ? this.addSend(entry, reporter, us) : -1
    const one: PendingEntry = {
      entry,
      reporter,
      us,
      id,
      received: entry.type === 'packet' && !isSent ? decodeHead(entry) : null,
      next: null,
      isPassed: false,
    }
    this.waiting.push(one)
    if (id >= 0) this.pendingSends.set(id, one)
    if (lane === 0) return
    if (reporter.first === null) reporter.first = one
    else reporter.last!.next = one
    reporter.last = one
    reporter.latestUs = us
  }

  private addSend(entry: PacketEntry, reporter: Reporter, us: number): number {
    const index = this.sent.addPacket(us, reporter.lane, entry)
    const head = this.sent.headAt(index)
    this.sent.columns.size[index] = head.size
    this.sentPackets.add(index, head)
    const { source } = head
    this.sources.set(source, this.sources.get(source) ?? reporter)
    return this.sent.first + index
  }

  /** @returns the id of the sending of a received packet; -1 for none */
  private findSend({ received, reporter, us }: PendingEntry): number {
    if (received === null) return -1
    const found =
      this.sentPackets.findByBytes(received, reporter.lane, us) ??
      this.sentPackets.findBySequence(received, us)
    return found === null ? -1 : this.sent.first + found.index
  }

  private lacksSend(one: PendingEntry): boolean {
    const source = one.received === null || one.isPassed ? undefined : this.sources.get(one.received.source)
    return (
      source !== undefined && source.latestUs <= one.us && source !== one.reporter && this.findSend(one) < 0
    )
  }

  /** Passes on an entry, after all that must precede it. The recursion visits each node at most once. */
  private emitUpTo(wanted: PendingEntry, passed: TimelineEntry[]): void {
    const { reporter } = wanted
    // Only entries that contradict each other lead back to a node that is blocked.
    if (reporter.isBlocked) return
    reporter.isBlocked = true
    while (!wanted.isPassed) {
      const one = reporter.first ?? wanted
      const sendingId = this.findSend(one)
      const sending = this.pendingSends.get(sendingId)
      if (sending !== undefined) this.emitUpTo(sending, passed)
      passed.push(this.correctsClockSkew ? this.corrected(one, sendingId) : one.entry)
      one.isPassed = true
      reporter.first = one.next
      this.pendingSends.delete(one.id)
    }
    reporter.isBlocked = false
  }

  /** @returns the entry, no earlier than its node's previous entry and than the sending that it received */
  private corrected({ entry, reporter, id }: PendingEntry, sendingId: number): TimelineEntry {
    if (reporter.lane === 0) return entry
    const { first, columns } = this.sent
    const us = Math.max(
      entry.us,
      reporter.passedUs,
      sendingId < 0 ? entry.us : columns.us[sendingId - first]!,
    )
    reporter.passedUs = us
    if (id >= first) columns.us[id - first] = us
    return us === entry.us ? entry : { ...entry, us }
  }
}
