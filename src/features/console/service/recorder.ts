/** Records the use of consoles: entries in the node's log and its audit log, and the folder of transcripts. */
import { createHash, randomBytes } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { type FileHandle, mkdir, open, readdir, rename, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { ServiceContext } from '../../../node/services/declaration.ts'
import type { AuditDetail } from '../../../stack/transport/audit.ts'
import type { ConsoleClient } from './client.ts'

/** Total size and number of the transcripts that are kept. */
const RETAINED_BYTES_MAX = 1024 ** 3
const RETAINED_FILES = 10_000
/** Suffix of a transcript whose hash is not in the audit log yet. */
const UNSEALED = '.open'

export class ConsoleRecorder {
  /** Null if the node keeps no audit log. */
  readonly folder: string | null
  /** Whether a session ends if its transcript cannot be written. */
  readonly isStrict: boolean
  private readonly context: ServiceContext
  /** Sealed transcripts, the oldest first. */
  private readonly current: { readonly file: string; readonly bytes: number }[] = []
  private retainedBytes = 0

  constructor(context: ServiceContext) {
    const { audit } = context.node.config
    this.context = context
    this.folder = audit === undefined ? null : join(context.path(audit.directory), 'consoles')
    this.isStrict = audit?.whenFull === 'refuse'
  }

  /** Reads the folder, and seals the transcripts that a crash has left open. */
  async start(): Promise<void> {
    if (this.folder === null) return
    await mkdir(this.folder, { recursive: true, mode: 0o700 })
    for (const name of (await readdir(this.folder)).sort())
      if (name.endsWith('.cast')) await this.retain(name, (await stat(join(this.folder, name))).size)
      else if (name.endsWith(`.cast${UNSEALED}`)) await this.sealIncomplete(name.slice(0, -UNSEALED.length))
  }

  nowMs(): number {
    return this.context.host.runtime.wallMs()
  }

  warn(event: string, text: string): void {
    this.context.warn(event, text)
  }

  /**
   * Records an action before it begins.
   * @returns the number of its entry in the audit log, or 0
   * @throws StackError if that entry cannot be written
   */
  async record(action: string, detail: AuditDetail, client?: ConsoleClient): Promise<number> {
    const all = client === undefined ? detail : { ...detail, from: client.address }
    const written = this.context.audit?.record(
      { action: `console.${action}`, detail: all },
      client?.requester,
    )
    if (client !== undefined && action !== 'read')
      this.context.host.runtime.event('info', `console.${action}`, `${client.name}: ${detail['console']}`)
    return (await written) ?? 0
  }

  /** Records a thing that cannot be refused. The audit log reports its own failures. */
  recordBestEffort(action: string, detail: AuditDetail, client?: ConsoleClient): void {
    this.record(action, detail, client).catch(() => {})
  }

  /** Makes a new transcript's file. Its name begins with the time, so names sort by age. */
  async create(name: string, startMs: number): Promise<{ file: string; handle: FileHandle }> {
    const time = new Date(startMs).toISOString().replace(/[-:]/g, '')
    const file = `${time}-${randomBytes(3).toString('hex')}-${name.replace(':', '-')}.cast`
    return { file, handle: await open(join(this.folder!, file + UNSEALED), 'wx', 0o600) }
  }

  /** Puts a closed transcript's hash into the audit log. */
  async seal(file: string, bytes: number, sha256: string, detail: AuditDetail): Promise<void> {
    await this.record('transcript', { ...detail, file, bytes, sha256 })
    await rename(join(this.folder!, file + UNSEALED), join(this.folder!, file))
    await this.retain(file, bytes)
  }

  /** Seals the part of a transcript that has reached the disk. */
  async sealIncomplete(file: string): Promise<void> {
    const hash = createHash('sha256')
    const reader = createReadStream(join(this.folder!, file + UNSEALED))
    for await (const bytes of reader) hash.update(bytes)
    await this.seal(file, reader.bytesRead, hash.digest('hex'), { incomplete: true })
  }

  private async retain(file: string, bytes: number): Promise<void> {
    this.current.push({ file, bytes })
    this.retainedBytes += bytes
    while (this.retainedBytes > RETAINED_BYTES_MAX || this.current.length > RETAINED_FILES) {
      const oldest = this.current.shift()!
      this.retainedBytes -= oldest.bytes
      this.recordBestEffort('deleted', { file: oldest.file })
      await rm(join(this.folder!, oldest.file), { force: true })
    }
  }
}
