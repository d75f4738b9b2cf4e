/** A connection's pending output: consecutive frames in one buffer. */

import { putI32, putU16 } from '../../stack/base/bytes.ts'
import { FRAME_HEAD_BYTES } from './protocol.ts'

const INITIAL_BYTES = 16 * 1024
/** A buffer larger than this, in bytes, is released once everything is sent. */
const RETAINED_BYTES_MAX = 256 * 1024

export class FrameOutput {
  private buffer = Buffer.allocUnsafeSlow(INITIAL_BYTES)
  private start = 0
  private end = 0

  get size(): number {
    return this.end - this.start
  }

  /** The pending bytes. Valid only until the next call. */
  peek(): Buffer {
    return this.buffer.subarray(this.start, this.end)
  }

  /** Notes that this many bytes were sent. */
  sent(bytes: number): void {
    this.start += bytes
    if (this.start < this.end) return
    this.start = this.end = 0
    if (this.buffer.length > RETAINED_BYTES_MAX) this.buffer = Buffer.allocUnsafeSlow(INITIAL_BYTES)
  }

  put(bytes: Uint8Array): void {
    this.reserve(bytes.length)
    this.buffer.set(bytes, this.end)
    this.end += bytes.length
  }

  frame(type: number, flags: number, stream: number, payload: Uint8Array): void {
    this.head(type, flags, stream, payload.length)
    this.put(payload)
  }

  /** Begins a frame; its payload is put next. */
  head(type: number, flags: number, stream: number, size: number): void {
    this.reserve(FRAME_HEAD_BYTES + size)
    const { buffer, end } = this
    buffer[end] = size >>> 16
    putU16(buffer, end + 1, size)
    buffer[end + 3] = type
    buffer[end + 4] = flags
    putI32(buffer, end + 5, stream)
    this.end += FRAME_HEAD_BYTES
  }

  private reserve(bytes: number): void {
    if (this.end + bytes <= this.buffer.length) return
    const needed = this.size + bytes
    const larger = needed * 2 > this.buffer.length ? Buffer.allocUnsafeSlow(needed * 2) : this.buffer
    this.buffer.copy(larger, 0, this.start, this.end)
    this.end = this.size
    this.start = 0
    this.buffer = larger
  }
}
