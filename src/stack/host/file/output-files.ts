/**
 * Keeps the latest part of an output in files of equal size, starting with `NAME.0`. The oldest file is removed when
 * there are too many. While a reader still needs the oldest file, no more output is accepted, so the program waits as
 * it would for a slow pipe.
 */

import { type FileHandle, open, rm } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'

export interface OutputLimits {
  readonly segmentBytes: number
  readonly segments: number
  /** A reader that is idle for this long counts as gone. */
  readonly readerMs: number
  /** Whether a reader is expected to start at the beginning of the output. */
  readonly isFollowed: boolean
}

interface Reader {
  /** Offset of the first byte that the reader still needs. */
  readonly from: number
  readonly untilMs: number
}

const POLL_MS = 10
/** Placeholder id for the reader expected at the start. No real reader has this id. */
const INITIAL_READER = 0

export class OutputFiles {
  private readonly path: string
  private readonly limits: OutputLimits
  private readonly readers = new Map<number, Reader>()
  private file: FileHandle | null = null
  private offset = 0
  private oldest = 0
  private isEnding = false
  /** Code of the error, such as `ENOSPC`, after which the remaining output was discarded. Null if nothing was lost. */
  errorCode: string | null = null
  onError: (trouble: string) => void = () => {}

  constructor(path: string, limits: OutputLimits) {
    this.path = path
    this.limits = limits
    if (limits.isFollowed) this.asked(INITIAL_READER, 0)
  }

  /**
   * Stores all output. A program that writes faster than the disk has to wait. After a disk error, the remaining output
   * is read and discarded, so that the program keeps running.
   */
  async storeAll(output: AsyncIterable<Uint8Array>): Promise<void> {
    try {
      for await (const bytes of output)
        if (this.errorCode === null)
          await this.write(bytes).catch((error: NodeJS.ErrnoException) => {
            this.errorCode = error.code ?? error.message
            this.onError(this.errorCode)
          })
    } catch {
      // The pipe broke when its program exited.
    }
    await this.file?.close().catch(() => {})
  }

  /** Records that a reader is at offset `from` and will keep reading. */
  asked(reader: number, from: number): void {
    this.readers.delete(INITIAL_READER)
    this.readers.set(reader, { from, untilMs: performance.now() + this.limits.readerMs })
  }

  /** Called when the program has ended. The little output that remains is written without waiting for readers. */
  end(): void {
    this.isEnding = true
  }

  private async write(bytes: Uint8Array): Promise<void> {
    const { segmentBytes } = this.limits
    for (let at = 0; at < bytes.length;) {
      const inSegment = this.offset % segmentBytes
      if (inSegment === 0) await this.nextSegment()
      const part = bytes.subarray(at, at + segmentBytes - inSegment)
      await this.file!.writeFile(part)
      at += part.length
      this.offset += part.length
    }
  }

  private async nextSegment(): Promise<void> {
    const segment = this.offset / this.limits.segmentBytes
    await this.file?.close()
    this.file = null
    this.file = await open(`${this.path}.${segment}`, 'w', 0o600)
    for (; this.oldest <= segment - this.limits.segments; this.oldest++) {
      while (this.isRead(this.oldest) && !this.isEnding) await delay(POLL_MS)
      if (this.isRead(this.oldest)) return
      await rm(`${this.path}.${this.oldest}`, { force: true })
    }
  }

  private isRead(segment: number): boolean {
    const now = performance.now()
    const end = (segment + 1) * this.limits.segmentBytes
    return [...this.readers.values()].some(({ from, untilMs }) => from < end && untilMs > now)
  }
}
