/** Stores an authority's tables in one file: a header line with version and checksum, and a line of JSON. */
import { crc32c } from '../../base/crc32c.ts'
import { StackError } from '../../base/errors.ts'
import type { Disk, DiskLock } from '../../machine/disk.ts'
import { makeWhole, readWhole, removeRest, temporaryName } from '../../store/journal/files.ts'
import { AuthorityRecords, type SavedRecords } from './records.ts'

const NAME = 'authority.state'
const TITLE = 'putnext-authority'
const VERSION = 1

const sumOf = (text: string): string => (crc32c(Buffer.from(text)) >>> 0).toString(16)

function parseRecords(text: string, path: string): AuthorityRecords {
  const [title = '', body = ''] = text.split('\n')
  const [name, version, sum] = title.split(' ')
  if (name === TITLE && Number(version) > VERSION)
    throw new StackError(
      'ERR_NOT_SUPPORTED',
      `${path} has format ${version}, newer than this program knows`,
      {
        hint: 'use the version of putnext that wrote it, or a later one',
      },
    )
  if (name !== TITLE || sum !== sumOf(body))
    throw new StackError('ERR_DAMAGED', `${path} is damaged`, {
      hint: 'restore it from a copy; without it the authority starts, but has forgotten all revocations',
    })
  return new AuthorityRecords(JSON.parse(body) as SavedRecords)
}

export class RecordsFile {
  readonly records: AuthorityRecords
  private readonly disk: Disk
  private readonly folder: string
  private readonly lock: DiskLock
  /** Value of `records.changes` that is durable. */
  private saved = 0
  private writing: Promise<void> | null = null
  private isClosed = false

  private constructor(disk: Disk, folder: string, lock: DiskLock, records: AuthorityRecords) {
    this.disk = disk
    this.folder = folder
    this.lock = lock
    this.records = records
  }

  /** @throws StackError `ERR_BUSY`, `ERR_DAMAGED`, `ERR_NOT_SUPPORTED` */
  static async open(disk: Disk, folder: string): Promise<RecordsFile> {
    const path = `${folder}/${NAME}`
    await disk.makeFolder(folder)
    const lock = await disk.lock(`${folder}/authority.lock`)
    try {
      await removeRest(disk, `${folder}/${temporaryName(NAME)}`)
      await disk.syncFolder(folder)
      const records = (await disk.list(folder)).includes(NAME)
        ? parseRecords(Buffer.from(await readWhole(disk, path)).toString(), path)
        : new AuthorityRecords()
      return new RecordsFile(disk, folder, lock, records)
    } catch (error) {
      await lock.release()
      throw error
    }
  }

  /** Resolves when all changes so far are durable. Callers that wait together share a write. */
  async save(): Promise<void> {
    for (const wanted = this.records.changes; this.saved < wanted; ) {
      if (this.isClosed) throw new StackError('ERR_HANGUP', 'the authority has stopped')
      this.writing ??= this.write().finally(() => {
        this.writing = null
      })
      await this.writing
    }
  }

  private async write(): Promise<void> {
    const { changes } = this.records
    const body = JSON.stringify(this.records)
    const bytes = Buffer.from(`${TITLE} ${VERSION} ${sumOf(body)}\n${body}\n`)
    await makeWhole(this.disk, this.folder, NAME, file => file.write(bytes, 0))
    this.saved = changes
  }

  async close(): Promise<void> {
    this.isClosed = true
    if (this.writing !== null) await this.writing.catch(() => {})
    await this.lock.release()
  }
}
