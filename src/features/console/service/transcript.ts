/**
 * The transcript of a session, as files in the format asciicast v2. It has only output, so input appears only where a
 * terminal echoes it. @see https://docs.asciinema.org/manual/asciicast/v2/
 */

import { createHash, type Hash } from 'node:crypto'
import type { FileHandle } from 'node:fs/promises'
import { StackError } from '../../../stack/base/errors.ts'
import { quoteIfNeeded } from '../../../stack/base/text/shell.ts'
import type { TerminalSize } from './pty.ts'
import type { ConsoleRecorder } from './recorder.ts'

/** Size at which the next file begins. */
const FILE_BYTES = 16 * 1024 * 1024
/** Waiting characters and events at which the session's output waits for the disk. */
const BACKLOG_MAX = 1024 * 1024
const EVENTS_MAX = 16_384
/** Time after a failed write during which nothing is recorded, in ms. */
const RETRY_MS = 60_000

/** Output, a new size as `80x24`, a marker, or the end of a file. */
type CastEvent = readonly [atMs: number, kind: 'o' | 'r' | 'm' | 'cut', text: string]

interface CastFile {
  readonly file: string
  readonly handle: FileHandle
  readonly hash: Hash
  readonly startMs: number
  bytes: number
}

export interface TranscriptOwner {
  readonly name: string
  /** For the header. */
  readonly command?: readonly string[] | undefined
  /** Reports that {@link Transcript.isBehind} has become false. */
  onWritten(): void
  /** Asks to end the session, since it can no longer be recorded. */
  onFailure(error: StackError): void
}

export class Transcript {
  private readonly recorder: ConsoleRecorder
  private readonly owner: TranscriptOwner
  private readonly decoder = new TextDecoder('utf-8', { ignoreBOM: true })
  private waiting: CastEvent[] = []
  private backlog = 0
  private writing: Promise<void> | null = null
  private current: CastFile | null = null
  /** The size as of the last written event. */
  private size = '80x24'
  private failedMs = Number.NEGATIVE_INFINITY

  constructor(recorder: ConsoleRecorder, owner: TranscriptOwner) {
    this.recorder = recorder
    this.owner = owner
  }

  get isBehind(): boolean {
    return this.backlog > BACKLOG_MAX || this.waiting.length > EVENTS_MAX
  }

  output(bytes: Uint8Array): void {
    if (this.recorder.folder !== null) this.add('o', this.decoder.decode(bytes, { stream: true }))
  }

  resize({ columns, rows }: TerminalSize): void {
    // Clients cause these events, and unlike output they cannot be made to wait.
    if (!this.isBehind) this.add('r', `${columns}x${rows}`)
  }

  mark(text: string): void {
    this.add('m', text)
  }

  /** Ends the current file, and puts its hash into the audit log. A later event begins the next file. */
  async cut(): Promise<void> {
    this.add('cut', '')
    await this.writing
  }

  private add(kind: CastEvent[1], text: string): void {
    const nowMs = this.recorder.nowMs()
    if (this.recorder.folder === null || nowMs < this.failedMs + RETRY_MS) return
    this.waiting.push([nowMs, kind, text])
    this.backlog += text.length
    this.writing ??= this.writeAll()
  }

  private async writeAll(): Promise<void> {
    while (this.waiting.length > 0) {
      const cutAt = this.waiting.findIndex(([, kind]) => kind === 'cut')
      const events = this.waiting.splice(0, cutAt < 0 ? this.waiting.length : cutAt + 1)
      for (const [, , text] of events) this.backlog -= text.length
      try {
        await this.write(cutAt < 0 ? events : events.slice(0, -1))
        if (cutAt >= 0 || this.current!.bytes >= FILE_BYTES) await this.seal()
      } catch (error) {
        await this.onWriteFailed(error as NodeJS.ErrnoException)
      }
      this.owner.onWritten()
    }
    this.writing = null
  }

  private async write(events: readonly CastEvent[]): Promise<void> {
    const [first] = events
    if (first === undefined) return
    const lines: unknown[] = []
    if (this.current === null) {
      const [startMs, kind, text] = first
      const { name: title, command } = this.owner
      const [width, height] = (kind === 'r' ? text : this.size).split('x').map(Number)
      const created = await this.recorder.create(title, startMs)
      this.current = { ...created, hash: createHash('sha256'), startMs, bytes: 0 }
      const timestamp = Math.floor(startMs / 1_000)
      lines.push({
        version: 2,
        width,
        height,
        timestamp,
        title,
        command: command?.map(quoteIfNeeded).join(' '),
      })
    }
    const { current } = this
    for (const [atMs, kind, text] of events) {
      if (kind === 'r') this.size = text
      lines.push([Math.max(0, Math.round(atMs - current.startMs)) / 1_000, kind, text])
    }
    const bytes = Buffer.from(lines.map(line => `${JSON.stringify(line)}\n`).join(''))
    await current.handle.writeFile(bytes)
    // Hash the bytes as they are written: a shell could change the file before it is sealed.
    current.hash.update(bytes)
    current.bytes += bytes.length
  }

  private async seal(): Promise<void> {
    if (this.current === null) return
    const { file, handle, hash, bytes } = this.current
    await handle.sync()
    this.current = null
    await handle.close()
    await this.recorder.seal(file, bytes, hash.digest('hex'), { console: this.owner.name })
  }

  private async onWriteFailed(cause: NodeJS.ErrnoException): Promise<void> {
    const { current, recorder } = this
    const message = `the transcript of ${this.owner.name} cannot be written: ${cause.message}`
    recorder.warn('console.not-recorded', message)
    this.failedMs = recorder.nowMs()
    this.waiting = []
    this.backlog = 0
    const code = cause.code === 'ENOSPC' ? 'ERR_DISK_FULL' : 'ERR_HOST'
    const hint = 'repair the disk of the audit log, or set audit.whenFull to continue'
    if (recorder.isStrict) this.owner.onFailure(new StackError(code, message, { cause, hint }))
    if (current === null) return
    this.current = null
    await current.handle.close().catch(() => {})
    // If this fails too, the next start of the node seals the file.
    await recorder.sealIncomplete(current.file).catch(() => {})
  }
}
