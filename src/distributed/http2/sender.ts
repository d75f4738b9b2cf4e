/** Sends a connection's data as far as the peer's windows allow: one frame of each stream in turn (RFC 9113 §5.2). */
import { EMPTY_TABLE } from './header-encoder.ts'
import { TABLE_BYTES } from './header-table.ts'
import { FrameOutput } from './output.ts'
import {
  CONTINUATION,
  DATA,
  END_HEADERS,
  END_STREAM,
  FRAME_BYTES,
  faultIf,
  HEADERS,
  INITIAL_WINDOW_BYTES,
  WINDOW_BYTES_MAX,
} from './protocol.ts'
import type { Http2Stream } from './stream.ts'

/** Maximum size of the output buffer, in bytes. Further data stays queued in its stream. */
const OUTPUT_BYTES = 256 * 1024

export class Sender {
  readonly output = new FrameOutput()
  /** Largest frame, from the peer's settings. */
  frameBytes = FRAME_BYTES
  /** The connection's send window: bytes that the peer accepts across all streams. */
  private window = INITIAL_WINDOW_BYTES
  /** Streams with data that is blocked by something other than their own window. */
  private readonly ready = new Set<Http2Stream>()
  /** State of our HPACK dynamic table at the peer. `shrinking`: the next header block must announce the new size. */
  private table: 'default' | 'shrinking' | 'empty' = 'default'
  private isPumping = false
  private readonly onDrained: (stream: Http2Stream) => void

  /** @param onDrained - called when a stream has sent all its queued data */
  constructor(onDrained: (stream: Http2Stream) => void) {
    this.onDrained = onDrained
  }

  get isBusy(): boolean {
    return this.ready.size > 0
  }

  /**
   * Handles the peer's table size limit. RFC 7541 §4.2: a smaller limit must be confirmed, even for an unused table. We
   * confirm with size 0, which also satisfies any later limit.
   */
  limitTable(bytes: number): void {
    if (bytes < TABLE_BYTES && this.table === 'default') this.table = 'shrinking'
  }

  /** Sends a block of headers at once, in as many frames as it needs. */
  headers(id: number, block: Uint8Array, isEnd: boolean): void {
    let rest = block
    if (this.table === 'shrinking') {
      this.table = 'empty'
      rest = Buffer.concat([EMPTY_TABLE, block])
    }
    let type = HEADERS
    let flags = isEnd ? END_STREAM : 0
    for (; rest.length > this.frameBytes; type = CONTINUATION, flags = 0) {
      this.output.frame(type, flags, id, rest.subarray(0, this.frameBytes))
      rest = rest.subarray(this.frameBytes)
    }
    this.output.frame(type, flags | END_HEADERS, id, rest)
  }

  /** Sends a stream's queued data, now or later. */
  add(stream: Http2Stream): void {
    if (!stream.hasQueuedData) return
    this.ready.add(stream)
    this.pump()
  }

  remove(stream: Http2Stream): void {
    this.ready.delete(stream)
  }

  grow(bytes: number): void {
    this.window += bytes
    faultIf(this.window > WINDOW_BYTES_MAX, 'FLOW_CONTROL_ERROR', 'a window is too large')
    this.pump()
  }

  pump(): void {
    // Guard against reentry: a stream that is notified that it may continue can call back here at once.
    if (this.isPumping) return
    this.isPumping = true
    for (let continues = true; continues;) {
      continues = false
      for (const stream of this.ready)
        if (this.output.size < OUTPUT_BYTES && this.sendChunk(stream)) continues = true
    }
    this.isPumping = false
  }

  /** @returns false if flow control blocks the stream */
  private sendChunk(stream: Http2Stream): boolean {
    const room = Math.max(0, Math.min(this.window, stream.sendWindow, this.frameBytes))
    // An empty frame that only ends the stream needs no window.
    if (room === 0 && stream.queuedBytes > 0) {
      if (stream.sendWindow <= 0) this.ready.delete(stream)
      return false
    }
    const { bytes, isEnd } = stream.takeChunk(room)
    this.window -= bytes.length
    stream.sendWindow -= bytes.length
    this.output.frame(DATA, isEnd ? END_STREAM : 0, stream.id, bytes)
    if (!stream.hasQueuedData) {
      this.ready.delete(stream)
      stream.drained()
      this.onDrained(stream)
    }
    return true
  }
}
