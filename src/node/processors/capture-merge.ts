/** Merges the chunks of a capture from all processors into one pcapng file, in the order of time. */
import type { CaptureSink } from '../../stack/module/capture/capture-options.ts'
import type { CaptureTotals } from '../../stack/module/capture/capture-recording.ts'
import {
  PCAPNG_INTERFACE,
  PCAPNG_PACKET,
  PCAPNG_SECTION,
  statisticsBlock,
} from '../../stack/module/capture/pcapng.ts'
import { type CaptureChunk, parseBlocks } from './capture-source.ts'

/** Positions in a packet's block. */
const TIME_OFFSET = 12
const CAPTURED_OFFSET = 20
/** Clock difference in µs above which the time of day is taken to have been set. */
const CLOCK_STEP_US = 1_000_000

/** One processor's answer. Every packet of its later answers is younger than `nowUs`. */
export interface CaptureReply {
  readonly nowUs: number
  readonly piece: CaptureChunk | null
}

export class CaptureMerge {
  readonly totals: CaptureTotals = { seen: 0, recorded: 0, bytes: 0, notRecorded: 0 }
  private readonly sink: CaptureSink
  private readonly startUs: number
  /** Time of day minus the runtime's clock. */
  private offsetUs: number
  private limits: CaptureChunk['limits'] | null = null
  private readonly headers = new Set([PCAPNG_SECTION, PCAPNG_INTERFACE])
  private waiting: { readonly timeUs: number; readonly block: Buffer }[] = []
  /** The last counts of each processor. */
  private readonly counts = new Map<number, Pick<CaptureChunk, 'seen' | 'notRecorded'>>()

  constructor(sink: CaptureSink, nowUs: number, sinceUs = nowUs) {
    this.sink = sink
    this.startUs = Math.floor(sinceUs)
    this.offsetUs = Math.round(sink.startedAtUs - nowUs)
  }

  /** True once the file has as many packets or bytes as it may. */
  get isFull(): boolean {
    const { packets = 0, bytes = 0 } = this.limits ?? {}
    return (packets > 0 && this.totals.recorded >= packets) || (bytes > 0 && this.totals.bytes >= bytes)
  }

  /** True if packets wait for the next answers. */
  get holdsPackets(): boolean {
    return this.waiting.length > 0 && this.limits?.ring === 0
  }

  /** Writes the packets that no processor can precede any more. @param replies - of all processors, by their numbers */
  add(replies: readonly CaptureReply[]): void {
    for (const [index, { piece }] of replies.entries()) {
      if (piece === null) continue
      this.limits ??= piece.limits
      this.counts.set(index, { seen: piece.seen, notRecorded: piece.notRecorded })
      for (const chunk of piece.chunks) this.read(chunk)
    }
    this.waiting.sort((one, other) => one.timeUs - other.timeUs)
    if (this.limits?.ring === 0) this.write(Math.min(...replies.map(({ nowUs }) => nowUs)))
  }

  /** Follows the time of day if it was set. */
  align(nowUs: number): void {
    const offsetUs = (this.sink.wallClockUs?.() ?? nowUs + this.offsetUs) - nowUs
    if (Math.abs(offsetUs - this.offsetUs) > CLOCK_STEP_US) this.offsetUs = Math.round(offsetUs)
  }

  /** Writes the rest and the totals. */
  finish(nowUs: number): void {
    const { totals } = this
    const counts = [...this.counts.values()]
    if (this.limits !== null && this.limits.ring > 0) this.waiting = this.waiting.slice(-this.limits.ring)
    this.write(Number.POSITIVE_INFINITY)
    totals.notRecorded = counts.reduce((sum, one) => sum + one.notRecorded, 0)
    // The processors go on until they learn that the file is full, and those packets do not count.
    totals.seen = this.isFull
      ? totals.recorded + totals.notRecorded
      : counts.reduce((sum, one) => sum + one.seen, 0)
    if (this.headers.size === 0)
      this.put(statisticsBlock(0, nowUs + this.offsetUs, totals.seen, totals.notRecorded))
  }

  /** After a failure, no write may make the file look complete. */
  private put(bytes: Uint8Array): void {
    if (this.totals.failure === undefined) this.sink.write(bytes)
  }

  private read(chunk: Uint8Array): void {
    for (const { type, block } of parseBlocks(chunk)) {
      if (this.headers.delete(type)) this.put(block)
      if (type !== PCAPNG_PACKET) continue
      const timeUs = block.readUInt32LE(TIME_OFFSET) * 2 ** 32 + block.readUInt32LE(TIME_OFFSET + 4)
      // Older packets belong to a former capture into the same file.
      if (timeUs >= this.startUs) this.waiting.push({ timeUs, block })
    }
  }

  private write(untilUs: number): void {
    const { totals, waiting } = this
    const blocks: Buffer[] = []
    for (const { timeUs, block } of waiting) {
      if (timeUs > untilUs || this.isFull) break
      const wallUs = timeUs + this.offsetUs
      block.writeUInt32LE(Math.floor(wallUs / 2 ** 32), TIME_OFFSET)
      block.writeUInt32LE(wallUs % 2 ** 32, TIME_OFFSET + 4)
      blocks.push(block)
      totals.recorded++
      totals.bytes += block.readUInt32LE(CAPTURED_OFFSET)
    }
    this.waiting = this.isFull ? [] : waiting.slice(blocks.length)
    if (blocks.length > 0) this.put(Buffer.concat(blocks))
  }
}
