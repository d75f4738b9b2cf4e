/**
 * Writes a recording, or its time series if the name ends with `.csv`; gzipped after a further `.gz`. Its last line
 * gets its line end only when the file is closed, which shows a reader that it is complete.
 */

import { once } from 'node:events'
import { createWriteStream, openSync } from 'node:fs'
import { PassThrough, type Transform } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { setImmediate } from 'node:timers/promises'
import { constants, createGzip } from 'node:zlib'
import type { EntrySink, Outline } from '../../node/watch/entries.ts'
import { StackError } from '../../stack/base/errors.ts'
import { openPrivateFile, writeError } from '../../stack/host/file/write-file.ts'
import { entryLines, headerLine } from '../timeline/recording.ts'
import { SERIES_HEADER, TimeSeries } from '../timeline/time-series.ts'

/** Most bytes that wait for the disk; beyond this the recording ends. */
const WAITING_BYTES_MAX = 64 * 1024 * 1024

export const isSeriesFile = (path: string): boolean => /\.csv(\.gz)?$/i.test(path)

export class RecordingFile {
  /** Entries that were written. Time series have only the samples. */
  entries = 0
  /** Time between the first entry and the latest, in seconds. */
  seconds = 0
  private firstUs: number | null = null
  /** Lines of this turn of the event loop, which are written together. */
  private lines = ''
  private readonly path: string
  private readonly series: TimeSeries | null
  private readonly input: Transform
  private readonly written: Promise<void>
  private readonly failure = new AbortController()

  /** @throws StackError; see {@link writeError} */
  constructor(path: string, outline: Outline) {
    this.path = path
    this.series = isSeriesFile(path) ? new TimeSeries(outline) : null
    let fd: number
    try {
      // A time series has only figures.
      fd = this.series === null ? openPrivateFile(path) : openSync(path, 'w')
    } catch (error) {
      throw writeError(path, error)
    }
    // With this flush, the file can be read at any time, also after a `kill -9`.
    this.input = path.endsWith('.gz') ? createGzip({ flush: constants.Z_SYNC_FLUSH }) : new PassThrough()
    this.written = pipeline(this.input, createWriteStream(path, { fd })).catch(error =>
      this.failure.abort(error),
    )
    this.input.write((this.series === null ? headerLine(outline) : SERIES_HEADER).trimEnd())
  }

  /** Aborted when the file takes no more. */
  get failed(): AbortSignal {
    return this.failure.signal
  }

  readonly take: EntrySink = entries => {
    const last = entries.at(-1)
    if (last === undefined || this.failed.aborted) return
    this.firstUs ??= entries[0]!.us
    this.seconds = Math.max(this.seconds, (last.us - this.firstUs) / 1e6)
    const { series } = this
    const samples = series && entries.map(entry => series.formatRows(entry)).filter(lines => lines !== '')
    this.entries += (samples ?? entries).length
    if (this.lines === '') void setImmediate().then(() => this.write())
    this.lines += samples?.join('') ?? entryLines(entries)
  }

  private write(): void {
    const { input, lines } = this
    this.lines = ''
    if (input.writableLength > WAITING_BYTES_MAX) this.failure.abort(new Error('the disk is too slow'))
    else if (lines !== '' && input.writable) input.write(`\n${lines.trimEnd()}`)
  }

  /** Resolves when the disk has caught up. */
  async waitForDrain(): Promise<void> {
    await setImmediate()
    if (this.input.writableNeedDrain) await once(this.input, 'drain', { signal: this.failed }).catch(() => {})
  }

  /** @throws StackError `ERR_HOST` if not all was written */
  async close(): Promise<void> {
    this.write()
    this.input.end(this.failed.aborted ? '' : '\n')
    await this.written
    if (!this.failed.aborted) return
    const cause = this.failed.reason as NodeJS.ErrnoException
    const reason = cause.code === 'ENOSPC' || cause.code === 'EDQUOT' ? 'the disk is full' : cause.message
    throw new StackError('ERR_HOST', `the recording ${this.path} ends early: ${reason}`, {
      cause,
      hint: `${this.series === null ? '"putnext view" shows the part that was written; ' : ''}a name that ends with .gz needs less room`,
    })
  }
}
