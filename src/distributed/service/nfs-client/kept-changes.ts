/**
 * Writes made while the server was unreachable, kept until they can be sent: one version for each file, in memory and
 * on disk.
 */
import { createHash } from 'node:crypto'
import { StackError } from '../../../stack/base/errors.ts'
import { ChangeFiles } from './change-files.ts'

export interface KeptChange {
  readonly bytes: Uint8Array
  /** Version of the server's file that this client saw last; null if it saw none. */
  readonly base: string | null
  /** Checksums of earlier versions that the server may have accepted without replying. */
  readonly sent: readonly string[]
  /** Whether the server may already have this version. */
  isSent: boolean
}

export class KeptChanges {
  private readonly files: ChangeFiles
  private readonly maxBytes: number
  private readonly changes = new Map<string, KeptChange>()
  private bytes = 0
  /** Serializes the writing and removal of change files. */
  private storing: Promise<unknown> = Promise.resolve()

  private constructor(files: ChangeFiles, maxBytes: number) {
    this.files = files
    this.maxBytes = maxBytes
  }

  /** @returns the changes, including any that an earlier program left for the same server @throws StackError */
  static async open(folder: string, server: string, maxBytes: number): Promise<KeptChanges> {
    const files = await ChangeFiles.open(folder, server)
    const kept = new KeptChanges(files, maxBytes)
    try {
      for (const { path, bytes, base, sent = [] } of await files.left()) {
        kept.changes.set(path, { bytes, base, sent, isSent: true })
        kept.bytes += bytes.length
      }
    } catch (error) {
      await files.close()
      throw error
    }
    return kept
  }

  get paths(): readonly string[] {
    return [...this.changes.keys()]
  }

  get(path: string): KeptChange | undefined {
    return this.changes.get(path)
  }

  /**
   * Keeps a change. It is on stable storage when the promise resolves.
   * @param isSent - whether the server may have it already
   * @throws StackError `ERR_NO_BUFFERS`, `ERR_DISK_FULL`, `ERR_ACCESS`; earlier changes are kept then
   */
  async keep(path: string, bytes: Uint8Array, base: string | null, isSent: boolean): Promise<void> {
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
    const change =
      old === undefined
        ? { bytes, base, sent: [], isSent }
        : { bytes, base: old.base, sent: old.isSent ? [...old.sent, sumOf(old.bytes)] : old.sent, isSent }
    this.set(path, change)
    try {
      await this.store(path)
    } catch (error) {
      if (this.changes.get(path) === change) this.set(path, old)
      throw error
    }
  }

  private set(path: string, change: KeptChange | undefined): void {
    this.bytes += (change?.bytes.length ?? 0) - (this.changes.get(path)?.bytes.length ?? 0)
    if (change === undefined) this.changes.delete(path)
    else this.changes.set(path, change)
  }

  /** Queues an update of the change file to the state then in memory. */
  private store(path: string): Promise<void> {
    const stored = this.storing.then(() => {
      const change = this.changes.get(path)
      if (change === undefined) return this.files.remove(path)
      const { bytes, base, sent } = change
      return this.files.put({ path, bytes, base, sent })
    })
    this.storing = stored.catch(() => {})
    return stored
  }

  first(): readonly [path: string, change: KeptChange] | null {
    for (const entry of this.changes) return entry
    return null
  }

  /**
   * Records that the server has a change, and drops it unless a newer one exists.
   * @param version - the server's version, which becomes the base of any newer change
   */
  async done(path: string, change: KeptChange, version: string | null): Promise<void> {
    const now = this.changes.get(path)
    if (now === undefined) return
    // If the server refused this change, it may still hold an earlier version that we sent, so keep those checksums.
    const sent = version === change.base ? now.sent : []
    this.set(path, now === change ? undefined : { ...now, base: version, sent })
    // A leftover file is harmless: the next program finds that the server already has the change.
    await this.store(path).catch(() => {})
  }

  /** Waits for pending writes to the change files, then closes. */
  async close(): Promise<void> {
    await this.storing
    await this.files.close()
  }
}

export const sumOf = (bytes: Uint8Array): string => createHash('sha256').update(bytes).digest('hex')
