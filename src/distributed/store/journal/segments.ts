/** The segment files of a log. Each is preallocated to its full size, which makes syncs cheaper. */

import { StackError } from '../../../stack/base/errors.ts'
import type { Disk, DiskFile } from '../../../stack/machine/disk.ts'
import { removeTemporary, temporaryName } from '../../base/whole-file.ts'
import { fileName } from './files.ts'

/** Zeros are written in chunks of this size. */
const CHUNK_BYTES = 1024 * 1024

export class Segments {
  /** Number of the segment being written; 0 for none. */
  current = 0
  /** Offset of the next flush. */
  at = 0
  private room = 0
  private readonly disk: Disk
  private readonly folder: string
  private readonly segmentBytes: number
  private readonly files = new Map<number, DiskFile>()
  /** The next segment's file, allocated in advance. */
  private preallocated: Promise<DiskFile> | null = null

  constructor(disk: Disk, folder: string, segmentBytes: number) {
    this.disk = disk
    this.folder = folder
    this.segmentBytes = segmentBytes
  }

  async open(numbers: readonly number[], at: number): Promise<void> {
    for (const number of numbers) {
      this.files.set(number, await this.disk.open(this.path(number), 'write'))
      this.current = number
    }
    this.at = at
    this.room = (await this.files.get(this.current)?.size()) ?? 0
  }

  /** Whether a flush fits into this segment. */
  hasRoom(bytes: number): boolean {
    return this.current !== 0 && this.at + bytes <= this.room
  }

  /** Switches to the next segment, which appears atomically with its first record. */
  async next(header: Uint8Array): Promise<void> {
    const number = this.current + 1
    const file = await (this.preallocated ?? this.allocate(number))
    this.preallocated = null
    await file.writeDurably(header, 0)
    await this.disk.rename(temporaryName(this.path(number)), this.path(number))
    await this.disk.syncFolder(this.folder)
    this.files.set(number, file)
    this.current = number
    this.at = header.length
    this.room = this.segmentBytes
  }

  /** @returns where it was written */
  async write(bytes: Uint8Array): Promise<number> {
    const { at } = this
    await this.files.get(this.current)!.writeDurably(bytes, at)
    this.at += bytes.length
    if (this.preallocated === null && this.at > this.room / 2) {
      this.preallocated = this.allocate(this.current + 1)
      // Avoid an unhandled rejection: the caller that needs the segment gets the error.
      this.preallocated.catch(() => {})
    }
    return at
  }

  async rewrite(bytes: Uint8Array, at: number): Promise<void> {
    await this.files.get(this.current)!.writeDurably(bytes, at)
  }

  private async allocate(number: number): Promise<DiskFile> {
    const temporary = temporaryName(this.path(number))
    const file = await this.disk.open(temporary, 'make')
    const zeros = new Uint8Array(Math.min(CHUNK_BYTES, this.segmentBytes))
    try {
      for (let at = 0; at < this.segmentBytes; at += zeros.length)
        await file.write(zeros.subarray(0, this.segmentBytes - at), at)
      await file.sync()
      return file
    } catch (error) {
      await file.close()
      await removeTemporary(this.disk, temporary)
      if (!(error instanceof StackError) || error.code !== 'ERR_DISK_FULL') throw error
      const requirement = `each file of the log needs ${Math.ceil(this.segmentBytes / 2 ** 20)} MiB at once`
      throw new StackError(error.code, `${error.message}: ${requirement}`, {
        cause: error,
        hint: 'make room there; for the store of a node, services.store.segmentBytes sets this size',
      })
    }
  }

  async read(segment: number, into: Uint8Array, at: number): Promise<number> {
    return this.files.get(segment)!.read(into, at)
  }

  /** Removes the segments before `number`, oldest first, so that a crash leaves no gap. @returns their numbers */
  async removeBefore(number: number): Promise<number[]> {
    const removed: number[] = []
    for (const [old, file] of [...this.files]) {
      if (old >= Math.min(number, this.current)) continue
      this.files.delete(old)
      await file.close()
      await this.disk.remove(this.path(old))
      await this.disk.syncFolder(this.folder)
      removed.push(old)
    }
    return removed
  }

  async close(): Promise<void> {
    const next = await this.preallocated?.catch(() => null)
    for (const file of this.files.values()) await file.close()
    if (next == null) return
    await next.close()
    await removeTemporary(this.disk, temporaryName(this.path(this.current + 1)))
  }

  private path(number: number): string {
    return `${this.folder}/${fileName('log', number)}`
  }
}
