/**
 * A file's attributes from before a change. A client takes them as a guarantee that nothing else changed the file in
 * between, so they are reported only if no other call changed it.
 */
import type { BigIntStats } from 'node:fs'

/** Shared by the calls that use one file at the same time. */
export interface FileUse {
  calls: number
  /** Number of changes in progress, and of changes ever begun. */
  changing: number
  changes: number
}

export class FileChange {
  private readonly use: FileUse
  private readonly before: BigIntStats
  private readonly mark: number
  private readonly isExclusive: boolean
  private hasEnded = false

  constructor(use: FileUse, before: BigIntStats) {
    this.use = use
    this.before = before
    this.isExclusive = use.changing++ === 0
    this.mark = ++use.changes
  }

  /** @returns null if another call changed the file meanwhile */
  end(): BigIntStats | null {
    const { use, isExclusive: isAlone, hasEnded: isOver } = this
    if (!isOver) use.changing--
    this.hasEnded = true
    return isAlone && !isOver && use.changes === this.mark ? this.before : null
  }
}
