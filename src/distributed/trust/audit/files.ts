/**
 * The files of an audit log on a node's disk: recovery after a crash, durable appends, and rotation. An entry that a
 * crash left partly written is ignored, and removed at the next start.
 */

import { StackError } from '../../../stack/base/errors.ts'
import type { Disk, DiskFile, DiskLock } from '../../../stack/machine/disk.ts'
import { readIfExists } from '../../base/whole-file.ts'
import { AUDIT_FILE_BYTES_MAX, auditFileName, intactLength, lineBefore, parseAuditFileName } from './entry.ts'

/** Ignores one kind of error. */
const ignoreCode =
  (code: string) =>
  (error: unknown): null => {
    if (error instanceof StackError && error.code === code) return null
    throw error
  }

export class AuditFiles {
  /** Number of the first entry of each file, in order. */
  readonly firstEntries: number[] = []
  /** Durable size of the newest file, in bytes. */
  size = 0
  private readonly disk: Disk
  private readonly folder: string
  private lock: DiskLock | null = null
  private file: DiskFile | null = null
  /** The first entry of a file that a failed write may have created. */
  private stray: number | null = null

  constructor(disk: Disk, folder: string) {
    this.disk = disk
    this.folder = folder
  }

  private pathOf(first: number): string {
    return `${this.folder}/${auditFileName(first)}`
  }

  /**
   * Locks the folder, and finds the end of the log.
   * @returns the last whole line and its file, unless the log is new; and the size of an interrupted write after it
   */
  async open(): Promise<{ last: { line: string; path: string } | null; droppedBytes: number }> {
    const { disk, firstEntries: firsts } = this
    await disk.makeFolder(this.folder)
    this.lock = await disk.lock(`${this.folder}/lock`)
    firsts.push(...(await disk.list(this.folder)).flatMap(name => parseAuditFileName(name) ?? []))
    let droppedBytes = 0
    for (let first = firsts.at(-1); first !== undefined; first = firsts.at(-1)) {
      const path = this.pathOf(first)
      const bytes = (await readIfExists(disk, path, AUDIT_FILE_BYTES_MAX))!
      this.size = intactLength(bytes, first)
      droppedBytes += bytes.length - this.size
      if (this.size > 0) return { last: { line: lineBefore(bytes, this.size), path }, droppedBytes }
      await disk.remove(path)
      await disk.syncFolder(this.folder)
      firsts.pop()
    }
    return { last: null, droppedBytes }
  }

  /** Opens the newest file, and removes all that an interrupted or failed write left. */
  private async repair(): Promise<void> {
    if (this.stray !== null) {
      await this.disk.remove(this.pathOf(this.stray)).catch(ignoreCode('ERR_NOT_FOUND'))
      await this.disk.syncFolder(this.folder)
      this.stray = null
    }
    if (this.file !== null || this.firstEntries.length === 0) return
    this.file = await this.disk.open(this.pathOf(this.firstEntries.at(-1)!), 'write')
    await this.file.resize(this.size)
    await this.file.sync()
  }

  /** @param first - begins a new file, whose first entry has this number @throws StackError; nothing was appended then */
  async append(bytes: Uint8Array, first: number | null): Promise<void> {
    try {
      await this.repair()
      if (first !== null) await this.startFile(bytes, first)
      else {
        await this.file!.writeDurably(bytes, this.size)
        this.size += bytes.length
      }
    } catch (error) {
      // A file whose sync failed is lost for writing.
      await this.closeFile()
      await this.repair().catch(() => this.closeFile())
      throw error
    }
  }

  private async startFile(bytes: Uint8Array, first: number): Promise<void> {
    await this.closeFile()
    this.stray = first
    this.file = await this.disk.open(this.pathOf(first), 'make')
    await this.file.writeDurably(bytes, 0)
    await this.disk.syncFolder(this.folder)
    this.stray = null
    this.firstEntries.push(first)
    this.size = bytes.length
  }

  /** Removes the files before an entry, the oldest first, so that a crash leaves no gap. */
  async removeBefore(number: number): Promise<void> {
    while (this.firstEntries[0]! < number) {
      await this.disk.remove(this.pathOf(this.firstEntries[0]!)).catch(ignoreCode('ERR_NOT_FOUND'))
      await this.disk.syncFolder(this.folder)
      this.firstEntries.shift()
    }
  }

  private async closeFile(): Promise<void> {
    const { file } = this
    this.file = null
    await file?.close().catch(() => {})
  }

  async close(): Promise<void> {
    await this.closeFile()
    await this.lock?.release()
    this.lock = null
  }
}
