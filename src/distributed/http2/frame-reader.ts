/** Splits received bytes, in chunks of any size, into frames. */
import { FRAME_BYTES, FRAME_HEAD_BYTES, faultIf, PADDED, STREAM_ID_MAX } from './protocol.ts'

export interface Frame {
  readonly type: number
  readonly flags: number
  /** Stream ID; 0 for the connection itself. */
  readonly stream: number
  /** The payload. Do not keep it: its memory is reused. */
  readonly payload: Buffer
}

export class Http2FrameReader {
  /** Buffer for a partially received frame. */
  private readonly partial = Buffer.allocUnsafeSlow(FRAME_HEAD_BYTES + FRAME_BYTES)
  private partialBytes = 0
  private readonly onFrame: (frame: Frame) => void

  constructor(onFrame: (frame: Frame) => void) {
    this.onFrame = onFrame
  }

  /** @throws Http2Fault, and what `onFrame` throws */
  read(bytes: Buffer): void {
    let at = this.partialBytes > 0 ? this.complete(bytes) : 0
    while (bytes.length - at >= FRAME_HEAD_BYTES) {
      const end = at + FRAME_HEAD_BYTES + sizeAt(bytes, at)
      if (end > bytes.length) break
      this.emitFrame(bytes, at, end)
      at = end
    }
    this.partialBytes += bytes.copy(this.partial, this.partialBytes, at)
  }

  /** Continues the partially received frame. @returns the number of bytes used */
  private complete(bytes: Buffer): number {
    let at = 0
    if (this.partialBytes < FRAME_HEAD_BYTES) at = this.appendPartial(bytes, 0, FRAME_HEAD_BYTES)
    if (this.partialBytes < FRAME_HEAD_BYTES) return at
    const end = FRAME_HEAD_BYTES + sizeAt(this.partial, 0)
    at += this.appendPartial(bytes, at, end)
    if (this.partialBytes === end) {
      this.partialBytes = 0
      this.emitFrame(this.partial, 0, end)
    }
    return at
  }

  private appendPartial(bytes: Buffer, from: number, wanted: number): number {
    const taken = bytes.copy(this.partial, this.partialBytes, from, from + wanted - this.partialBytes)
    this.partialBytes += taken
    return taken
  }

  private emitFrame(bytes: Buffer, at: number, end: number): void {
    this.onFrame({
      type: bytes[at + 3]!,
      flags: bytes[at + 4]!,
      stream: bytes.readUInt32BE(at + 5) & 0x7fff_ffff,
      payload: bytes.subarray(at + FRAME_HEAD_BYTES, end),
    })
  }
}

function sizeAt(bytes: Buffer, at: number): number {
  const size = bytes.readUIntBE(at, 3)
  faultIf(size > FRAME_BYTES, 'FRAME_SIZE_ERROR', `a frame of ${size} bytes, and ${FRAME_BYTES} are the most`)
  return size
}

/** §6.1: the payload of DATA or HEADERS without its padding. @throws Http2Fault */
export function unpadded(flags: number, payload: Buffer): Buffer {
  if ((flags & PADDED) === 0) return payload
  const padding = payload[0] ?? 0
  faultIf(padding >= payload.length, 'PROTOCOL_ERROR', 'more padding than the frame has')
  return payload.subarray(1, payload.length - padding)
}

export const PRIORITY_BYTES = 5

/** Whether a stream depends on itself, which RFC 7540 §5.3.1 forbids. Priorities are otherwise ignored. */
export const dependsOnItself = (stream: number, priority: Buffer): boolean =>
  (priority.readUInt32BE(0) & STREAM_ID_MAX) === stream
