/** Collects a block of compressed headers from a HEADERS frame and its CONTINUATION frames (RFC 9113 §6.2, §6.10). */
import { dependsOnItself, type Frame, PRIORITY_BYTES, unpadded } from './frame-reader.ts'
import { END_HEADERS, END_STREAM, faultIf, WITH_PRIORITY } from './protocol.ts'

const BLOCK_BYTES_MAX = 65_536
const FRAMES_MAX = 16

export class HeaderBlock {
  readonly stream: number
  readonly endsStream: boolean
  readonly dependsOnItself: boolean
  isComplete: boolean
  /** For a block in a single frame, this is the frame's own memory: decode it at once. */
  bytes: Buffer
  private frames = 1

  /** @throws Http2Fault */
  constructor({ flags, stream, payload }: Frame) {
    const fragment = unpadded(flags, payload)
    const hasPriority = (flags & WITH_PRIORITY) !== 0
    faultIf(hasPriority && fragment.length < PRIORITY_BYTES, 'FRAME_SIZE_ERROR', 'a priority is cut off')
    this.stream = stream
    this.endsStream = (flags & END_STREAM) !== 0
    this.dependsOnItself = hasPriority && dependsOnItself(stream, fragment)
    this.isComplete = (flags & END_HEADERS) !== 0
    const bytes = hasPriority ? fragment.subarray(PRIORITY_BYTES) : fragment
    this.bytes = this.isComplete ? bytes : Buffer.from(bytes)
  }

  /** @throws Http2Fault */
  add({ flags, payload }: Frame): void {
    const isTooLong = ++this.frames > FRAMES_MAX || this.bytes.length + payload.length > BLOCK_BYTES_MAX
    faultIf(isTooLong, 'ENHANCE_YOUR_CALM', 'headers without end')
    this.bytes = Buffer.concat([this.bytes, payload])
    this.isComplete = (flags & END_HEADERS) !== 0
  }
}
