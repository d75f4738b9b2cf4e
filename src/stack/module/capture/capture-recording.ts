/** One capture from its start to its end: packets copied into memory in the data path, written outside it. */

import { putU16 } from '../../base/bytes.ts'
import { fold } from '../../base/checksum.ts'
import type { Timer } from '../../base/timers.ts'
import { byteAt } from '../../streams/mblk/byte-at.ts'
import { type BorrowedMblk, OFFLOAD_CSUM_NEEDED, OFFLOAD_GSO } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import { readMessage } from '../../streams/mblk/pullup.ts'
import { sumMessage } from '../../streams/mblk/sum.ts'
import type { Runtime } from '../../streams/runtime.ts'
import { type CaptureOptions, type CaptureSink, withFraming } from './capture-options.ts'
import { CaptureRing } from './capture-ring.ts'
import {
  FLAG_INBOUND,
  FLAG_OUTBOUND,
  interfaceBlock,
  LINKTYPE_ETHERNET,
  LINKTYPE_RAW,
  PACKET_HEADER_BYTES,
  packetBlockBytes,
  putPacketBlock,
  sectionBlock,
  statisticsBlock,
} from './pcapng.ts'

/** The counters of a capture. @sealed */
export interface CaptureTotals {
  /** Packets that matched the filter. */
  seen: number
  recorded: number
  /** Bytes of packets recorded, as they are in the file. */
  bytes: number
  /** Matching packets that were not recorded because the buffer was full. */
  notRecorded: number
  /** Why a write failed. The file then lacks its closing statistics block, and some of the recorded packets. */
  failure?: string
}

/** The longest that a packet waits before it is written. */
const WRITE_EVERY_US = 20_000
/** Clock difference in µs above which a suspend or clock change is assumed, instead of jitter between two reads. */
const CLOCK_JUMP_US = 1_000_000
/** The comments on packets whose work was left to the device. */
export const OFFLOAD_COMMENTS = {
  super: 'GSO packet: the device cuts it',
  checksum: 'checksum finished for this capture only',
}
const COMMENTS = {
  super: new TextEncoder().encode(OFFLOAD_COMMENTS.super),
  checksum: new TextEncoder().encode(OFFLOAD_COMMENTS.checksum),
}

/** The running captures of each stack whose times follow the wall clock. */
const onWallClock = new WeakMap<Runtime, Set<CaptureRecording>>()

/** One running packet capture. It copies packets to memory on the data path, and writes them to its sink later. */
export class CaptureRecording {
  options: CaptureOptions
  readonly totals: CaptureTotals = { seen: 0, recorded: 0, bytes: 0, notRecorded: 0 }
  private readonly sink: CaptureSink
  private readonly runtime: Runtime
  private readonly ring: CaptureRing
  private readonly timer: Timer
  private readonly name: string
  /** Wall clock minus runtime clock. The runtime clock pauses during suspend. */
  private offsetUs: number
  private readonly fields = {
    interfaceId: 0,
    timeUs: 0,
    captured: 0,
    original: 0,
    flags: 0,
    comment: null as Uint8Array | null,
  }
  /** The limit of packets or bytes is reached, or the sink failed. */
  private full = false
  private stopped = false
  private hasInterface = false

  /**
   * @param name - interface name written to the file
   * @param timer - calls {@link expire}; created by the module, so that failures are attributed to it
   */
  constructor(runtime: Runtime, options: CaptureOptions, sink: CaptureSink, name: string, timer: Timer) {
    this.runtime = runtime
    this.options = options
    this.sink = sink
    this.timer = timer
    this.name = name
    this.offsetUs = sink.merges === undefined ? sink.startedAtUs - runtime.clock.now() : 0
    if (sink.merges === undefined && sink.wallClockUs !== undefined) this.shareOffset()
    this.ring = new CaptureRing(options.bufferBytes, options.ring)
    sink.merges?.(this)
    this.write(sectionBlock(options.comment))
    this.writeInterface()
  }

  /** Begins a capture that waits for its link's report. A file has one link type, so only the first call counts. @internal */
  setFraming(hasFrames: boolean): void {
    if (!this.options.followsLink) return
    try {
      this.options = withFraming(this.options, hasFrames)
    } catch (error) {
      this.options = { ...this.options, followsLink: false }
      this.onSinkError(error)
    }
  }

  /** Writes the link type once, as soon as it is known. */
  private writeInterface(): void {
    const { frames, followsLink, snaplen } = this.options
    if (followsLink || this.hasInterface) return
    this.hasInterface = true
    const linkType = frames ? LINKTYPE_ETHERNET : LINKTYPE_RAW
    this.write(interfaceBlock(this.name, snaplen, 'a joint of the plumbing of putnext', linkType))
  }

  /** Captures that run together use one offset, so that they agree on the order of their packets. */
  private shareOffset(): void {
    const running = onWallClock.get(this.runtime) ?? new Set()
    const [other] = running
    this.offsetUs = other?.offsetUs ?? this.offsetUs
    onWallClock.set(this.runtime, running.add(this))
  }

