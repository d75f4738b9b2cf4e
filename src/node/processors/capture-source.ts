/** One processor's part of a capture: it keeps the blocks of its module until the first processor takes them. */
import type { CaptureSink, MergedCapture } from '../../stack/module/capture/capture-options.ts'
import { PCAPNG_PACKET } from '../../stack/module/capture/pcapng.ts'

/** Most bytes that wait for the first processor. Further packets count as not recorded. */
const WAITING_BYTES_MAX = 32 * 1024 * 1024

/** The blocks that a source has recorded since it was last asked. */
export interface CaptureChunk {
  /** Whole blocks of pcapng, with times of the runtime's clock. */
  readonly chunks: readonly Uint8Array[]
  readonly limits: MergedCapture['options']
  readonly seen: number
  readonly notRecorded: number
  readonly hasEnded: boolean
}

export function* parseBlocks(chunk: Uint8Array): Generator<{ type: number; block: Buffer }> {
  const bytes = Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length)
  for (let at = 0; at < bytes.length;) {
    const end = at + bytes.readUInt32LE(at + 4)
    yield { type: bytes.readUInt32LE(at), block: bytes.subarray(at, end) }
    at = end
  }
}

export class CaptureSource implements CaptureSink {
  readonly startedAtUs = 0
  private readonly onReady: () => void
  private capture: MergedCapture | null = null
  private chunks: Uint8Array[] = []
  private waitingBytes = 0
  private lost = 0
  private hasEnded = false
  private isAnnounced = false

  /** @param onReady - called when there is something to take, once until it is taken */
  constructor(onReady: () => void) {
    this.onReady = onReady
  }

  merges(capture: MergedCapture): void {
    this.capture = capture
  }

  write(bytes: Uint8Array): void {
    if (this.waitingBytes > WAITING_BYTES_MAX) {
      for (const { type } of parseBlocks(bytes)) if (type === PCAPNG_PACKET) this.lost++
      return
    }
    this.chunks.push(bytes.slice())
    this.waitingBytes += bytes.length
    this.announce()
  }

  close(): void {
    this.hasEnded = true
    this.announce()
  }

  /** @returns null if no module has begun to record */
  take(stops: boolean): CaptureChunk | null {
    const { capture } = this
    if (capture === null) return null
    this.isAnnounced = true
    if (stops) capture.stop()
    else capture.flush()
    const { chunks, hasEnded } = this
    const { options, totals } = capture
    this.chunks = []
    this.waitingBytes = 0
    this.isAnnounced = false
    const limits = { packets: options.packets, bytes: options.bytes, ring: options.ring }
    return { chunks, limits, seen: totals.seen, notRecorded: totals.notRecorded + this.lost, hasEnded }
  }

  private announce(): void {
    if (this.isAnnounced) return
    this.isAnnounced = true
    this.onReady()
  }
}
