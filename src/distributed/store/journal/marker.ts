/**
 * Writes the mark file (`mark.ts`) once the log is idle. A failure is harmless: an old or missing mark only gives
 * recovery less evidence.
 */

import { after, type Clock, type Instant, milliseconds } from '../../../stack/base/time.ts'
import { Timer, type Timers } from '../../../stack/base/timers.ts'
import type { Disk, DiskFile } from '../../../stack/machine/disk.ts'
import { replaceFile } from '../../base/whole-file.ts'
import { MARK } from './files.ts'
import { type JournalMark, writeMark } from './mark.ts'

/** Time without a flush after which a log counts as idle. */
const IDLE_TIME = milliseconds(100)

export interface MarkerOptions {
  readonly disk: Disk
  readonly folder: string
  readonly clock?: Clock | undefined
  readonly timers?: Timers | undefined
  /** @returns null while the log has something that is not durable */
  readonly mark: () => JournalMark | null
}

const isSameMark = (one: JournalMark, other: JournalMark | null): boolean =>
  one.sequence === other?.sequence && one.isLost === other.isLost && one.isTruncated === other.isTruncated

export class Marker {
  private readonly options: MarkerOptions
  private readonly timer = new Timer(now => this.markIfDue(now))
  private file: DiskFile | null = null
  private flushedAt = 0 as Instant
  /** The mark currently on disk. */
  private marked: JournalMark | null = null
  private writing: Promise<unknown> = Promise.resolve()
  private isClosed = false

  constructor(options: MarkerOptions) {
    this.options = options
  }

  flushed(): void {
    const { clock, timers } = this.options
    if (clock === undefined || timers === undefined || this.isClosed) return
    this.flushedAt = clock.now()
    if (!this.timer.armed) timers.arm(this.timer, after(this.flushedAt, IDLE_TIME))
  }

  private markIfDue(now: Instant): void {
    const idleAt = after(this.flushedAt, IDLE_TIME)
    if (now < idleAt) this.options.timers!.arm(this.timer, idleAt)
    else void this.write()
  }

  /** Writes the mark. Never rejects. @returns whether the mark now matches the log */
  write(): Promise<boolean> {
    const written = this.writing.then(async () => {
      const mark = this.options.mark()
      if (mark === null || isSameMark(mark, this.marked)) return mark !== null
      try {
        await this.put(writeMark(mark))
        this.marked = mark
        return true
      } catch {
        await this.release()
        return false
      }
    })
    this.writing = written
    return written
  }

  private async put(bytes: Uint8Array): Promise<void> {
    const { disk, folder } = this.options
    if (this.file !== null) return this.file.writeDurably(bytes, 0)
    await replaceFile(disk, `${folder}/${MARK}`, bytes)
    this.file = await disk.open(`${folder}/${MARK}`, 'write')
  }

  private async release(): Promise<void> {
    const { file } = this
    this.file = null
    await file?.close().catch(() => {})
  }

  async close(): Promise<void> {
    this.isClosed = true
    this.options.timers?.cancel(this.timer)
    await this.writing
    await this.release()
  }
}