  /** Records a passing packet. @param mp - borrowed */
  record(mp: BorrowedMblk, out: boolean): void {
    if (this.options.followsLink) this.setFraming(false)
    const { options, totals, ring, fields } = this
    if (this.full || (options.direction !== 'both' && (options.direction === 'out') !== out)) return
    if (options.filter !== null && !options.filter(mp)) return
    totals.seen++
    const original = messageBytes(mp)
    const captured = Math.min(original, options.snaplen)
    const comment = options.comments ? commentFor(mp) : null
    const size = packetBlockBytes(captured, comment?.length ?? 0)
    const at = ring.reserve(size)
    if (at < 0) {
      totals.notRecorded++
      return
    }
    fields.timeUs = this.timeUs()
    fields.captured = captured
    fields.original = original
    fields.flags = out ? FLAG_OUTBOUND : FLAG_INBOUND
    fields.comment = comment
    putPacketBlock(ring.bytes, at, fields)
    readMessage(mp, 0, ring.bytes, at + PACKET_HEADER_BYTES, captured, 'edge')
    if (captured === original && (mp.offload & OFFLOAD_CSUM_NEEDED) !== 0)
      finishCopy(mp, ring.bytes, at + PACKET_HEADER_BYTES, captured)
    totals.recorded++
    totals.bytes += captured
    this.full =
      (options.packets > 0 && totals.recorded >= options.packets) ||
      (options.bytes > 0 && totals.bytes >= options.bytes)
    this.writeLater()
  }

  /**
   * A packet's timestamp. Uses the finer runtime clock, realigned with the wall clock after a suspend or clock change.
   */
  private timeUs(): number {
    const now = this.runtime.clock.now()
    const wall = this.sink.wallClockUs?.() ?? now + this.offsetUs
    if (Math.abs(wall - now - this.offsetUs) > CLOCK_JUMP_US) this.offsetUs = wall - now
    return now + this.offsetUs
  }

  /**
   * Schedules the next write: soon, or immediately if the buffer is filling up. A ring capture writes only at its end.
   */
  private writeLater(): void {
    const { timer, runtime, ring } = this
    const urgent = this.full || (this.options.ring === 0 && ring.used > ring.bytes.length >> 1)
    const now = runtime.clock.now()
    if (urgent && (!timer.armed || timer.at > now)) runtime.timers.arm(timer, now)
    else if (this.options.ring === 0 && !timer.armed)
      runtime.timers.arm(timer, (now + WRITE_EVERY_US) as typeof now)
  }

  /** Writes the buffered packets. @returns false if the capture has reached its limit or failed */
  expire(): boolean {
    if (!this.full) this.drain()
    return !this.full
  }

  flush(): void {
    if (this.options.ring === 0) this.drain()
  }

  private drain(): void {
    this.writeInterface()
    this.ring.drain(bytes => this.write(bytes))
  }

  /** Writes what is left and the totals, and closes the sink. Stopping twice is harmless. */
  stop(): CaptureTotals {
    const { totals, ring } = this
    if (this.stopped) return totals
    this.stopped = true
    this.setFraming(false)
    onWallClock.get(this.runtime)?.delete(this)
    this.full = true
    this.runtime.timers.cancel(this.timer)
    totals.recorded -= ring.evicted
    this.drain()
    const timeUs = this.timeUs()
    this.write(statisticsBlock(0, timeUs, totals.seen, totals.notRecorded))
    try {
      this.sink.close?.()
    } catch (error) {
      this.onSinkError(error)
    }
    return totals
  }

  /** A failure such as a full disk ends the capture, not the module. No later write may make the file look complete. */
  private write(bytes: Uint8Array): void {
    if (this.totals.failure !== undefined) return
    try {
      this.sink.write(bytes)
    } catch (error) {
      this.onSinkError(error)
    }
  }

  private onSinkError(error: unknown): void {
    this.full = true
    // Fire the timer now, so that the module ends the capture.
    if (!this.stopped) this.runtime.timers.arm(this.timer, this.runtime.clock.now())
    noteFailure(this.runtime, this.totals, error)
  }
}

/**
 * Marks a capture as incomplete: stores the first error in `totals.failure`, and logs a `capture.sink-failed` event. If
 * a file could not be written, that is a deviation too, since no command may be reading the totals.
 */
export function noteFailure(runtime: Runtime, totals: CaptureTotals, error: unknown): void {
  if (totals.failure === undefined && error instanceof Error && 'syscall' in error)
    runtime.deviations.note({
      kind: 'skipped',
      place: 'capture',
      count: 1,
      unit: 'file',
      text: `left incomplete: ${error.message}`,
      remedy: 'write the capture to a disk with more room, or record less with "filter" or "snaplen"',
    })
  totals.failure ??= error instanceof Error ? error.message : String(error)
  runtime.event('error', 'capture.sink-failed', `the capture is incomplete: ${totals.failure}`)
}

function commentFor(mp: BorrowedMblk): Uint8Array | null {
  if ((mp.offload & OFFLOAD_GSO) !== 0) return COMMENTS.super
  return (mp.offload & OFFLOAD_CSUM_NEEDED) !== 0 ? COMMENTS.checksum : null
}

/** Completes an offloaded checksum in the recorded copy only (RFC 1071; RFC 768 for a UDP checksum of 0). */
function finishCopy(mp: BorrowedMblk, to: Uint8Array, at: number, size: number): void {
  const { csumStart, csumOffset } = mp
  const field = csumStart + csumOffset
  if (field + 2 > size || byteAt(mp, field + 1) < 0) return
  let sum = ~fold(sumMessage(mp, csumStart, size - csumStart)) & 0xffff
  if (sum === 0 && csumOffset === 6) sum = 0xffff
  putU16(to, at + field, sum)
}
