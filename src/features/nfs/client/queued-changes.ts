/**
 * Writes made while the server was unreachable, kept until they can be sent: one version for each file, in memory and
 * on disk.
 */
import { createHash } from 'node:crypto'
import { StackError } from '../../../stack/base/errors.ts'
import { ChangeFiles, type StoredChange } from './change-files.ts'

export interface QueuedChange {
  readonly bytes: Uint8Array
  /** Version of the server's file that this client saw last; null if it saw none. */
  readonly base: string | null
  /** Checksums of earlier versions that the server may have accepted without replying. */
  readonly sent: readonly string[]
  /** Whether the server may already have this version. */
  isSent: boolean
}

export class QueuedChanges {
  private readonly files: ChangeFiles
  private readonly maxBytes: number
  private readonly changes = new Map<string, QueuedChange>()
  private bytes = 0
  /** Serializes all updates, so that no change is sent or replaced before its successor is on disk. */
  private storing: Promise<unknown> = Promise.resolve()

  private constructor(files: ChangeFiles, maxBytes: number) {
    this.files = files
    this.maxBytes = maxBytes
  }

  /** @returns the changes, including any that an earlier program left for the same server @throws StackError */
  static async open(folder: string, server: string, maxBytes: number): Promise<QueuedChanges> {
    const files = await ChangeFiles.open(folder, server)
    const queued = new QueuedChanges(files, maxBytes)
    try {
      for (const change of await files.adoptOrphans()) queued.adopt(change)
    } catch (error) {
      await files.close()
      throw error
    }
    return queued
  }

  private adopt({ path, bytes, base, sent = [] }: StoredChange): void {
    this.set(path, { bytes, base, sent, isSent: true })
  }

  get paths(): readonly string[] {
    return [...this.changes.keys()]
  }

  get(path: string): QueuedChange | undefined {
    return this.changes.get(path)
  }

  /**
   * Keeps a change. It is on stable storage when the promise resolves.
   * @param isSent - whether the server may have it already
   * @throws StackError `ERR_NO_BUFFERS`, `ERR_DISK_FULL`, `ERR_ACCESS`; earlier changes are kept then
   */
  enqueue(path: string, bytes: Uint8Array, base: string | null, isSent: boolean): Promise<void> {
    return this.serialize(() => this.add(path, bytes, base, isSent))
  }

  private async add(path: string, bytes: Uint8Array, base: string | null, isSent: boolean): Promise<void> {
    const old = this.changes.get(path)
    const total = this.bytes - (old?.bytes.length ?? 0) + bytes.length
    if (total > this.maxBytes)
      throw new StackError(
        'ERR_NO_BUFFERS',
        `${path}: the server is away, and ${this.maxBytes} bytes of changes wait for it already`,
        {
          hint: 'wait for the server with synced(), or allow more by changesBytes',
        },
      )
    // Keep the latest content, but the base version of the first unsent change.
    const change = (): QueuedChange =>
      old === undefined
        ? { bytes, base, sent: [], isSent }
        : { bytes, base: old.base, sent: old.isSent ? [...old.sent, sha256(old.bytes)] : old.sent, isSent }
    await this.files.put({ path, ...change() })
    // The old version may have been sent meanwhile.
    this.set(path, change())
  }

  private set(path: string, change: QueuedChange | undefined): void {
    this.bytes += (change?.bytes.length ?? 0) - (this.changes.get(path)?.bytes.length ?? 0)
    if (change === undefined) this.changes.delete(path)
    else this.changes.set(path, change)
  }

  private serialize(update: () => Promise<void>): Promise<void> {
    const updated = this.storing.then(update)
    this.storing = updated.catch(() => {})
    return updated
  }

  /**
   * Records that the server has a change, and drops it unless a newer one exists.
   * @param version - the server's version, which becomes the base of any newer change
   */
  markSent(path: string, change: QueuedChange, version: string | null): Promise<void> {
    // If the folder cannot be updated, nothing is lost: the next program compares its files with the server's.
    return this.serialize(() => this.settle(path, change, version)).catch(() => {})
  }

  private async settle(path: string, change: QueuedChange, version: string | null): Promise<void> {
    const now = this.changes.get(path)
    if (now !== undefined && now !== change) {
      // After a conflict, the server may still hold an earlier version that we sent, so keep those checksums.
      const newer = { ...now, base: version, sent: version === change.base ? now.sent : [] }
      this.set(path, newer)
      return this.files.put({ path, ...newer })
    }
    this.set(path, undefined)
    await this.files.remove(path)
    const next = await this.files.next(path)
    if (next !== undefined) this.adopt(next)
  }

  /** Waits for pending writes to the change files, then closes. */
  async close(): Promise<void> {
    await this.storing
    await this.files.close()
  }
}

export const sha256 = (bytes: Uint8Array): string => createHash('sha256').update(bytes).digest('hex')
