/**
 * Unsent changes, stored as files in a folder. Each file has a format line, a line of JSON, then the bytes. File names
 * begin with the owning program's ID (see `OwnerMark`), so several programs can share a folder. A program that opens
 * the folder takes over the files of programs that have ended.
 */

import { createHash } from 'node:crypto'
import { mkdir, readdir, readFile, rename, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { replaceFile } from '../../../distributed/base/whole-file.ts'
import { crc32c } from '../../../stack/base/crc32c.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { nullIf } from '../../../stack/host/file/calls.ts'
import { HostDisk } from '../../../stack/machine/disk.ts'
import { OwnerMark } from './owner-mark.ts'

const TITLE = 'putnext-change'
const VERSION = 1
const NAME = /^([0-9a-f]+)-[0-9a-f]{32}\.change(\.new|\.tmp)?$/
const LINE_END = 10

export interface StoredChange {
  /** The server, as given when connecting. Changes for other servers are left alone. */
  readonly server: string
  readonly path: string
  readonly base: string | null
  /** Checksums of earlier versions that the server may have. */
  readonly sent?: readonly string[]
  readonly bytes: Uint8Array
}

export class ChangeFiles {
  private readonly folder: string
  private readonly server: string
  private readonly mark: OwnerMark
  /** Paths for which this program has a change file. */
  private readonly owned = new Set<string>()
  /** Paths for which the folder has a further change, from another program that has ended. */
  private readonly deferred = new Set<string>()

  private constructor(folder: string, server: string, mark: OwnerMark) {
    this.folder = folder
    this.server = server
    this.mark = mark
  }

  /** Opens the folder, creating it if necessary. @throws StackError if the folder cannot be used */
  static async open(folder: string, server: string): Promise<ChangeFiles> {
    await withFileError(folder, mkdir(folder, { recursive: true, mode: 0o700 }))
    return new ChangeFiles(folder, server, await withFileError(folder, OwnerMark.set(folder)))
  }

  /**
   * Takes over the changes left by programs that ended before the server was back, the oldest first. Of several changes
   * to one path it takes one, and leaves the others to {@link next}.
   * @param only - the path whose changes are wanted; all by default
   * @throws StackError `ERR_DAMAGED`, `ERR_NOT_SUPPORTED`
   */
  async adoptOrphans(only?: string): Promise<StoredChange[]> {
    const changes: StoredChange[] = []
    for (const file of await this.orphans()) {
      const content = await withFileError(file, readFile(file).catch(nullIf('ENOENT')))
      const change = content && read(file, content)
      if (change?.server !== this.server || (only ?? change.path) !== change.path) continue
      const { path } = change
      if (this.owned.has(path)) this.deferred.add(path)
      // If two programs start at the same time, only one rename succeeds.
      else if (
        (await withFileError(file, rename(file, this.pathOf(path)).catch(nullIf('ENOENT')))) !== null
      ) {
        this.owned.add(path)
        changes.push(change)
      }
    }
    return changes
  }

  /** Takes over a further change to a path, once the former one is removed. */
  async next(path: string): Promise<StoredChange | undefined> {
    return this.deferred.delete(path) ? (await this.adoptOrphans(path))[0] : undefined
  }

  /** @returns the change files of programs that have ended, the oldest first */
  private async orphans(): Promise<string[]> {
    const found: { readonly file: string; readonly mtimeMs: number }[] = []
    for (const name of (await withFileError(this.folder, readdir(this.folder))).sort()) {
      const [, owner = '', draft] = NAME.exec(name) ?? []
      if (owner === '' || (await this.mark.isAlive(owner))) continue
      const file = join(this.folder, name)
      if (draft !== undefined) await rm(file, { force: true })
      const stats = await withFileError(file, stat(file).catch(nullIf('ENOENT')))
      if (stats !== null) found.push({ file, mtimeMs: stats.mtimeMs })
    }
    return found.sort((a, b) => a.mtimeMs - b.mtimeMs).map(({ file }) => file)
  }

  /** Stores a change durably, replacing any earlier change to the same path. */
  async put(change: Omit<StoredChange, 'server'>): Promise<void> {
    const { path, base, sent, bytes } = change
    const metadata = Buffer.from(`${JSON.stringify({ server: this.server, path, base, sent })}\n`)
    const title = `${TITLE} ${VERSION} ${checksum(metadata)} ${checksum(bytes)}\n`
    const content = Buffer.concat([Buffer.from(title), metadata, bytes])
    await withFileError(this.folder, replaceFile(new HostDisk(null), this.pathOf(path), content))
    this.owned.add(path)
  }

  async remove(path: string): Promise<void> {
    await withFileError(this.folder, rm(this.pathOf(path), { force: true }))
    this.owned.delete(path)
  }

  /** Pending changes stay for the next program. */
  close(): Promise<void> {
    return this.mark.remove()
  }

  private pathOf(path: string): string {
    const hash = createHash('sha256').update(`${this.server}\0${path}`).digest('hex').slice(0, 32)
    return join(this.folder, `${this.mark.id}-${hash}.change`)
  }
}

function read(file: string, all: Uint8Array): StoredChange {
  const first = all.indexOf(LINE_END)
  const second = all.indexOf(LINE_END, first + 1)
  const [title, version, metadataSum, sum] = Buffer.from(all.subarray(0, Math.max(0, first)))
    .toString()
    .split(' ')
  if (title === TITLE && Number(version) > VERSION)
    throw new StackError(
      'ERR_NOT_SUPPORTED',
      `${file} has format ${version}, newer than this program knows`,
      {
        hint: 'use the version of putnext that wrote it, or a later one',
      },
    )
  const metadata = all.subarray(first + 1, second + 1)
  const bytes = all.subarray(second + 1)
  if (title !== TITLE || checksum(metadata) !== metadataSum || checksum(bytes) !== sum)
    throw new StackError('ERR_DAMAGED', `${file} is damaged: it has a change that a server did not get`, {
      hint: 'move it out of its folder; its text may still be read there',
    })
  return { ...(JSON.parse(Buffer.from(metadata).toString()) as Omit<StoredChange, 'bytes'>), bytes }
}

const checksum = (bytes: Uint8Array): string => (crc32c(bytes) >>> 0).toString(16)

const withFileError = <T>(path: string, work: Promise<T>): Promise<T> =>
  work.catch(error => {
    throw toFileError(path, error)
  })

function toFileError(path: string, error: unknown): StackError {
  const { code, message } = error as NodeJS.ErrnoException
  return new StackError(
    code === 'ENOSPC' || code === 'EDQUOT' || code === 'ERR_DISK_FULL' ? 'ERR_DISK_FULL' : 'ERR_ACCESS',
    `${path} cannot keep changes for a server that is away: ${message}`,
    { cause: error, hint: 'name another folder, or make room there' },
  )
}
